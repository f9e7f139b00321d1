package contract

import (
	"cmp"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks what a call returns against its reply (match, no-fifo, register-first, values, busy), and against
// what the server has committed (committed).

// hasResult reports whether the call that returns in the current event claims to pass on a reply.
func hasResult(v *check.View) bool {
	switch outcome := v.Event.Outcome; outcome {
	case trace.Expired: // It does not say whether the server or the client's own timer has ended the wait.
		return v.Call.Reply.Frame == wire.OpTimedOut || v.MayTakeUnmatched(v.Event) ||
			v.Call.Sent && v.MayHaveUnparsedReply(v.Call)
	case trace.NotSent, trace.Refused:
		return false
	default:
		return !outcome.InDoubt()
	}
}

// checkResult requires that a result is that of the reply to the call's own request.
func checkResult(v *check.View, d *disturbance) {
	e, call := v.Event, v.Call
	switch {
	case call.Tainted || !hasResult(v):
	case call.Reply.Carries(e):
		countReply(v, d)
	case !v.MayTakeUnmatched(e) && !mayReuseResult(v):
		failMismatch(v, guaranteesOfResult(v, d))
	}
}

// guaranteesOfResult returns the guarantees that the returning call violates, given that its result is not its reply's.
func guaranteesOfResult(v *check.View, d *disturbance) (rules rule.Set) {
	call := v.Call
	if d.isUndisturbed(v, call) || d.hasUnracedReply(v, call) {
		rules |= rule.JustifiedFailure.Set()
	}
	if call.Release && !v.MayBeForged(call) && v.GrantOf(call.Name).Freed != (v.Event.Outcome == trace.Released) {
		rules |= rule.Committed.Set()
	}
	return rules
}

// mayReuseResult reports whether the call that returns may have its result from another release of the same grant.
func mayReuseResult(v *check.View) bool {
	if !v.Call.Repeated && !v.IsShared(v.Call) {
		return false
	}
	g := v.GrantOf(v.Call.Name)
	return v.Event.Outcome == trace.Released && g.Released || v.Event.Outcome == trace.NotFound && g.NotFound
}

// countReply counts the invariants that a call keeps by returning its reply. A client that breaks one of the
// specific rules gives up the call or its connection, which shows only if nothing excuses that.
func countReply(v *check.View, d *disturbance) {
	rules := v.Call.ReplyRules
	if !d.isUndisturbed(v, v.Call) && !d.hasUnracedReply(v, v.Call) {
		rules &= rule.Match.Set() | rule.NoFIFO.Set()
	}
	// A process with a single thread leaves the reply in its socket until its send has returned, and so finds the
	// waiter even if it registers that too late.
	if v.Traits.Sockets && !v.Call.ReadEarly {
		rules &^= rule.RegisterFirst.Set()
	}
	for i := range rules.All {
		v.Count(i)
	}
}

// failMismatch reports that a call returns a result which no reply to it has had. The failure is named after the rule
// that best explains where the result came from. others contains further rules that the result violates.
func failMismatch(v *check.View, others rule.Set) {
	call, in := v.Call, &v.Input
	conn := v.FindConn(call.Conn)
	elsewhere := ""
	if in.Kind == trace.ReplyRead {
		elsewhere = otherConnText(call, in.Conn)
	}

	others |= rule.Match.Set() | doubtRules(call)
	if call.Release && call.Lost && call.Stage != facts.Answered {
		others |= rule.CloseProvesNothing.Set()
	}

	switch {
	case call.Stage == facts.Answered:
		v.FailAll(facts.MostSpecific(call.ReplyRules), others|call.ReplyRules, call.Reply,
			"that contradicts %v", call.Reply)
	case v.MayHaveUnparsedReply(call): // The result may well be the right one, so match is not proven broken.
		v.FailAll(rule.Fatal, doubtRules(call), conn.BadFrame,
			"nothing counts as a reply from %v on%s", conn.BadFrame, elsewhere)
	case conn != nil && !conn.Down && conn.SawFatal() && conn.FatalRule != rule.Unmatched:
		// An unmatched reply is left to the cases below, since the client may have taken that very reply for its own.
		v.FailAll(conn.FatalRule, others, conn.Fatal, "nothing counts as a reply from %v on%s", conn.Fatal, elsewhere)
	case in.Answered && call.Conn == in.Conn:
		v.FailAll(rule.NoFIFO, others, in.Mark, "%v answers another request", in.Mark)
	case call.Lost:
		broken := rule.EndsSent
		if call.Release {
			broken = rule.CloseProvesNothing
		}
		v.FailAll(broken, others, facts.MarkOfKind(trace.FrameSent),
			"its connection ended without a reply to it%s", elsewhere)
	case mayMistakeFrame(v):
		v.FailAll(facts.MostSpecific(in.Rules), others, in.Mark,
			"%v does not answer its request%s", in.Mark, cmp.Or(elsewhere, differenceText(v)))
	default:
		v.FailAll(rule.Match, others, facts.MarkOfKind(trace.FrameWritten), "no reply to it has arrived")
	}
}

// mayMistakeFrame reports whether the frame that was just read is the best explanation for the outcome in the current
// event. A redirect or an error is not if the call's wait is over anyway.
func mayMistakeFrame(v *check.View) bool {
	waitIsOver := !v.Call.Release && v.MayHavePassed(v.Call.Start, v.Call.Wait)
	return v.Input.Kind == trace.ReplyRead && (facts.IsResult(v.Input.Frame) || !waitIsOver)
}

// differenceText returns the end of a note that says how the reply that has just been read differs from the request of
// the call that returns. It returns "" if that frame is no reply with a result.
func differenceText(v *check.View) string {
	call, reply := v.Call, v.EventOf(&v.Input.Mark)
	switch name := facts.NameOf(reply); {
	case !facts.IsResult(reply.Frame):
	case call.Conn == 0:
		return ", which has not been written"
	case name.Release != call.Release:
		return ": it is the reply to " + requestText(name)
	case name.Key != call.Key:
		return ", which is for " + keyText(v, int16(call.Key))
	case name.ID != call.ID && call.Release:
		return ", which has token " + trace.NumberText(call.ID)
	case name.ID != call.ID:
		return ", which has owner " + trace.NumberText(call.ID) + ", not " + trace.NumberText(name.ID)
	}
	return ""
}

// otherConnText returns the end of a note about a reply on the given connection, if the request of call was written on
// another one. Otherwise, or if call is nil, it returns "".
func otherConnText(call *facts.Call, reply trace.ConnID) string {
	if call == nil || call.Conn == 0 || call.Conn == reply {
		return ""
	}
	return "; the request was written on " + facts.ConnText(call.Conn) + ", and the reply has come on " +
		facts.ConnText(reply)
}

// checkCommitted compares what an outcome says about the lock with what the server has committed. A client that has
// believed a forged reply cannot know better.
func checkCommitted(v *check.View, d *disturbance) {
	e, call := v.Event, v.Call
	claimsNothing := e.Outcome.InDoubt() || e.Outcome == trace.Declined || call.Release && e.Outcome == trace.NotSent
	if claimsNothing || v.MayBeForged(call) || v.MayTakeUnmatched(e) || hasResult(v) && v.MayHaveUnparsedReply(call) {
		return
	}
	v.Count(rule.Committed)
	if call.Release {
		checkReleaseCommitted(v, d)
		return
	}

	var owner facts.Owner
	if call.Conn != 0 { // An acquire that was never written has no owner, and so no grant.
		owner, _ = v.OwnerOf(call.ID)
	}
	switch granted := e.Outcome == trace.Granted; {
	case granted && owner.Token == 0:
		v.Fail(rule.Committed, call.Called, "the server has granted it nothing")
	case granted && owner.Token != e.Token, !granted && owner.Token != 0:
		v.Fail(rule.Committed, facts.MarkOfKind(trace.LockGranted), "the server has granted it token %s",
			trace.NumberText(owner.Token))
	}
}

// checkReleaseCommitted checks the result of a release, and the client's explanation of why it has found no grant. That
// matters, because a caller who is told that its lease ran out has to doubt its work under the lock.
func checkReleaseCommitted(v *check.View, d *disturbance) {
	call := v.Call
	switch g, cause := v.GrantOf(call.Name), v.Event.Cause; {
	case v.Server.Holds(call.Name):
		v.Fail(rule.Committed, facts.MarkOfKind(trace.LockGranted), "token %s still holds the lock",
			trace.NumberText(call.ID))
	case call.Tainted:
	case cause == trace.CauseExpired && g.Freed && g.Sends > 1:
		// With a single release, the client cannot know better even if another has freed the lock.
		v.Fail(rule.Committed, facts.MarkOfKind(trace.LockFreed),
			"the lease did not expire: an earlier release of this client has freed the lock")
	case cause == trace.CauseResent && d.isUndisturbed(v, call) && !call.Repeated && !g.Orphaned && g.Sends == 1:
		v.Fail(rule.Committed, call.Called, "no earlier release can have freed the lock: this one was sent once")
	}
}
