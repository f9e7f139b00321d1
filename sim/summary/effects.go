package summary

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/state"
	"ticketing/model/trace"
)

// Effects counts the disruptions observed in traces, regardless of which fault caused them. Only acquires and releases
// count as requests here; handshakes and leader checks are ignored.
type Effects struct {
	// Reordered counts replies read while an earlier request on the same connection was still unanswered. This also
	// happens without faults, when a later request overtakes a queued acquire.
	Reordered uint64 `json:"reordered_replies"`
	// Lost counts requests that were sent but never reached a node, and replies from the leader that never reached a
	// client. Runs that are cut short are excluded, because their messages may still be in flight.
	Lost uint64 `json:"lost_messages"`
	// LeaderChanges counts elections won by a node other than the previous leader.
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

// An EffectCounter derives a run's [Effects] from its events. Call Start before observing any events.
type EffectCounter struct {
	Effects

	leader     int16                       // most recent leader, or trace.None if there has been none
	unanswered [trace.MaxClients][]request // pending requests on open connections, oldest first
	unread     int                         // number of requests written but not yet read by a node
	results    map[result]int              // how often the leader decided each result that no client has read
}

// A request is a frame awaiting a reply.
type request struct {
	conn    trace.ConnID
	offset  uint64
	id      uint64 // request ID (wire 0.4 only)
	subject subject
}

// A subject holds the fields that match a reply to its request.
type subject struct {
	acquire bool
	key     int16
	number  uint64 // the owner of an acquire, or the token of a release
}

// A result is a reply's type and subject. It has no padding, which would make it slow to hash.
type result struct {
	op, key int32
	number  uint64
}

func resultOf(op wire.Op, e *trace.Event) result {
	return result{op: int32(op), key: int32(e.Key), number: subjectOf(op, e).number}
}

// subjectOf extracts the subject from e, which describes a frame of type op.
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
	c.results = state.Clear(c.results)
	for i := range c.unanswered {
		c.unanswered[i] = c.unanswered[i][:0]
	}
}

// Observe updates the counts with the run's next event.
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
		// c.unread can be negative if the fragments written by a broken client happen to form a complete request.
		c.Lost = uint64(max(0, c.unread))
		//lint:sorted the order does not affect a sum
		for _, n := range c.results {
			c.Lost += uint64(n)
		}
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
	if read := resultOf(e.Frame, e); c.results[read] > 1 {
		c.results[read]--
	} else {
		delete(c.results, read)
	}

	// On wire 0.3, frames such as redirects carry no key, so they never match a request.
	subject, overtakes := subjectOf(e.Frame, e), false
	for i, r := range c.unanswered[e.Client] {
		if r.conn != e.Conn {
			continue
		}
		if r.id != e.ID || r.id == 0 && r.subject != subject {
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
	c.results[resultOf(op, e)]++
}

// forget drops the client's pending requests that match gone, because they can no longer be answered.
func (c *EffectCounter) forget(client int16, gone func(request) bool) {
	c.unanswered[client] = slices.DeleteFunc(c.unanswered[client], gone)
}
