package coverage

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
)

// connections follows the open connections of one client, and counts the faults that it meets there.
type connections struct {
	open       []trace.ConnID
	unanswered []request // oldest first
}

type request struct {
	conn    trace.ConnID
	acquire bool
	id      uint64 // the owner of an acquire, or the token of a release
	wireID  uint64 // its ID on wire 0.4
}

// requestOf returns the request that the frame of e is or answers, if there is one.
func requestOf(e *trace.Event) (request, bool) {
	switch e.Frame {
	case wire.OpAcquire, wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		return request{conn: e.Conn, acquire: true, id: e.Owner.N, wireID: e.ID}, true
	case wire.OpRelease, wire.OpReleased, wire.OpNotFound:
		return request{conn: e.Conn, id: e.Token, wireID: e.ID}, !e.LeaderCheck
	}
	return request{}, false
}

func (c *connections) reset() {
	c.open = c.open[:0]
	c.unanswered = c.unanswered[:0]
}

func (c *connections) observe(e *trace.Event, counts *probe.Counts) {
	switch e.Kind {
	case trace.ConnOpened:
		c.open = append(c.open, e.Conn)
	case trace.ConnClosed, trace.ConnEnded:
		if c.remove(e.Conn) && e.Kind == trace.ConnEnded {
			counts.Hit(fault.LostConnection.Probe())
		}
	case trace.ClientCrashed:
		c.reset()
	case trace.WriteEnded:
		if e.Failed && slices.Contains(c.open, e.Conn) {
			counts.Hit(fault.FailedWrite.Probe())
		}
	case trace.FrameWritten:
		if r, ok := requestOf(e); ok {
			c.unanswered = append(c.unanswered, r)
		}
	case trace.ReplyRead:
		if r, ok := requestOf(e); ok && c.answer(r) {
			counts.Hit(fault.ReorderedReply.Probe())
		} else if !ok && e.ID != 0 { // M, E or I
			ended := func(r request) bool { return r.conn == e.Conn && r.wireID == e.ID }
			c.unanswered = slices.DeleteFunc(c.unanswered, ended)
		}
	}
}

// remove forgets a connection and its requests, and reports whether it was open.
func (c *connections) remove(conn trace.ConnID) bool {
	i := slices.Index(c.open, conn)
	if i < 0 {
		return false
	}
	c.open = slices.Delete(c.open, i, i+1)
	c.unanswered = slices.DeleteFunc(c.unanswered, func(r request) bool { return r.conn == conn })
	return true
}

// answer forgets r, and reports whether an older request of the same kind still waits on its connection.
func (c *connections) answer(r request) (overtook bool) {
	for i, older := range c.unanswered {
		if older == r {
			c.unanswered = slices.Delete(c.unanswered, i, i+1)
			return overtook
		}
		overtook = overtook || older.conn == r.conn && older.acquire == r.acquire
	}
	return false
}
