package timeline

import (
	"cmp"
	"maps"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
)

// causeIndex tracks the latest event for each call, token, owner and connection, so that new events can be linked to
// their causes. It refers to events by number; 0 means none.
type causeIndex struct {
	count  int // number of events so far
	latest map[subject]int
	open   map[callKey]int    // the calls that have no outcome yet
	ids    map[subject]uint64 // for lastCall, the request's owner number or token; for lastFrame, its connection

	step      int64
	stepStart int // number of the first event of the current step
	stepInput int // first event in the step that is not a client output
	lastReply int // the latest reply that any client read

	// recentStart is the number of the earliest event that the client may still be reacting to. It equals stepStart
	// unless the client is allowed to react after a delay.
	recentStart int
}

func newCauseIndex() causeIndex {
	return causeIndex{
		stepStart: 1, recentStart: 1, latest: map[subject]int{}, open: map[callKey]int{}, ids: map[subject]uint64{},
	}
}

// subject is a map key in a causeIndex. Its topic determines the meaning of id.
type subject struct {
	topic  topic
	client int16
	id     uint64
}

type topic uint8

const (
	// For these topics, id is an operation.
	lastCall   topic = iota // the operation was called
	lastFrame               // the latest write event for the operation's request
	lastCancel              // the operation was cancelled

	// For these topics, id is a token.
	lastGrant   // a caller received the grant
	lastOrphan  // the client queued an orphan release; id 0 stands for any token
	tokenCommit // the server's latest action on the token
	tokenReply  // the client read a reply with the token

	// For these topics, id is an owner's number.
	ownerCommit // the server's latest action on the owner
	ownerReply  // the first reply for this owner that the client read in a step

	reordering   // the fault that reordered the commit or reply for event number id
	lastFree     // the lock with key id was freed
	lastPause    // the process paused, crashed or had its clock set; id is the node's index plus 1, or 0 for a client
	lastConnEnd  // one of the client's connections was closed or ended; id is the connection, or 0 for any
	unusedHint   // the client got a leader hint and has not dialed since
	partialFrame // the client received the start of a frame on connection id, but not yet its end
)

func (x *causeIndex) get(t topic, client int16, id uint64) int {
	return x.latest[subject{t, client, id}]
}

func (x *causeIndex) set(t topic, client int16, id uint64, n int) {
	x.latest[subject{t, client, id}] = n
}

// openCalls returns the event numbers of a client's pending calls, in order.
func (x *causeIndex) openCalls(client int16) []int {
	var events []int
	for call, n := range x.open {
		if call.client == client {
			events = append(events, n)
		}
	}
	return normalize(events)
}

// inStep returns n if that event belongs to the current step, and 0 otherwise.
func (x *causeIndex) inStep(n int) int { return since(x.stepStart, n) }

// recent returns n if the client may still be reacting to that event, and 0 otherwise.
func (x *causeIndex) recent(n int) int { return since(x.recentStart, n) }

// since returns n if that event is not earlier than event start, and 0 otherwise.
func since(start, n int) int {
	if n < start {
		return 0
	}
	return n
}

// normalize sorts event numbers and removes zeros and duplicates.
func normalize(events []int) []int {
	events = slices.Compact(slices.Sorted(slices.Values(events)))
	return slices.DeleteFunc(events, func(n int) bool { return n == 0 })
}

// startsPartialFrame reports whether e delivers the start of a frame, but not its end.
func (x *causeIndex) startsPartialFrame(e *trace.Event) bool {
	return e.Kind == trace.BytesReceived && e.Partial && x.get(partialFrame, e.Client, uint64(e.Conn)) == 0
}

// advance moves the index to the given step.
func (x *causeIndex) advance(step int64) {
	if x.step != step {
		x.step = step
		x.stepStart = x.count + 1
		x.stepInput = 0
	}
}

// causes returns the direct causes of event e. c is its connection, and sent is the event that wrote its message.
func (x *causeIndex) causes(e *trace.Event, c *Connection, sent int) []int {
	op := uint64(e.Op)
	call := x.get(lastCall, e.Client, op)
	frame := since(call, x.get(lastFrame, e.Client, op)) // operation IDs are reused, so ignore older events
	fault := c.lastFault
	anyOrphan := x.get(lastOrphan, e.Client, 0)
	reordered := x.get(reordering, trace.None, uint64(x.count))

	switch e.Kind {
	case trace.CancelCalled:
		return []int{call}
	case trace.ReleaseCalled:
		return []int{x.get(lastGrant, e.Client, e.Token)}
	case trace.OutcomeReached:
		if reply := x.replyTo(e); reply > 0 {
			return []int{call, reply, frame}
		}
		return []int{call, x.stepInput, x.recentLoss(e, frame), frame, since(call, x.get(lastCancel, e.Client, op))}
	case trace.DialStarted:
		demand := append(x.openCalls(e.Client), anyOrphan)[0]
		return []int{x.stepInput, demand, x.get(lastConnEnd, e.Client, 0), x.get(unusedHint, e.Client, 0)}
	case trace.ConnOpened:
		return []int{c.Dialled}
	case trace.ConnClosed:
		return []int{max(x.inStep(x.lastReply), x.stepInput), x.recent(c.lastReply), c.Opened, x.inStep(anyOrphan)}
	case trace.ConnEnded:
		if c.Closed > 0 {
			return []int{c.Closed}
		}
		return []int{cmp.Or(c.Opened, c.Dialled), fault}
	case trace.FrameWritten:
		if e.Op == 0 && e.Token == 0 {
			return []int{c.Opened}
		}
		if e.Op == 0 {
			return []int{cmp.Or(x.get(lastOrphan, e.Client, e.Token), x.get(tokenReply, e.Client, e.Token)), c.Opened}
		}
		return []int{call, c.Opened, frame}
	case trace.FrameSent, trace.FrameUnsent:
		return []int{sent, since(sent, fault)}
	case trace.RequestRead, trace.MalformedRead:
		return []int{sent}
	case trace.ReplyRead:
		return []int{sent, x.get(partialFrame, e.Client, uint64(e.Conn))}
	case trace.ReplyWritten:
		commit := x.commit(e)
		if delayedBy := x.get(reordering, e.Client, uint64(commit)); delayedBy > 0 && x.inStep(fault) == 0 {
			return []int{commit, delayedBy}
		}
		return []int{cmp.Or(x.inStep(commit), x.stepInput), x.inStep(fault)}
	case trace.AcquireQueued, trace.AcquireDenied, trace.AcquireRegranted, trace.LockGranted:
		freed := x.inStep(x.get(lastFree, trace.None, uint64(e.Key)))
		return []int{x.get(ownerCommit, e.Owner.Client, e.Owner.N), freed, reordered}
	case trace.LockFreed, trace.GrantNotFound:
		return []int{x.get(tokenCommit, trace.None, e.Token), reordered}
	case trace.GrantOrphaned:
		return []int{cmp.Or(x.inStep(x.get(tokenReply, e.Client, e.Token)), x.inStep(x.lastReply))}
	case trace.ReleaseEnded:
		return []int{cmp.Or(x.inStep(x.get(tokenReply, e.Client, e.Token)), x.stepInput)}
	case trace.ProcessResumed, trace.NodeRestarted:
		return []int{x.get(lastPause, e.Client, uint64(e.Node+1))}
	case trace.LeaderChanged, trace.NodeSteppedDown:
		return []int{x.stepInput}
	case trace.WriteEnded:
		if e.Failed {
			return []int{fault}
		}
	case trace.BytesLost:
		return []int{x.inStep(fault)}
	}
	return nil
}

// replyTo returns the recent reply that produced outcome e, or 0.
func (x *causeIndex) replyTo(e *trace.Event) int {
	id := x.ids[subject{lastCall, e.Client, uint64(e.Op)}]
	byOwner := x.recent(x.get(ownerReply, e.Client, id))
	byToken := x.recent(x.get(tokenReply, e.Client, cmp.Or(e.Token, id)))
	if e.Outcome == trace.Released || e.Outcome == trace.NotFound {
		return byToken
	}
	return cmp.Or(byOwner, byToken)
}

// recentLoss looks for a lost connection that could explain a call's outcome. It returns the number of the event that
// ended the request's connection, or 0 if the connection did not end recently. The frame argument is the event number
// of the request's latest write, or 0 if the request was never written.
func (x *causeIndex) recentLoss(e *trace.Event, frame int) int {
	end := x.get(lastConnEnd, e.Client, x.ids[subject{lastFrame, e.Client, uint64(e.Op)}])
	if frame == 0 {
		return 0
	}
	return x.recent(end)
}

// commit returns the server's latest action on the owner or token in reply e, or 0 if there is none.
func (x *causeIndex) commit(e *trace.Event) int {
	switch e.Frame {
	case wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		return x.get(ownerCommit, e.Owner.Client, e.Owner.N)
	case wire.OpReleased, wire.OpNotFound:
		return x.get(tokenCommit, trace.None, e.Token)
	default:
		return 0
	}
}

// record indexes e, the latest numbered event. c is its connection.
func (x *causeIndex) record(e *trace.Event, c *Connection) {
	n := x.count
	if x.stepInput == 0 && !isEffect(e.Kind) {
		x.stepInput = n
	}

	switch op := uint64(e.Op); e.Kind {
	case trace.AcquireCalled, trace.ReleaseCalled, trace.CloseCalled:
		x.set(lastCall, e.Client, op, n)
		x.open[callKey{e.Client, e.Op}] = n
		x.ids[subject{lastCall, e.Client, op}] = e.Token
	case trace.OutcomeReached:
		delete(x.open, callKey{e.Client, e.Op})
		if e.Outcome == trace.Granted {
			x.set(lastGrant, e.Client, e.Token, n)
		}
	case trace.CancelCalled:
		x.set(lastCancel, e.Client, op, n)
	case trace.ClientCrashed:
		maps.DeleteFunc(x.open, func(call callKey, _ int) bool { return call.client == e.Client })
	case trace.GrantOrphaned:
		x.set(lastOrphan, e.Client, e.Token, n)
		x.set(lastOrphan, e.Client, 0, n)
	case trace.FrameWritten, trace.FrameSent, trace.FrameUnsent:
		x.set(lastFrame, e.Client, op, n)
		x.ids[subject{lastFrame, e.Client, op}] = uint64(e.Conn)
		if e.Frame == wire.OpAcquire {
			x.ids[subject{lastCall, e.Client, op}] = e.Owner.N
		}
	case trace.BytesReceived:
		x.set(partialFrame, e.Client, uint64(e.Conn), n)
	case trace.ReplyRead:
		c.lastReply = n
		x.recordReply(e, n)
	case trace.DialStarted:
		x.set(unusedHint, e.Client, 0, 0)
	case trace.ConnClosed, trace.ConnEnded:
		x.set(lastConnEnd, e.Client, 0, n)
		x.set(lastConnEnd, e.Client, uint64(e.Conn), n)
	case trace.FaultInjected, trace.BytesLost:
		x.recordFault(e, c, n)
	case trace.ProcessPaused, trace.NodeCrashed, trace.ClockJumped:
		x.set(lastPause, e.Client, uint64(e.Node+1), n)
	case trace.RequestRead, trace.AcquireQueued, trace.AcquireDenied, trace.AcquireRegranted, trace.LockGranted,
		trace.LockFreed, trace.GrantNotFound:
		if e.Owner.Client != trace.None {
			x.set(ownerCommit, e.Owner.Client, e.Owner.N, n)
		}
		if e.Token != 0 && !e.LeaderCheck {
			x.set(tokenCommit, trace.None, e.Token, n)
		}
		if e.Kind == trace.LockFreed {
			x.set(lastFree, trace.None, uint64(e.Key), n)
		}
	}
}

func (x *causeIndex) recordFault(e *trace.Event, c *Connection, n int) {
	switch e.Fault {
	case fault.Reorder: // the affected commit is the next event
		x.set(reordering, trace.None, uint64(n+1), n)
	case fault.HoldReply: // the affected commit is the previous event
		x.set(reordering, e.Client, uint64(n-1), n)
	default:
		c.lastFault = n
	}
}

func (x *causeIndex) recordReply(e *trace.Event, n int) {
	x.lastReply = n
	x.set(partialFrame, e.Client, uint64(e.Conn), 0)
	x.set(tokenReply, e.Client, e.Token, n)
	if x.inStep(x.get(ownerReply, e.Client, e.Owner.N)) == 0 {
		x.set(ownerReply, e.Client, e.Owner.N, n)
	}

	switch e.Frame {
	case wire.OpReleased, wire.OpNotFound:
		x.set(lastOrphan, e.Client, e.Token, 0)
	case wire.OpMoved, wire.OpNotice:
		x.set(unusedHint, e.Client, 0, n)
	default: // Other frames neither complete an orphan release nor carry a leader hint.
	}
}

// isEffect reports whether events of this kind are outputs of a client step rather than inputs to it.
func isEffect(kind trace.Kind) bool {
	switch kind {
	case trace.FrameSent, trace.FrameUnsent, trace.OutcomeReached, trace.DialStarted, trace.FrameWritten,
		trace.WriteStarted, trace.ConnClosed, trace.ReleaseEnded, trace.GrantOrphaned:
		return true
	}
	return false
}
