package scenario

import (
	"fmt"
	"strings"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
)

// A Goal is what a scope exists to reach: a run that has these milestones in this order, with any other events between
// them. A client that does nothing breaks few rules, so a search that has no such run proves too little. A goal has
// from 1 to MilestonesMax milestones.
type Goal []Milestone

// MilestonesMax is the length of the longest Goal.
const MilestonesMax = 8

// String says what g is, as in "a lease expires, then a caller gets a grant".
func (g Goal) String() string {
	var texts []string
	for _, m := range g {
		texts = append(texts, m.Text)
	}
	return strings.Join(texts, ", then ")
}

// A Milestone is a class of events.
type Milestone struct {
	Text string                    // a clause for people, such as "a lease expires"
	Is   func(e *trace.Event) bool // reports whether e is such an event
}

// The milestones of the goals in Scopes.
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
	orphanReleased = Milestone{"a client releases a grant that no caller got", func(e *trace.Event) bool {
		return e.Kind == trace.FrameWritten && e.Frame == wire.OpRelease && !e.LeaderCheck && e.Op == 0
	}}
	resentInVain = Milestone{"a release ends Indeterminate after several tries", func(e *trace.Event) bool {
		return indeterminate.Is(e) && e.Tries > 1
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

func strikes(f fault.Fault) Milestone {
	return Milestone{fmt.Sprint(f, " strikes"), func(e *trace.Event) bool { return e.Fault == f }}
}

func locks(key int16) Milestone {
	return Milestone{"the leader grants lock " + trace.KeyText(key), func(e *trace.Event) bool {
		return e.Kind == trace.LockGranted && e.Key == key
	}}
}
