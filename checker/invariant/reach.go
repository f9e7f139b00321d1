package invariant

import (
	"ticketing/model/trace"
	"ticketing/sim/clock"
)

// Reach checks that a client finds the leader once the faults have stopped: in a round of the addresses at least one
// connection has a reply.
//
// A dial that fails does not count. After a connection that a cancel, a deadline or an overloaded node ends, the round
// begins again.
type Reach struct {
	finding
	round   uint8 // connections: each address in turn, and one by a hint from before
	healed  bool  // the faults have stopped
	clients [trace.MaxClients]search
}

// search is how a client looks for the leader.
type search struct {
	conn   trace.ConnID // if it was dialled after the faults stopped; 0: none
	open   bool
	failed uint8 // connections in a row without a reply
}

func (r *Reach) Reset(p Config) { *r = Reach{round: uint8(p.Nodes + 1)} }

func (r *Reach) Wants(kind trace.Kind) bool {
	switch kind {
	case trace.DialStarted, trace.ConnOpened, trace.ReplyRead, trace.ConnClosed, trace.ConnEnded, trace.ClientCrashed,
		trace.FaultsEnded:
		return true
	}
	return false
}

func (r *Reach) Observe(e *trace.Event) {
	if e.Kind == trace.FaultsEnded || !r.healed {
		r.healed = r.healed || e.Kind == trace.FaultsEnded
		return
	}
	c := &r.clients[e.Client]
	switch {
	case e.Kind == trace.ClientCrashed:
		*c = search{}
	case e.Kind == trace.DialStarted:
		c.conn, c.open = e.Conn, false
	case c.conn != e.Conn:
	case e.Kind == trace.ConnOpened:
		c.open = true
	case e.Kind == trace.ReplyRead:
		if settles(e.Frame) {
			*c = search{} // this is the leader, whatever ends the connection
		}
	default:
		r.ended(e, c)
	}
}

// ended takes the end of a connection that had no reply.
func (r *Reach) ended(e *trace.Event, c *search) {
	c.conn = 0
	switch e.Reason {
	case trace.ReasonFatal, trace.ReasonCancel, trace.ReasonDeadline, trace.ReasonShut:
		c.failed = 0
		return
	}
	if c.open {
		c.failed++
	}
	if c.failed > r.round {
		r.fail(e, LeaderNotFound, trace.FaultsEnded,
			"since the faults stopped, %d connections in a row had no reply", c.failed)
	}
}

func (r *Reach) CopyFrom(src Monitor) { *r = *src.(*Reach) }

func (r *Reach) AppendState(_ clock.Time, dst []byte) []byte {
	dst = appendFlags(dst, r.failure != nil, r.healed)
	for i := range r.clients {
		if c := &r.clients[i]; r.healed {
			dst = append(appendFlags(dst, c.open), byte(c.conn), byte(c.conn>>8), c.failed)
		}
	}
	return dst
}

// Closed checks that a closed client asks for no timer.
type Closed struct {
	finding
	clients [trace.MaxClients]bool
}

func (c *Closed) Reset(Config) { *c = Closed{} }

func (c *Closed) Wants(kind trace.Kind) bool {
	return kind == trace.OutcomeReached || kind == trace.StepEnded
}

func (c *Closed) Observe(e *trace.Event) {
	switch {
	case e.Outcome == trace.Closed:
		c.clients[e.Client] = true
	case e.Kind == trace.StepEnded && c.clients[e.Client] && e.Timer != clock.Never:
		c.fail(e, TimerAfterClose, trace.OutcomeReached, "it is closed")
	}
}

func (c *Closed) CopyFrom(src Monitor) { *c = *src.(*Closed) }

func (c *Closed) AppendState(_ clock.Time, dst []byte) []byte {
	return appendFlags(appendFlags(dst, c.failure != nil), c.clients[:]...)
}
