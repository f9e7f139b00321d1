package facts

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// An EventRef is a compact copy of an earlier client event, kept for violation reports. Unlike a trace.Event it
// contains no slices, so it stays valid when the simulator reuses its buffers.
type EventRef struct {
	Step  int64
	Conn  trace.ConnID
	Token uint64
	Size  uint32

	wait, lease            uint32
	at, local              trace.Time
	deadline, valid        trace.Time
	op                     trace.OpID
	id, owner, offset      uint64
	key, node, ownerClient int16
	leaderCheck, failed    bool

	Kind    trace.Kind
	Frame   wire.Op
	Outcome trace.Outcome
}

// RefTo returns an EventRef for e.
func RefTo(e *trace.Event) EventRef {
	return EventRef{
		Step: e.Step, Conn: e.Conn, Token: e.Token, Size: uint32(e.Size), Kind: e.Kind, Frame: e.Frame,
		wait: e.Wait, lease: e.Lease, at: e.At, local: e.Local, deadline: e.Deadline, valid: e.Valid, op: e.Op,
		id: e.ID, owner: e.Owner.N, offset: e.Offset, key: e.Key, node: e.Node, ownerClient: e.Owner.Client,
		leaderCheck: e.LeaderCheck, failed: e.Failed, Outcome: e.Outcome,
	}
}

// RefOfKind returns an EventRef that records only an event's kind.
func RefOfKind(kind trace.Kind) EventRef { return EventRef{Kind: kind} }

// EventOf reconstructs the event that m refers to. Fields that m does not store are left zero.
func (c *Client) EventOf(m *EventRef) *trace.Event {
	return &trace.Event{
		Client: c.Index, At: m.at, Deadline: m.deadline, Valid: m.valid, Step: m.Step, Conn: m.Conn, Op: m.op,
		ID: m.id, Owner: trace.Owner{Client: m.ownerClient, N: m.owner}, Token: m.Token, Offset: m.offset,
		Wait: m.wait, Lease: m.lease, Size: int(m.Size),
		Key: m.key, Node: m.node, Kind: m.Kind, Frame: m.Frame, LeaderCheck: m.leaderCheck, Failed: m.failed,
		Outcome: m.Outcome, Buffered: m.Kind == trace.ReplyRead && c.HasSlack(),
	}
}

// Carries reports whether m is a reply that matches the call outcome in e.
func (m *EventRef) Carries(e *trace.Event) bool {
	switch e.Outcome {
	case trace.Granted:
		return m.Frame == wire.OpGranted && m.Token == e.Token
	case trace.Declined: // The client releases the grant instead of returning it, so there is no token to compare.
		return m.Frame == wire.OpGranted
	case trace.TimedOut, trace.Expired:
		return m.Frame == wire.OpTimedOut
	case trace.Busy:
		return m.Frame == wire.OpBusy
	case trace.Released:
		return m.Frame == wire.OpReleased
	case trace.NotFound:
		return m.Frame == wire.OpNotFound
	default:
		return false
	}
}

// String describes a read or a reply as a noun phrase, such as `the reply "busy a, owner 3" at 1.500000 s`.
func (m EventRef) String() string {
	var what string
	switch {
	case m.Kind == trace.BytesReceived:
		// This must be a partial frame, because complete and malformed frames have their own events (see Client.Input).
		what = "the start of a valid frame"
	case m.Frame == wire.OpNone:
		what = "the malformed frame"
	case m.key == trace.None:
		what = fmt.Sprintf("the frame %q", m.Frame)
	default:
		owner := trace.Owner{Client: m.ownerClient, N: m.owner}
		e := trace.Event{Frame: m.Frame, Key: m.key, Token: m.Token, Owner: owner}
		what = fmt.Sprintf("the reply %q", e.Label())
	}
	return what + " at " + trace.Seconds(m.at) + " s"
}
