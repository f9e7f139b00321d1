package policy

import (
	"math/bits"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file keeps the core from giving up for no reason (rule causes). A cause is something in the trace that entitles
// it to fail a call or to close its connection.

// checkFailure requires that the call which returns either has a result or has a cause to fail, and that the cause
// which the core names is true.
func checkFailure(v View, k *Checks) {
	e, call := v.Event, v.Call
	v.Exercise(rule.Causes)
	if !k.room.mayBeFull(call) {
		v.Exercise(rule.OwnCapacity)
	}
	if e.Cause == trace.CauseDeadline {
		v.Exercise(rule.Deadline)
	}
	if e.Outcome != trace.NotSent && e.Outcome != trace.Indeterminate {
		return
	}
	switch {
	case e.Cause == trace.CauseFull && !k.room.mayBeFull(call):
		v.FailAll(rule.OwnCapacity, rule.Causes.Set(), call.Called, "the core has room for the call")
	case e.Cause == trace.CauseDeadline && !mayHaveTimedOut(v, call):
		v.FailAll(rule.Causes, rule.Deadline.Set(), call.Called,
			"neither the caller's deadline nor a limit of the core has passed")
	case mayFail(v, k):
	case call.Stage == facts.Answered:
		v.Fail(rule.Causes, call.Reply, "that ignores %v, and nothing has gone wrong", call.Reply)
	case call.Stage == facts.Queued:
		v.Fail(rule.Causes, call.Called, "nobody has cancelled it, the core has room for it, only %s have passed "+
			"of the %s for which it waits for a connection, and %d of the %d nodes have refused the secret",
			trace.Span(v.Highest-call.Start.Reading), trace.Span(searchLimit(v, call, call.Wait)),
			k.refusals.count(), v.Nodes)
	default:
		v.Fail(rule.Causes, facts.MarkOfKind(trace.FrameWritten),
			"nobody has cancelled it, its connection works, and its reply is not overdue")
	}
	if e.Cause == trace.CauseRefused && k.refusals.count() == 0 {
		v.Fail(rule.Causes, call.Called, "that is not the cause: no node refuses the secret")
	}
}

// mayFail reports whether the call that returns has a cause to end without a result.
func mayFail(v View, k *Checks) bool {
	call := v.Call
	switch conn := v.FindConn(call.Conn); {
	case call.Cancelled, isEndedByClose(v, call), mayHaveTimedOut(v, call), k.room.mayBeFull(call):
		return true
	case call.Stage == facts.Answered:
		unread := call.Reply.Step < v.Event.Step || call.AfterFatal // A release may be left over from an earlier step.
		return unread || v.IsTimerDue() && k.closeCause.conn == call.Conn
	case call.Lost:
		return true
	case call.Stage == facts.Queued:
		// A release that has joined a sent one ends with the last try of that.
		joinedSent := v.IsShared(call) && v.Event.Outcome != trace.NotSent
		return joinedSent || k.refusals.count() >= min(v.Nodes, len(v.View.Addrs))
	default:
		return conn == nil || !conn.IsUsable() || k.closeCause.conn == conn.ID
	}
}

// refusals has a bit for each node that has refused the secret since any has accepted it (rule wrong-secret).
type refusals struct {
	nodes   uint8
	cleared uint8 `state:"scratch"` // those that a reply has cleared in this step
}

func (k *refusals) count() int { return bits.OnesCount8(k.nodes) }

func (k *refusals) observe(v View) {
	switch e := v.Event; {
	case mayMissInput(v):
		k.nodes |= k.cleared
	case e.Kind != trace.ReplyRead || v.Conn == nil:
	case v.Request != nil && !v.Conn.SawFatal():
		k.cleared |= k.nodes
		k.nodes = 0
	case facts.ErrorCode(e) == wire03.CodeAuthFailed:
		k.nodes |= 1 << max(0, v.Conn.Node) // The node is trace.None after a dial to an address that is not configured.
	}
}

func (k *refusals) endStep() { k.cleared = 0 }

func (k *refusals) encode(e *facts.Encoder) { e.Uints(uint64(k.nodes)) }

// closeCause remembers, for one step, that the core has had a cause to close its connection. The cause may be gone by
// the time of the close: the reply that was missing may come in the same step, and a cancelled call may return first.
type closeCause struct {
	conn     trace.ConnID // the connection, or 0 if there has been no cause
	byCaller bool         // a caller has given up a request on it
}

// update runs before the checks of an event.
func (k *closeCause) update(v View, l *lane) {
	if v.BeginsStep {
		*k = closeCause{}
		if v.IsTimerDue() {
			k.updateForTimers(v, l)
		}
	}
	if v.Event.Kind == trace.CancelCalled && v.Call != nil {
		if conn := current(v); conn != nil && v.Call.WaitsOn(conn.ID) {
			k.conn, k.byCaller = conn.ID, true
		}
	}
}

func (k *closeCause) updateForTimers(v View, l *lane) {
	conn := current(v)
	if conn == nil {
		return
	}
	// After its write, the request of a caller whose deadline passes stays on the connection.
	k.byCaller = conn.Writing && facts.First(v.Calls, func(call *facts.Call) bool {
		return call.Conn == conn.ID && call.Stage == facts.Writing && v.MayHavePassed(call.Deadline, 0)
	}) != nil
	if k.byCaller || mayHaveStalled(v, conn) || mayLeaveSilentNode(v, conn, l) {
		k.conn = conn.ID
	}
}

// checkClose requires that the core either has a cause to close its connection, or does not need that any more.
func checkClose(v View, k *Checks) {
	conn := v.Conn
	if !mustRead(v, conn) || conn.Torn || k.closeCause.conn == conn.ID {
		return
	}
	if v.Shutdown.Called {
		if !mayLeaveSilentNode(v, conn, &k.lane) {
			checkDrained(v, &k.lane)
		}
		return
	}

	const note = "nothing on it has failed, been cancelled, or passed a limit that closes a connection"
	if v.Input.Conn == conn.ID {
		v.Fail(rule.Causes, v.Input.Mark, "%v is no reason to close it, and %s", v.Input.Mark, note)
		return
	}
	user := facts.First(v.Calls, func(call *facts.Call) bool { return call.NeedsRequest() || call.WaitsOn(conn.ID) })
	if user != nil {
		f := check.NewFailure(v.Event, rule.Causes.String(), conn.Dial.Kind,
			"the "+v.CallText(user)+" needs it, and "+note)
		f.Call, f.Rules = user.Op, runningLimits(v, conn)
		v.Report(rule.Causes, f, conn.Dial.Step)
	}
}

// runningLimits returns the rules whose time limits the core cuts short by closing conn without a cause.
func runningLimits(v View, conn *facts.Conn) (rules rule.Set) {
	if !conn.Admitted || conn.Writing {
		rules |= rule.Deadline.Set()
	}
	isOverdue := func(req *facts.Request) bool {
		return req.Conn == conn.ID && v.MayHavePassed(req.WrittenAt, req.Wait+v.Grace)
	}
	if conn.Admitted && facts.First(v.Requests, isOverdue) != nil {
		rules |= rule.Overdue.Set()
	}
	return rules
}
