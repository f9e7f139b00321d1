package invariant

import "ticketing/model/trace"

// leaderMonitor checks that a client finds the leader once the faults have stopped: within one pass over its addresses,
// some connection must deliver a reply.
//
// Failed dials do not count. The pass restarts after a connection that was ended by a cancellation, a deadline or an
// overloaded node, since that connection may have reached the leader.
type leaderMonitor struct {
	firstFailure
	passLength uint8 // connections in one pass: one per node, plus one for a stale leader hint
	lockedOut  int16 // the client with the wrong secret, or trace.None
	healed     bool  // whether the faults have stopped
	clients    [trace.MaxClients]leaderSearch
}

// leaderSearch is one client's progress towards the leader.
type leaderSearch struct {
	conn   trace.ConnID // the current connection, or 0 if none was dialed since the faults stopped
	open   bool
	failed uint8 // consecutive connections that ended without a reply
}

func (m *leaderMonitor) Reset(c Config) {
	*m = leaderMonitor{passLength: uint8(c.Nodes + 1), lockedOut: trace.None}
	if c.WrongSecret {
		m.lockedOut = int16(c.Clients - 1)
	}
}

func (m *leaderMonitor) Wants(kind trace.Kind) bool {
	switch kind {
	case trace.DialStarted, trace.ConnOpened, trace.ReplyRead, trace.ConnClosed, trace.ConnEnded, trace.ClientCrashed,
		trace.FaultsEnded:
		return true
	}
	return false
}

func (m *leaderMonitor) Observe(e *trace.Event) {
	if e.Kind == trace.FaultsEnded {
		m.healed = true
		return
	}
	if !m.healed || e.Client == m.lockedOut {
		return
	}

	c := &m.clients[e.Client]
	switch {
	case e.Kind == trace.ClientCrashed:
		*c = leaderSearch{}
	case e.Kind == trace.DialStarted:
		c.conn = e.Conn
		c.open = false
	case c.conn != e.Conn:
		// The event belongs to an older connection.
	case e.Kind == trace.ConnOpened:
		c.open = true
	case e.Kind == trace.ReplyRead:
		if settles(e.Frame) {
			*c = leaderSearch{} // only the leader settles requests
		}
	default:
		m.endedWithoutReply(e, c)
	}
}

func (m *leaderMonitor) endedWithoutReply(e *trace.Event, c *leaderSearch) {
	c.conn = 0
	switch e.Reason {
	case trace.ReasonFatal, trace.ReasonCancel, trace.ReasonDeadline, trace.ReasonShut:
		c.failed = 0
		return
	}

	if c.open {
		c.failed++
	}
	if c.failed > m.passLength {
		m.fail(e, LeaderNotFound, trace.FaultsEnded,
			"since the faults stopped, %d connections in a row had no reply", c.failed)
	}
}

func (m *leaderMonitor) CopyFrom(src Monitor) { *m = *src.(*leaderMonitor) }

func (m *leaderMonitor) AppendState(_ trace.Time, dst []byte) []byte {
	dst = appendFlags(dst, m.failure != nil, m.healed)
	if !m.healed {
		return dst
	}
	for _, c := range m.clients {
		dst = appendFlags(dst, c.open)
		dst = appendUints(dst, uint64(c.conn), uint64(c.failed))
	}
	return dst
}

// firstCallMonitor checks that the first acquire is granted if Config.FirstCall is set. A job that makes a single call
// depends on that.
type firstCallMonitor struct {
	firstFailure
	waiting bool // whether that outcome is still to come
}

func (m *firstCallMonitor) Reset(c Config) { *m = firstCallMonitor{waiting: c.FirstCall} }

func (m *firstCallMonitor) Wants(kind trace.Kind) bool { return kind == trace.OutcomeReached }

func (m *firstCallMonitor) Observe(e *trace.Event) {
	if m.waiting && e.Outcome != trace.Granted {
		m.fail(e, FirstCallFails, trace.AcquireCalled, "the lock was free and the leader was reachable")
	}
	m.waiting = false
}

func (m *firstCallMonitor) CopyFrom(src Monitor) { *m = *src.(*firstCallMonitor) }

func (m *firstCallMonitor) AppendState(_ trace.Time, dst []byte) []byte {
	return appendFlags(dst, m.failure != nil, m.waiting)
}

// closeMonitor checks that a closed client sets no timer.
type closeMonitor struct {
	firstFailure
	closed [trace.MaxClients]bool
}

func (m *closeMonitor) Reset(Config) { *m = closeMonitor{} }

func (m *closeMonitor) Wants(kind trace.Kind) bool {
	return kind == trace.OutcomeReached || kind == trace.StepEnded
}

func (m *closeMonitor) Observe(e *trace.Event) {
	switch {
	case e.Outcome == trace.Closed:
		m.closed[e.Client] = true
	case e.Kind == trace.StepEnded && m.closed[e.Client] && e.Timer != trace.Never:
		m.fail(e, TimerAfterClose, trace.OutcomeReached, "the client is closed")
	}
}

func (m *closeMonitor) CopyFrom(src Monitor) { *m = *src.(*closeMonitor) }

func (m *closeMonitor) AppendState(_ trace.Time, dst []byte) []byte {
	dst = appendFlags(dst, m.failure != nil)
	return appendFlags(dst, m.closed[:]...)
}
