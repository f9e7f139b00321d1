package summary

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// Effects counts what has happened in runs, as their traces show it, whichever fault was the cause. A request is an
// acquire or a release here. Handshakes and leader checks do not count.
type Effects struct {
	// Reordered counts the replies that a client read while an earlier request on the same connection was unanswered.
	// Some come without any fault, because an acquire that waits in a queue is overtaken.
	Reordered uint64 `json:"reordered_replies"`
	// Lost counts the requests that a client sent and no node read, and the results that the leader decided and no
	// client read. A run that is cut short adds nothing, because its messages may still be on their way.
	Lost uint64 `json:"lost_messages"`
	// LeaderChanges counts the elections that another node than the latest leader has won.
	LeaderChanges uint64 `json:"leader_changes"`
	// ExpiredLeases counts the grants that ended without a release.
	ExpiredLeases uint64 `json:"expired_leases"`
}

func (e *Effects) add(other Effects) {
	e.Reordered += other.Reordered
	e.Lost += other.Lost
	e.LeaderChanges += other.LeaderChanges
	e.ExpiredLeases += other.ExpiredLeases
}

// An EffectCounter derives the [Effects] of one run from its events. Call Start before the first.
type EffectCounter struct {
	Effects

	leader     int16                       // the latest leader, or trace.None before the first
	unanswered [trace.MaxClients][]request // on open connections, oldest first
	unread     int                         // requests that were written, and that no node has read
	results    []result                    // decided, and not read by a client
}

// A request is a frame that waits for its reply.
type request struct {
	conn    trace.ConnID
	offset  uint64
	id      uint64 // on wire 0.4
	subject subject
}

// A subject is what a request and its reply have in common.
type subject struct {
	acquire bool
	key     int16
	number  uint64 // the owner of an acquire, or the token of a release
}

type result struct {
	op      wire.Op
	subject subject
}

// subjectOf returns the subject of an event that is about a frame of type op.
func subjectOf(op wire.Op, e *trace.Event) subject {
	switch op {
	case wire.OpAcquire, wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		return subject{acquire: true, key: e.Key, number: e.Owner.N}
	default:
		return subject{key: e.Key, number: e.Token}
	}
}

// Start prepares c for a new run, reusing its memory.
func (c *EffectCounter) Start(*trace.Header) {
	c.Effects = Effects{}
	c.leader = trace.None
	c.unread = 0
	c.results = c.results[:0]
	for i := range c.unanswered {
		c.unanswered[i] = c.unanswered[i][:0]
	}
}

// Observe counts the next event.
func (c *EffectCounter) Observe(e *trace.Event) {
	switch e.Kind {
	case trace.FrameWritten, trace.FrameUnsent, trace.RequestRead:
		if (e.Frame == wire.OpAcquire || e.Frame == wire.OpRelease) && !e.LeaderCheck {
			c.observeRequest(e)
		}
	case trace.ReplyRead:
		c.observeReply(e)
	case trace.ConnClosed, trace.ConnEnded:
		c.forget(e.Client, func(r request) bool { return r.conn == e.Conn })
	case trace.ClientCrashed, trace.ClientStopped:
		c.forget(e.Client, func(request) bool { return true })

	case trace.LockGranted, trace.AcquireRegranted:
		c.decided(wire.OpGranted, e)
	case trace.AcquireDenied:
		c.decided(e.Frame, e)
	case trace.GrantNotFound:
		c.decided(wire.OpNotFound, e)
	case trace.LockFreed:
		if e.Released {
			c.decided(wire.OpReleased, e)
		} else {
			c.ExpiredLeases++
		}

	case trace.LeaderChanged:
		if e.Node == trace.None {
			break
		}
		if c.leader != trace.None && e.Node != c.leader {
			c.LeaderChanges++
		}
		c.leader = e.Node
	case trace.RunEnded:
		// A node can read more requests than were written, if a broken client pieces one together from fragments.
		c.Lost = uint64(max(0, c.unread) + len(c.results))
	}
}

func (c *EffectCounter) observeRequest(e *trace.Event) {
	switch e.Kind {
	case trace.FrameWritten:
		c.unread++
		r := request{conn: e.Conn, offset: e.Offset, id: e.ID, subject: subjectOf(e.Frame, e)}
		c.unanswered[e.Client] = append(c.unanswered[e.Client], r)
	case trace.FrameUnsent:
		c.unread--
		c.forget(e.Client, func(r request) bool { return r.conn == e.Conn && r.offset == e.Offset })
	case trace.RequestRead:
		c.unread--
	}
}

func (c *EffectCounter) observeReply(e *trace.Event) {
	read := result{op: e.Frame, subject: subjectOf(e.Frame, e)}
	for i := len(c.results) - 1; i >= 0; i-- { // from the end, because the lost results gather at the start
		if c.results[i] == read {
			c.results = slices.Delete(c.results, i, i+1)
			break
		}
	}

	// On wire 0.3, a frame such as a redirect has no key, and so matches no request.
	overtakes := false
	for i, r := range c.unanswered[e.Client] {
		if r.conn != e.Conn {
			continue
		}
		if r.id != e.ID || r.id == 0 && r.subject != read.subject {
			overtakes = true
			continue
		}

		c.unanswered[e.Client] = slices.Delete(c.unanswered[e.Client], i, i+1)
		if overtakes {
			c.Reordered++
		}
		return
	}
}

func (c *EffectCounter) decided(op wire.Op, e *trace.Event) {
	c.results = append(c.results, result{op: op, subject: subjectOf(op, e)})
}

// forget drops the requests of a client that can no longer be answered.
func (c *EffectCounter) forget(client int16, gone func(request) bool) {
	c.unanswered[client] = slices.DeleteFunc(c.unanswered[client], gone)
}
