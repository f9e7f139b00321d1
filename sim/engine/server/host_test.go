package server_test

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/wire04"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// host runs a server with the keys a, b and c, and logs what it does.
type host struct {
	server.Server
	wire04    bool
	now       clock.Time
	decisions map[server.Decision]bool
	gap       uint64
	lease     clock.Time // if not 0, overrides the duration of every lease
	queued    []uint64   // owners that were queued
	out       strings.Builder
}

var keys = []string{"a", "b", "c"}

func (d *host) reset(o server.Options) {
	o.Secret = "secret"
	o.Keys = len(keys)
	d.wire04 = o.Wire04
	d.now = 0
	d.decisions = map[server.Decision]bool{}
	d.gap = 0
	d.lease = 0
	d.queued = nil
	d.Host = d
	d.Reset(&o)
	d.setLeader(0, false)
	d.out.Reset()
}

func (d *host) printf(format string, args ...any) { fmt.Fprintf(&d.out, format+"\n", args...) }

// output returns what was written since the last call.
func (d *host) output() string {
	defer d.out.Reset()
	return d.out.String()
}

var nonce = []byte("nonce")

// frames encodes messages in the syntax of wire.ParseText. "digest SECRET" stands for the digest of that secret.
func frames(texts ...string) (data []byte) {
	for _, text := range texts {
		m, err := wire.ParseText(text)
		if err != nil {
			panic(err)
		}
		if m.Op == wire.OpDigest {
			digest := wire.Digest(string(m.Text), nonce)
			m.Text = digest[:]
		}
		data = wire.Append(data, &m)
	}
	return data
}

func (d *host) Resolve(_ int32, m *wire.Message) int32 {
	if d.wire04 {
		m.Owner = m.ID
	}
	return int32(slices.Index(keys, string(m.Key)))
}

func (d *host) AppendKey(dst []byte, key int32) []byte { return append(dst, keys[key]...) }
func (d *host) Decide(what server.Decision) bool       { return d.decisions[what] }
func (d *host) TokenGap() uint64                       { return d.gap }

func (d *host) LeaseTime(_ uint64, lease clock.Time) clock.Time {
	if d.lease != 0 {
		return d.lease
	}
	return lease
}

func (d *host) Observe(e *server.Event) {
	switch e.Kind {
	case server.EventAuthenticated:
		d.printf("c%d: authenticated", e.Conn)
	case server.EventRefused:
		d.printf("c%d: refused by node %d", e.Conn, e.Node)
	case server.EventMalformed:
		d.printf("c%d: malformed", e.Conn)
	case server.EventQueued:
		d.queued = append(d.queued, e.Owner)
		d.printf("o%d is queued for %s", e.Owner, keys[e.Key])
	case server.EventGranted:
		if slices.Contains(d.queued, e.Owner) {
			d.printf("o%d is next, %ds", e.Owner, e.Lease/1000)
		}
	case server.EventRegranted:
		d.printf("o%d already holds %s", e.Owner, keys[e.Key])
	case server.EventDenied:
		d.printf("o%d is denied %s", e.Owner, keys[e.Key])
	case server.EventFreed:
		if !e.Released {
			d.printf("the lease of %s %d ends", keys[e.Key], e.Token)
		}
	case server.EventNotFound:
		d.printf("grant %d is not found", e.Token)
	case server.EventDropped, server.EventLost:
		d.printf("o%d is not queued for %s any more", e.Owner, keys[e.Key])
	case server.EventUnanswered:
		d.printf("c%d: a reply is lost", e.Conn)
	case server.EventSteppedDown:
		d.printf("node %d steps down", e.Node)
	case server.EventUnfinished:
		d.printf("c%d: ends after %d bytes of a frame", e.Conn, len(e.Data))
	}
}

func (d *host) Reply(c int32, _ *wire.Message, frame []byte) { d.Write(c, frame) }
func (d *host) Close(c int32)                                { d.printf("c%d: closed by its node", c) }

// Write logs every frame but the challenge.
func (d *host) Write(c int32, frame []byte) {
	if d.wire04 {
		d.write04(c, frame)
		return
	}
	var m wire.Message
	wire.ParseReply(frame, &m)
	switch {
	case m.Op == wire.OpError:
		d.printf("c%d < error %s", c, m.Text) // String would redact the reason
	case !slices.Equal(frame, frames("challenge nonce")):
		d.printf("c%d < %v", c, m)
	}
}

func (d *host) write04(c int32, frame []byte) {
	var m wire.Message
	for _, parse := range []wire.Parser{wire04.ParseVerdict, wire04.ParseReply} {
		if n, _ := parse(frame, &m); n > 0 {
			d.printf("c%d < %v", c, m)
		}
	}
}

// frames is like the function frames, for session c on the server's wire.
func (d *host) frames(c int32, texts ...string) (data []byte) {
	if !d.wire04 {
		return frames(texts...)
	}
	for _, text := range texts {
		m, err := wire.ParseText(text)
		if err != nil {
			panic(err)
		}
		if m.Op == wire.OpDigest {
			padded := make([]byte, wire04.NonceSize)
			copy(padded, nonce)
			slot := wire04.Slot(int(d.Sessions[c].Node), len(d.Nodes))
			digest := wire04.Digest(string(m.Text), wire04.DefaultFingerprint(), slot, padded)
			m.Text = digest[:]
		}
		data = d.Append(data, &m)
	}
	return data
}

// open opens an authenticated session.
func (d *host) open(c int32, node int16) {
	d.Begin(c, node)
	d.Open(c)
	d.Challenge(c, nonce)
	d.Receive(c, frames("digest secret"))
}

// commit commits all proposals.
func (d *host) commit() {
	for n := range d.Nodes {
		for len(d.Nodes[n].Proposals) > 0 {
			d.CommitNext(d.now, int16(n))
		}
	}
}

// advance moves time forward, expiring leases and waits as they fall due.
func (d *host) advance(to clock.Time) {
	for at := d.Deadline(); at <= to; at = d.Deadline() {
		d.now = max(d.now, at)
		d.Expire(d.now, 0)
	}
	d.now = to
}

// setLeader makes n the leader, or removes the leader if n is -1. If quiet is set, the old leader is not told.
func (d *host) setLeader(n int16, quiet bool) {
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
