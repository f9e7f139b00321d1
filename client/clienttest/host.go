package clienttest

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// host implements server.Host without adding methods to Server's public API. Its methods are called with mu held.
type host Server

func (d *host) Resolve(_ int32, m *wire.Message) int32 {
	if m.Op == wire.OpDigest || m.IsLeaderCheck() {
		return server.NoKey
	}
	d.names.key = d.names.number(m.Key, d.state.Locks)
	return d.names.key
}

func (d *host) AppendKey(dst []byte, key int32) []byte { return append(dst, d.names.keys[key]...) }

func (d *host) Decide(what server.Decision) bool {
	switch what {
	case server.AnswerBusy:
		return d.full || d.names.key >= locksMax
	case server.GrantHeldLock:
		return d.violates(DoubleGrant, d.state.Token+1)
	}
	return false
}

func (d *host) TokenGap() uint64 { return 0 }

func (d *host) LeaseTime(token uint64, lease clock.Time) clock.Time {
	if d.violates(EarlyExpiry, token) {
		return lease / 10
	}
	return lease
}

func (d *host) violates(v Violation, token uint64) bool {
	return d.opts.Violation == v && token%d.opts.ViolationEvery == 0
}

func (d *host) Observe(e *server.Event) {
	if d.opts.Observe != nil {
		key := ""
		if int(e.Key) < len(d.names.keys) {
			key = d.names.keys[e.Key]
		}
		d.opts.Observe(e, key)
	}

	switch e.Kind {
	case server.EventProposed:
		d.state.CommitNext(d.now, e.Node)
	case server.EventQueued:
		(*Server)(d).wakeAt(e.Ends)
	case server.EventGranted:
		d.status.Granted++
		(*Server)(d).wakeAt(e.Ends)
	case server.EventDenied:
		d.status.Denied++
	case server.EventFreed:
		if e.Released {
			d.status.Released++
		}
	case server.EventNotFound:
		d.status.NotFound++
	case server.EventAuthenticated:
		d.conns[e.Conn].handshakeTimer.Stop()
	case server.EventRefused:
		why := "wrong secret"
		if d.opts.Wire04 {
			why += ", fingerprint or wire"
		}
		(*Server)(d).refused(d.conns[e.Conn].net, why)
	case server.EventClosed:
		d.conns[e.Conn].handshakeTimer.Stop()
		d.conns[e.Conn].ended = true
		d.conns[e.Conn].changed.Broadcast()
	}
}

func (d *host) Reply(c int32, _ *wire.Message, frame []byte) {
	d.conns[c].answered = true
	d.Write(c, frame)
}

// Write queues a frame. It closes the connection if the client has fallen too far behind.
func (d *host) Write(c int32, frame []byte) {
	conn := d.conns[c]
	conn.out = append(conn.out, frame...)
	conn.changed.Broadcast()
	if len(conn.out) > outMax {
		d.state.Close(c)
	}
}

// Close does nothing, because Observe handles the EventClosed that follows.
func (d *host) Close(int32) {}

// names maps between the keys on the wire and the numbers that the state machine uses.
type names struct {
	keys    []string         // key of each lock, by index
	numbers map[string]int32 // inverse of keys
	key     int32            // lock index of the latest request
}

// number returns the lock index for key. A new key takes over an idle lock if there is one, which bounds memory.
func (n *names) number(key []byte, locks []server.Lock) int32 {
	if i, ok := n.numbers[string(key)]; ok {
		return i
	}

	i := slices.IndexFunc(locks, func(l server.Lock) bool { return !l.Held && len(l.Queue) == 0 })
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
