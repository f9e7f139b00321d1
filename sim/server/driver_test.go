package server_test

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/client/wire"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// driver runs a server with the keys a, b and c, and logs what it does.
type driver struct {
	server.Server
	now       clock.Time
	owners    []string
	decisions map[server.Decision]bool
	gap       uint64
	lease     clock.Time // if not 0, overrides the duration of every lease
	queued    []uint64   // owners that were queued
	out       strings.Builder
}

var keys = []string{"a", "b", "c"}

func (d *driver) reset(o server.Options) {
	o.Credential = "secret"
	o.Keys = len(keys)
	d.now = 0
	d.owners = nil
	d.decisions = map[server.Decision]bool{}
	d.gap = 0
	d.lease = 0
	d.queued = nil
	d.Driver = d
	d.Reset(&o)
	d.setLeader(0, false)
	d.out.Reset()
}

func (d *driver) printf(format string, args ...any) { fmt.Fprintf(&d.out, format+"\n", args...) }

// output returns what was written since the last call.
func (d *driver) output() string {
	defer d.out.Reset()
	return d.out.String()
}

func (d *driver) owner(name string) server.Owner {
	i := slices.Index(d.owners, name)
	if i < 0 {
		i = len(d.owners)
		d.owners = append(d.owners, name)
	}
	return server.Owner{Client: int16(name[0]), N: uint64(i)}
}

func (d *driver) Resolve(_ int32, r *wire.Request) (key int32, owner server.Owner) {
	if r.Op == wire.OpAcquire {
		owner = d.owner(string(r.Owner))
	}
	return int32(slices.Index(keys, string(r.Key))), owner
}

func (d *driver) AppendKey(dst []byte, key int32) []byte { return append(dst, keys[key]...) }
func (d *driver) AppendOwner(dst []byte, o server.Owner) []byte {
	return append(dst, d.owners[o.N]...)
}
func (d *driver) Decide(what server.Decision) bool { return d.decisions[what] }
func (d *driver) TokenGap() uint64                 { return d.gap }

func (d *driver) LeaseTime(_ uint64, lease clock.Time) clock.Time {
	if d.lease != 0 {
		return d.lease
	}
	return lease
}

func (d *driver) Observe(e *server.Event) {
	switch e.Kind {
	case server.EventHello:
		d.printf("c%d: hello", e.Conn)
	case server.EventRefused:
		d.printf("c%d: refused by node %d", e.Conn, e.Node)
	case server.EventMalformed:
		d.printf("c%d: malformed", e.Conn)
	case server.EventQueued:
		d.queued = append(d.queued, e.Owner.N)
		d.printf("%s is queued for %s", d.owners[e.Owner.N], keys[e.Key])
	case server.EventGranted:
		if slices.Contains(d.queued, e.Owner.N) {
			d.printf("%s is next, %dms", d.owners[e.Owner.N], e.Lease)
		}
	case server.EventDenied:
		d.printf("%s is denied %s", d.owners[e.Owner.N], keys[e.Key])
	case server.EventFreed:
		if !e.Released {
			d.printf("the lease of %s %d ends", keys[e.Key], e.Token)
		}
	case server.EventNotFound:
		d.printf("grant %d is not found", e.Token)
	case server.EventDropped, server.EventLost:
		d.printf("%s is not queued for %s any more", d.owners[e.Owner.N], keys[e.Key])
	case server.EventUnanswered:
		d.printf("c%d: a reply is lost", e.Conn)
	case server.EventSteppedDown:
		d.printf("node %d steps down", e.Node)
	case server.EventUnfinished:
		d.printf("c%d: ends after %q", e.Conn, e.Data)
	}
}

func (d *driver) Reply(c int32, frame []byte) {
	d.printf("c%d < %s", c, strings.TrimSpace(string(frame)))
}
func (d *driver) Write(c int32, frame []byte) { d.Reply(c, frame) }
func (d *driver) Close(c int32)               { d.printf("c%d: closed by its node", c) }

// open opens a session, and authenticates it if hello is set.
func (d *driver) open(c int32, node int16, hello bool) {
	d.Begin(c, node)
	d.Open(c)
	if hello {
		d.Receive(c, []byte("H 1 secret\n"))
	}
}

// commit commits all proposals.
func (d *driver) commit() {
	for n := range d.Nodes {
		for len(d.Nodes[n].Proposals) > 0 {
			d.CommitNext(d.now, int16(n))
		}
	}
}

// advance moves time forward, expiring leases and waits as they fall due.
func (d *driver) advance(to clock.Time) {
	for at := d.Deadline(); at <= to; at = d.Deadline() {
		d.now = max(d.now, at)
		d.Expire(d.now, 0)
	}
	d.now = to
}

// setLeader makes n the leader, or removes the leader if n is -1. If quiet is set, the old leader is not told.
func (d *driver) setLeader(n int16, quiet bool) {
	old := d.Leader
	if n < 0 {
		d.ClearLeader()
	} else {
		d.BecomeLeader(d.now, n)
	}
	for i := range d.Nodes {
		if int16(i) != old {
			d.Nodes[i].KnownLeader = n
		}
	}
	if old >= 0 && !quiet {
		d.StepDown(old)
	}
}
