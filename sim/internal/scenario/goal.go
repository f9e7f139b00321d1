package scenario

import (
	"fmt"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
)

// A Goal is a sequence of events that the model checker must observe in at least one run. Without a goal, a client that
// does nothing could pass, since it breaks hardly any rules.
//
// A Goal has 1 to MilestonesMax milestones. They must occur in order, but other events may come in between.
type Goal []Milestone

// MilestonesMax is the maximum length of a Goal.
const MilestonesMax = 8

// String describes g, for example "a lease expires, then a caller gets a grant".
func (g Goal) String() string {
	var texts []string
	for _, m := range g {
		texts = append(texts, m.Text)
	}
	return strings.Join(texts, ", then ")
}

// A Milestone is one step of a [Goal], reached when a matching event occurs.
type Milestone struct {
	Text string                    // human-readable clause, such as "a lease expires"
	Is   func(e *trace.Event) bool // reports whether e matches the milestone
}

// Milestones used by the goals in Scopes.
var (
	queued      = happens(trace.AcquireQueued, "an acquire queues")
	dialed      = happens(trace.DialStarted, "a client dials")
	unsent      = happens(trace.FrameUnsent, "a write leaves a frame unsent")
	forged      = happens(trace.ReplyForged, "a reply is forged")
	steppedDown = happens(trace.NodeSteppedDown, "the leader steps down")
	closeCalled = happens(trace.CloseCalled, "Close is called")

	granted       = returns(trace.Granted, "a caller gets a grant")
	timedOut      = returns(trace.TimedOut, "a caller times out")
	busy          = returns(trace.Busy, "a caller gets Busy")
	indeterminate = returns(trace.Indeterminate, "a call ends Indeterminate")
	closed        = returns(trace.Closed, "Close returns")

	redirected = reads(wire.OpMoved, "a client is redirected")
	notified   = reads(wire.OpNotice, "a client reads a leader notice")

	released = Milestone{"a release frees the lock", func(e *trace.Event) bool {
		return e.Kind == trace.LockFreed && e.Released
	}}
	expired = Milestone{"a lease expires", func(e *trace.Event) bool {
		return e.Kind == trace.LockFreed && !e.Released
	}}
	orphanReleased = Milestone{"a client releases a grant no caller received", func(e *trace.Event) bool {
		return e.Kind == trace.FrameWritten && e.Frame == wire.OpRelease && !e.LeaderCheck && e.Op == 0
	}}
	outlived = Milestone{"a release ends Indeterminate after several attempts", func(e *trace.Event) bool {
		return indeterminate.Is(e) && e.Attempts > 1
	}}
	resent = Milestone{"a release is answered after several attempts", func(e *trace.Event) bool {
		answered := e.Outcome == trace.Released || e.Outcome == trace.NotFound
		return e.Kind == trace.OutcomeReached && answered && e.Attempts > 1
	}}
	refusedAsFull = Milestone{"a call is refused because the client is full", func(e *trace.Event) bool {
		return e.Kind == trace.OutcomeReached && e.Cause == trace.CauseFull
	}}
	promised = Milestone{"a caller promises to release its grant", func(e *trace.Event) bool {
		return e.Kind == trace.AcquireCalled && e.Promised
	}}
	closedUnreleased = Milestone{"Close reports an unreleased grant", func(e *trace.Event) bool {
		return closed.Is(e) && e.Cause == trace.CauseUnreleased
	}}
)

func happens(kind trace.Kind, text string) Milestone {
	return Milestone{text, func(e *trace.Event) bool { return e.Kind == kind }}
}

func returns(outcome trace.Outcome, text string) Milestone {
	return Milestone{text, func(e *trace.Event) bool { return e.Kind == trace.OutcomeReached && e.Outcome == outcome }}
}

func reads(frame wire.Op, text string) Milestone {
	return Milestone{text, func(e *trace.Event) bool { return e.Kind == trace.ReplyRead && e.Frame == frame }}
}

func injected(f fault.Fault) Milestone {
	return Milestone{fmt.Sprint(f, " is injected"), func(e *trace.Event) bool { return e.Fault == f }}
}

func locks(key int16) Milestone {
	return Milestone{"the leader grants lock " + trace.KeyText(key), func(e *trace.Event) bool {
		return e.Kind == trace.LockGranted && e.Key == key
	}}
}

func leads(node int16) Milestone {
	return Milestone{fmt.Sprintf("node %d becomes the leader", node), func(e *trace.Event) bool {
		return e.Kind == trace.LeaderChanged && e.Node == node
	}}
}
