package clienttest

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// driver implements server.Driver without adding its methods to the API of Server. They are called with mu held.
type driver Server

func (d *driver) Resolve(_ int32, r *wire.Request) (key int32, owner server.Owner) {
	if r.Op == wire.OpAcquire {
		d.names.owner = append(d.names.owner[:0], r.Owner...)
		d.names.owners++
	}
	d.names.key = d.names.number(r.Key, d.state.Locks)
	return d.names.key, server.Owner{N: d.names.owners}
}

func (d *driver) AppendKey(dst []byte, key int32) []byte { return append(dst, d.names.keys[key]...) }

func (d *driver) AppendOwner(dst []byte, o server.Owner) []byte {
	if name, ok := d.names.queued[o.N]; ok {
		return append(dst, name...)
	}
	return append(dst, d.names.owner...)
}

func (d *driver) Decide(what server.Decision) bool {
	switch what {
	case server.AnswerBusy:
		return d.full || d.names.key >= locksMax
	case server.GrantHeldLock:
		return d.violates(DoubleGrant, d.state.Token+1)
	}
	return false
}

func (d *driver) TokenGap() uint64 { return 0 }

func (d *driver) LeaseTime(token uint64, lease clock.Time) clock.Time {
	if d.violates(EarlyExpiry, token) {
		return lease / 10
	}
	return lease
}

func (d *driver) violates(v Violation, token uint64) bool {
	return d.opts.Violation == v && token%d.opts.ViolationEvery == 0
}

func (d *driver) Observe(e *server.Event) {
	if d.opts.Observe != nil {
		key := ""
		if int(e.Key) < len(d.names.keys) {
			key = d.names.keys[e.Key]
		}
		d.opts.Observe(e, key, string(d.AppendOwner(nil, e.Owner)))
	}

	switch e.Kind {
	case server.EventProposed:
		d.state.CommitNext(d.now, e.Node)
	case server.EventQueued:
		d.names.queued[e.Owner.N] = string(d.names.owner)
	case server.EventGranted:
		d.status.Granted++
		delete(d.names.queued, e.Owner.N)
	case server.EventDenied:
		d.status.Denied++
		delete(d.names.queued, e.Owner.N)
	case server.EventDropped, server.EventLost:
		delete(d.names.queued, e.Owner.N)
	case server.EventFreed:
		if e.Released {
			d.status.Released++
		}
	case server.EventNotFound:
		d.status.NotFound++
	case server.EventHello:
		d.conns[e.Conn].helloTimer.Stop()
	case server.EventRefused:
		(*Server)(d).refused(d.conns[e.Conn].net, "wrong credential")
	case server.EventClosed:
		d.conns[e.Conn].helloTimer.Stop()
		d.conns[e.Conn].ended = true
		d.conns[e.Conn].changed.Signal()
	}
}

func (d *driver) Reply(c int32, frame []byte) { d.Write(c, frame) }

// Write queues a frame. It closes the connection if the client has fallen too far behind.
func (d *driver) Write(c int32, frame []byte) {
	conn := d.conns[c]
	conn.out = append(conn.out, frame...)
	conn.changed.Signal()
	if len(conn.out) > outMax {
		d.state.Close(c)
	}
}

// Close does nothing, because Observe handles the EventClosed that follows.
func (d *driver) Close(int32) {}

// names maps between the keys and owners on the wire and the numbers that the state machine uses.
type names struct {
	keys    []string          // key of each lock, by index
	numbers map[string]int32  // inverse of keys
	queued  map[uint64]string // owners of queued acquires
	key     int32             // lock index of the latest request
	owner   []byte            // owner of the latest acquire
	owners  uint64            // number of acquires so far, which also identifies the latest
}

// number returns the lock index for key. A new key takes over an idle lock if there is one, which bounds memory.
func (n *names) number(key []byte, locks []server.Lock) int32 {
	if i, ok := n.numbers[string(key)]; ok {
		return i
	}

	i := slices.IndexFunc(locks, func(l server.Lock) bool { return !l.Held && l.Queued == 0 })
	if i < 0 {
		i = len(locks)
	}
	if i == len(n.keys) {
		n.keys = append(n.keys, "")
	}

	delete(n.numbers, n.keys[i])
	n.keys[i] = string(key)
	n.numbers[n.keys[i]] = int32(i)
	return int32(i)
}
