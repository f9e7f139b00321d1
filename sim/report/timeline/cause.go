package timeline

import (
	"bytes"
	"cmp"
	"slices"

	"ticketing/model/trace"
)

// links has what is needed to say what led to an event. Events are known by their numbers; 0 is none.
type links struct {
	count   int // of the events
	last    map[subject]int
	step    int64
	first   int // event of the step
	input   int // the first event of the step that is no effect of another, or 0
	read    int // the last reply that was read
	letter  byte
	waiting []waiting
}

// waiting is a call that has no outcome.
type waiting struct {
	client int16
	op     trace.OpID
	event  int
}

// subject is what events are about: an ID of a client, of a connection, or of none (-1).
type subject struct {
	about about
	of    int
	id    uint64
}

// about says what the ID of a subject is, and which event about it is remembered.
type about uint8

const (
	theCall    about = iota // an operation of a client: its call
	theID                   // an operation of a client: not an event, but the number of its owner, or its token
	theFrame                // an operation of a client: what became of its frame
	theCancel               // an operation of a client: its caller cancelled it
	theGrant                // a token: a caller of the client got it
	theOrphan               // a token: the client decided to release it by itself
	theOwner                // the owner of an acquire: what the service did last
	theToken                // a token: what the service did last
	theLock                 // a key: it was freed last
	theAnswer               // the owner of an acquire, as its client knows it: the first reply of a step was read
	theReceipt              // a token, as the client knows it: a reply was read
	theFault                // 0: the last fault of a connection
	theEnd                  // 0: the last end of a connection of the client
	theHint                 // 0: a node named the leader to the client, which has not dialled since
	theHints                // 0 and 1: the last two events that named the leader to the client, or used that name
	thePause                // a node: it was paused, or crashed; with a client: that was paused, or its clock jumped
	theRelease              // a token: an R of the client itself was written on the connection
	thePiece                // 0: the client received the beginning of a line, whose end has not come
	theReply                // an event of the service, or a fault that forges: its reply was written
)

func (l *links) of(about about, of int16, id uint64) int { return l.last[subject{about, int(of), id}] }

func (l *links) set(about about, of int16, id uint64, n int) { l.last[subject{about, int(of), id}] = n }

func (l *links) setHints(client int16, n int) {
	l.set(theHints, client, 1, l.of(theHints, client, 0))
	l.set(theHints, client, 0, n)
}

// cuts reports whether a client receives the beginning of a line, and not its end.
func (l *links) cuts(e *trace.Event) bool {
	return e.Kind == trace.BytesReceived && !bytes.HasSuffix(e.Data, []byte("\n")) && l.of(thePiece, e.Client, 0) == 0
}

// begin begins the next event.
func (l *links) begin(e *trace.Event) {
	l.count++
	if l.step != e.Step || l.first == 0 {
		l.step, l.first, l.input = e.Step, l.count, 0
	}
	switch e.Kind {
	case trace.FrameSent, trace.FrameUnsent, trace.OutcomeReached, trace.DialStarted, trace.FrameWritten,
		trace.ConnClosed, trace.GrantOrphaned:
	default:
		l.input = cmp.Or(l.input, l.count)
	}
}

// now returns n if that event is of the present step, and else 0.
func (l *links) now(n int) int { return l.since(l.first, n) }

// since returns n if that event is not earlier than another, and else 0.
func (l *links) since(other, n int) int {
	if n < other {
		return 0
	}
	return n
}

// trigger is the event that began the step, if the present one is another.
func (l *links) trigger() int {
	if l.input == l.count {
		return 0
	}
	return l.input
}

// because is the events that led to an event of connection c which sends or reads message m. Both can be nil.
func (l *links) because(e *trace.Event, c *Connection, m *Message) []int {
	var all []int
	switch e.Kind {
	case trace.CancelCalled:
		all = []int{l.of(theCall, e.Client, uint64(e.Op))}
	case trace.ReleaseCalled:
		all = []int{l.of(theGrant, e.Client, e.Token)}
	case trace.OutcomeReached:
		if all = []int{l.of(theCall, e.Client, uint64(e.Op)), l.answer(e)}; all[1] == 0 {
			all = append(all, l.trigger(), l.since(all[0], l.of(theFrame, e.Client, uint64(e.Op))))
		}
		if e.Outcome == trace.Indeterminate || e.Outcome == trace.NotSent {
			all = append(all, l.since(all[0], l.of(theCancel, e.Client, uint64(e.Op))))
		}
	case trace.DialStarted:
		all = []int{l.trigger(), l.wanted(e.Client), l.of(theEnd, e.Client, 0), l.of(theHint, e.Client, 0)}
	case trace.ConnClosed:
		all = []int{max(l.now(l.read), l.trigger()), c.Opened, l.now(l.of(theOrphan, e.Client, 0))}
	case trace.ConnEnded:
		if all = []int{c.Closed}; c.Closed == 0 {
			all = []int{cmp.Or(c.Opened, c.Dialled), l.of(theFault, int16(c.ID), 0)}
		}
	case trace.ConnOpened:
		all = []int{c.Dialled}
	case trace.FrameWritten:
		all = []int{l.of(theCall, e.Client, uint64(e.Op)), c.Opened}
		if e.Op == 0 {
			all[0] = l.of(theOrphan, e.Client, e.Token)
		} else { // it can have been written before, on another connection
			all = append(all, l.since(all[0], l.of(theFrame, e.Client, uint64(e.Op))))
		}
	case trace.FrameSent, trace.FrameUnsent:
		if m != nil {
			all = []int{m.Sent, l.since(m.Sent, l.of(theFault, int16(c.ID), 0))}
		}
	case trace.RequestRead, trace.ReplyRead, trace.MalformedRead:
		if m != nil {
			all = []int{m.Sent}
		}
		if e.Kind == trace.ReplyRead {
			all = append(all, l.of(thePiece, e.Client, 0))
		}
	case trace.ReplyWritten:
		if all = []int{l.now(l.commit(e))}; m.Origin != "" {
			all = append(all, l.now(l.of(theFault, int16(c.ID), 0)))
		}
		if slices.Max(all) == 0 {
			all = []int{l.trigger()}
		}
	case trace.AcquireQueued, trace.AcquireDenied:
		all = []int{l.of(theOwner, e.Owner.Client, e.Owner.N)}
	case trace.LockGranted:
		all = []int{l.of(theOwner, e.Owner.Client, e.Owner.N), l.now(l.of(theLock, trace.None, uint64(e.Key)))}
	case trace.LockFreed, trace.GrantNotFound:
		all = []int{l.of(theToken, trace.None, e.Token)}
	case trace.GrantOrphaned:
		if all = []int{l.now(l.of(theReceipt, e.Client, e.Token))}; all[0] == 0 {
			all[0] = l.now(l.read)
		}
	case trace.ProcessResumed, trace.NodeRestarted:
		all = []int{l.of(thePause, e.Client, uint64(uint16(e.Node)))}
	case trace.LeaderChanged, trace.NodeSteppedDown:
		all = []int{l.trigger()}
	case trace.WriteEnded: // it failed
		all = []int{l.of(theFault, int16(c.ID), 0)}
	case trace.BytesLost:
		all = []int{l.now(l.of(theFault, int16(c.ID), 0))}
	}
	return numbers(all)
}

// numbers sorts the numbers of events, without 0.
func numbers(all []int) []int {
	all = slices.DeleteFunc(all, func(n int) bool { return n == 0 })
	slices.Sort(all)
	return slices.Compact(all)
}

// answer is the reply that an outcome comes from, or 0.
func (l *links) answer(e *trace.Event) int {
	id := uint64(l.of(theID, e.Client, uint64(e.Op)))
	if n := l.now(l.of(theAnswer, e.Client, id)); n > 0 && e.Outcome == trace.Granted {
		return n
	}
	if n := l.now(l.of(theReceipt, e.Client, cmp.Or(e.Token, id))); n > 0 {
		return n
	}
	return l.now(l.of(theAnswer, e.Client, id))
}

// wanted is what a client dials for: the first call that waits, or a grant that it releases by itself.
func (l *links) wanted(client int16) int {
	for _, w := range l.waiting {
		if w.client == client {
			return w.event
		}
	}
	return l.of(theOrphan, client, 0)
}

// commit is what the service did last about that which a reply names, or 0.
func (l *links) commit(e *trace.Event) int {
	switch e.Frame {
	case 'A', 'T', 'B':
		return l.of(theOwner, e.Owner.Client, e.Owner.N)
	case 'R', 'N':
		return l.of(theToken, trace.None, e.Token)
	}
	return 0
}

// remember notes what later events may be about. c can be nil.
func (l *links) remember(e *trace.Event, c *Connection, n int) {
	switch e.Kind {
	case trace.AcquireCalled, trace.ReleaseCalled, trace.CloseCalled:
		l.set(theCall, e.Client, uint64(e.Op), n)
		l.set(theID, e.Client, uint64(e.Op), int(e.Token))
		l.waiting = append(l.waiting, waiting{e.Client, e.Op, n})
	case trace.OutcomeReached:
		l.waiting = slices.DeleteFunc(l.waiting, func(w waiting) bool { return w.client == e.Client && w.op == e.Op })
		if e.Outcome == trace.Granted {
			l.set(theGrant, e.Client, e.Token, n)
		}
	case trace.CancelCalled:
		l.set(theCancel, e.Client, uint64(e.Op), n)
	case trace.ClientCrashed:
		l.waiting = slices.DeleteFunc(l.waiting, func(w waiting) bool { return w.client == e.Client })
	case trace.GrantOrphaned:
		l.set(theOrphan, e.Client, e.Token, n)
		l.set(theOrphan, e.Client, 0, n)
	case trace.FrameWritten, trace.FrameSent, trace.FrameUnsent:
		l.set(theFrame, e.Client, uint64(e.Op), n)
		if e.Frame == 'A' {
			l.set(theID, e.Client, uint64(e.Op), int(e.Owner.N))
		}
	case trace.BytesReceived:
		l.set(thePiece, e.Client, 0, n)
	case trace.ReplyRead:
		l.set(thePiece, e.Client, 0, 0)
		l.read, l.letter = n, e.Frame
		if l.now(l.of(theAnswer, e.Client, e.Owner.N)) == 0 {
			l.set(theAnswer, e.Client, e.Owner.N, n)
		}
		l.set(theReceipt, e.Client, e.Token, n)
		switch e.Frame {
		case 'R', 'N':
			l.set(theOrphan, e.Client, e.Token, 0)
		case 'M', 'L':
			l.set(theHint, e.Client, 0, n)
			l.setHints(e.Client, n)
		}
	case trace.DialStarted:
		l.set(theHint, e.Client, 0, 0)
		l.setHints(e.Client, n)
	case trace.ConnClosed, trace.ConnEnded:
		l.set(theEnd, e.Client, 0, n)
	case trace.FaultInjected, trace.BytesLost:
		if c != nil {
			l.set(theFault, int16(c.ID), 0, n)
		}
	case trace.ProcessPaused, trace.NodeCrashed, trace.ClockJumped:
		l.set(thePause, e.Client, uint64(uint16(e.Node)), n)
	case trace.RequestRead, trace.AcquireQueued, trace.AcquireDenied, trace.LockGranted, trace.LockFreed,
		trace.GrantNotFound:
		if e.Owner.Client != trace.None {
			l.set(theOwner, e.Owner.Client, e.Owner.N, n)
		}
		if e.Token != 0 {
			l.set(theToken, trace.None, e.Token, n)
		}
		if e.Kind == trace.LockFreed {
			l.set(theLock, trace.None, uint64(e.Key), n)
		}
	}
}
