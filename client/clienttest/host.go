package clienttest

import (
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
	d.requested = d.table.index(m.Key)
	return d.requested
}

func (d *host) AppendKey(dst []byte, key int32) []byte { return append(dst, d.table.locks[key].key...) }

func (d *host) Decide(what server.Decision) bool {
	switch what {
	case server.AnswerBusy:
		return d.full || d.table.held >= locksMax && !d.state.Locks[d.requested].Held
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
		if int(e.Key) < len(d.table.locks) {
			key = d.table.locks[e.Key].key
		}
		d.opts.Observe(e, key)
	}

	switch e.Kind {
	case server.EventProposed:
		d.state.CommitNext(d.now, e.Node)
	case server.EventQueued:
		(*Server)(d).expireAt(e.Key, e.Ends)
	case server.EventGranted:
		d.status.Granted++
		(*Server)(d).expireAt(e.Key, e.Ends)
	case server.EventDenied:
		d.status.Denied++
	case server.EventFreed:
		d.table.free(e.Key)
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
