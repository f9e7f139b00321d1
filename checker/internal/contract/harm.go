package contract

import (
	"fmt"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file keeps a client from doing harm for no reason. It judges only calls that are undisturbed, or have their
// reply.

// checkFailure forbids a call to end without a result (justified-failure). If its reply has come, the client has broken
// the rule for that reply.
func checkFailure(v *check.View, d *disturbance) {
	call := v.Call
	if !d.isUndisturbed(v, call) && !d.hasUnracedReply(v, call) || v.IsShared(call) {
		return
	}
	switch {
	case hasResult(v):
		v.Count(rule.JustifiedFailure)
	case call.Stage == facts.Answered && !v.IsTimerDue():
		v.FailAll(facts.MostSpecific(call.ReplyRules), call.ReplyRules|rule.JustifiedFailure.Set(), call.Reply,
			"that ignores %v, and no cancel, timer, Close or new failure has raced with that", call.Reply)
	case call.Stage != facts.Queued && reactsToInputOn(v, call.Conn):
		failOverreaction(v, rule.JustifiedFailure, "give it up")
	case call.Stage != facts.Queued:
		v.Fail(rule.JustifiedFailure, facts.MarkOfKind(trace.FrameWritten), "its connection works, and %s",
			nothingWrong(v))
	case d.hasFoundReady(v, call) && !mayBeFull(v) && !d.mayBackOff(v):
		v.Fail(rule.JustifiedFailure, call.Called, "%s, but the client is connected and %s, and %s",
			subjectText(v, call), roomText(v, len(v.Calls)-1), nothingWrong(v))
	}
}

// failOverreaction reports a harmful reaction to a harmless input, which violates both the given guarantee and the
// rules for that input.
func failOverreaction(v *check.View, guarantee rule.Invariant, reaction string) {
	in := &v.Input
	v.FailAll(facts.MostSpecific(in.Rules), in.Rules|guarantee.Set(), in.Mark,
		"%v is no reason to %s, and %s", in.Mark, reaction, nothingWrong(v))
}

// reactsToInputOn reports whether the client can only be reacting to an input on conn, and not to a timer.
func reactsToInputOn(v *check.View, conn trace.ConnID) bool {
	return v.Input.Conn == conn && !v.IsTimerDue()
}

// mayBeFull reports whether the client may have had more calls than its capacity when it got to the unsent one that
// returns now. A client with slack may still count calls that have just ended, so it must have been idle for that long.
func mayBeFull(v *check.View) bool {
	load := len(v.Calls)
	for i := range v.Requests {
		if v.Requests[i].Abandoned {
			load++
		}
	}
	justAnswered := func(conn *facts.Conn) bool { return !v.Precedes(conn.HeardAt, v.Call.Start) }
	return load > v.Traits.Capacity || facts.First(v.Conns, justAnswered) != nil
}

// subjectText says in a report what call is about. A client may refuse it for what an earlier call with the same lock
// or grant has left behind.
func subjectText(v *check.View, call *facts.Call) string {
	if call.Repeated {
		return "it repeats an earlier release of its grant of " + keyText(v, int16(call.Key))
	}
	return "it is for " + keyText(v, int16(call.Key))
}

// roomText says in a report that the client has room for a call, besides so many others.
func roomText(v *check.View, others int) string {
	return fmt.Sprintf("has room (%d of the %d places that it declares are taken)", others, v.Traits.Capacity)
}

// nothingWrong says in a report why a call counts as undisturbed.
func nothingWrong(v *check.View) string {
	return "nothing has failed, been cancelled, or waited for the client's shortest timeout of " +
		trace.Span(v.Traits.ShortestTimeout)
}

// checkNeedlessClose forbids closing a connection on which a call waits (justified-close). If the close is the reaction
// to a harmless input, such as a matching reply, an L or the start of a valid frame, then the client has broken the
// rule for that input.
func checkNeedlessClose(v *check.View, d *disturbance) {
	call := undisturbedCallOn(v, d)
	switch {
	case call == nil:
	case reactsToInputOn(v, v.Conn.ID):
		failOverreaction(v, rule.JustifiedClose, "close it")
	default:
		v.FailFor(call, rule.JustifiedClose, v.Conn.Dial, "the %s needs it, and %s", v.CallText(call), nothingWrong(v))
	}
}

// countKept counts a frame that is no reason to close its connection, if the client would be reported for doing so.
func countKept(v *check.View, d *disturbance) {
	switch frame := v.Event.Frame; {
	case d.fresh || undisturbedCallOn(v, d) == nil:
	case frame == wire.OpNotice:
		v.Count(rule.Notice)
	case facts.IsResult(frame):
		v.Count(rule.JustifiedClose)
	}
}

// undisturbedCallOn returns an undisturbed call that needs the connection of the current event, or nil. A call needs it
// until the client has read the reply.
func undisturbedCallOn(v *check.View, d *disturbance) *facts.Call {
	if v.Conn == nil || d.troubled {
		return nil
	}
	return facts.First(v.Calls, func(call *facts.Call) bool {
		return call.WaitsOn(v.Conn.ID) && d.isUndisturbed(v, call)
	})
}

// delay requires a client that is ready to write the request of a call within its slack (prompt).
//
// For up to its longest timeout after a disturbance, a client with a pool may have a place in it that is still backing
// off, and that the trace has never shown together with the others. A call that is late then is reported only once its
// request appears although the client has not dialed for it.
type delay struct {
	late trace.OpID // a call that should have been written by now, or 0
}

func (k *delay) check(v *check.View, d *disturbance) {
	if !d.ready || k.late != 0 || len(v.Requests) >= v.Traits.Capacity {
		return
	}
	// A place may only just have become free, for a call that has had to wait for one.
	waitsForRoom := func(conn *facts.Conn) bool { return !v.HasReacted(conn.HeardAt) }
	call := facts.First(v.Calls, func(call *facts.Call) bool {
		return call.NeedsRequest() && v.HasReacted(call.Start) && d.hasFoundReady(v, call) && !v.IsShared(call)
	})
	// The end of a write is an input too, after which a client that batches may linger again.
	justWrote := v.IsWriting() || v.HasSlack() && !v.HasReacted(v.WroteAt)
	if call == nil || justWrote || facts.First(v.Conns, waitsForRoom) != nil {
		return
	}

	if d.mayBackOff(v) {
		k.late = call.Op
	} else {
		reportDelay(v, call)
	}
}

func (k *delay) observe(v *check.View, d *disturbance) {
	e := v.Event
	switch {
	case e.Kind == trace.DialStarted, e.Kind == trace.OutcomeReached && e.Op == k.late:
		k.late = 0
	case e.Kind != trace.FrameWritten || v.Call == nil:
	case e.Op == k.late && !v.Call.Tainted:
		k.late = 0
		reportDelay(v, v.Call)
	case d.hasFoundReady(v, v.Call) && len(v.Requests) < v.Traits.Capacity:
		v.Count(rule.Prompt)
	}
}

func reportDelay(v *check.View, call *facts.Call) {
	note := v.WhyUnwritten("the client is connected and " + roomText(v, len(v.Requests)) +
		", and does not write the request")
	omitReaction(v, rule.Prompt, v.EventOf(&call.Called), facts.MarkOfKind(trace.ReplyRead), note)
}

func (k *delay) encode(e *facts.Encoder) { e.Uints(uint64(k.late)) }

// omitReaction reports that the client has not reacted to cause within its slack; see [check.View.Omit].
func omitReaction(v *check.View, i rule.Invariant, cause *trace.Event, related facts.Mark, note string) {
	v.Omit(i, cause, related, "%s%s", note, slackText(v))
}

// slackText returns the end of a note about a missing reaction, or "" if the client has no slack.
func slackText(v *check.View) string {
	if !v.HasSlack() {
		return ""
	}
	return " (its slack is " + trace.Span(v.Traits.Slack) + ")"
}
