package contract

import (
	"cmp"
	"fmt"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks that each call's result agrees with the server's reply and committed state. See rules match,
// no-fifo, register-first, values, busy and committed in PROTOCOL.md.

// hasResult reports whether the returning call's outcome claims to come from a server reply.
func hasResult(v *check.View) bool {
	switch outcome := v.Event.Outcome; outcome {
	case trace.Expired: // Expired can mean either a server timeout or a client timeout.
		return v.Call.Reply.Frame == wire.OpTimedOut || v.MayTakeUnmatched(v.Event) ||
			v.Call.Sent && v.MayHaveUnparsedReply(v.Call)
	case trace.NotSent, trace.Refused:
		return false
	default:
		return !outcome.InDoubt()
	}
}

// checkResult verifies that a call's result matches the reply to its own request.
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

// guaranteesOfResult returns the guarantees that the current call violated by returning the wrong result.
func guaranteesOfResult(v *check.View, d *disturbance) (rules rule.Set) {
	call := v.Call
	if d.isUndisturbed(v, call) || d.hasUnracedReply(v, call) {
		rules |= rule.JustifiedFailure.Set()
	}
	if call.Release && !v.MayBeForged(call) && v.GrantOf(call.MatchKey).Freed != (v.Event.Outcome == trace.Released) {
		rules |= rule.Committed.Set()
	}
	return rules
}

// mayReuseResult reports whether the current call's result may come from another release of the same grant.
func mayReuseResult(v *check.View) bool {
	if !mayShareRequest(v) {
		return false
	}
	g := v.GrantOf(v.Call.MatchKey)
	return v.Event.Outcome == trace.Released && g.Released || v.Event.Outcome == trace.NotFound && g.NotFound
}

// countReply records rule coverage for a call that handled its reply correctly. A rule counts as covered only if we
// could have detected a violation.
//
// If the client had a valid reason to give up on the call, only "match" and "no-fifo" are covered. A violation of any
// other rule would have been indistinguishable from giving up.
func countReply(v *check.View, d *disturbance) {
	rules := v.Call.ReplyRules
	if !d.isUndisturbed(v, v.Call) && !d.hasUnracedReply(v, v.Call) {
		rules &= rule.Match.Set() | rule.NoFIFO.Set()
	}
	// For a real process, count the "register-first" rule only if the client read the reply while it was still sending
	// the request. This never happens in a single-threaded process.
	if v.Traits.Sockets && !v.Call.ReadEarly {
		rules &^= rule.RegisterFirst.Set()
	}
	for i := range rules.All {
		v.Count(i)
	}
}

// failMismatch reports a call whose result did not come from its reply. It blames the rule that best explains the
// mistake, along with any rules passed in.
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

	const mustIgnore = "the client received %v, so it had to ignore later replies%s"
	switch {
	case call.Stage == facts.Answered:
		v.FailAll(facts.MostSpecific(call.ReplyRules), others|call.ReplyRules, call.Reply,
			"this result contradicts %v", call.Reply)
	case v.MayHaveUnparsedReply(call):
		// The result may come from a matching reply that the trace omits, so do not blame the "match" rule.
		v.FailAll(rule.Fatal, doubtRules(call), conn.BadFrame,
			mustIgnore, conn.BadFrame, elsewhere)
	case conn != nil && !conn.Down && conn.SawFatal() && conn.FatalRule != rule.Unmatched:
		// Unmatched replies are handled below, because the client may have mistaken one for this call's reply.
		v.FailAll(conn.FatalRule, others, conn.Fatal, mustIgnore, conn.Fatal, elsewhere)
	case in.Answered && call.Conn == in.Conn:
		v.FailAll(rule.NoFIFO, others, in.EventRef, "%v answers %s", in.EventRef, answeredText(v))
	case call.Lost:
		broken := rule.EndsSent
		if call.Release {
			broken = rule.CloseProvesNothing
		}
		v.FailAll(broken, others, facts.RefOfKind(trace.FrameSent),
			"its connection ended before a reply arrived%s", elsewhere)
	case mayMistakeFrame(v):
		v.FailAll(facts.MostSpecific(in.Rules), others, in.EventRef,
			"%v does not answer its request%s", in.EventRef, cmp.Or(elsewhere, differenceText(v)))
	default:
		v.FailAll(rule.Match, others, facts.RefOfKind(trace.FrameWritten), "no reply has given the call a result")
	}
}

// answeredText names the request that the reply just read answers.
func answeredText(v *check.View) string {
	match := facts.MatchKeyOf(v.EventOf(&v.Input.EventRef))
	for _, call := range v.Calls {
		if call.Conn != 0 && call.MatchKey == match {
			return "the " + trace.OperationText(v.Index, call.Op)
		}
	}
	return "a request that no open call waits for"
}

// mayMistakeFrame reports whether the client may have mistaken the frame it just read for the current call's reply. We
// ignore redirects and errors if the call could simply have timed out.
func mayMistakeFrame(v *check.View) bool {
	waitIsOver := !v.Call.Release && v.MayHavePassed(v.Call.Start, v.Call.Wait)
	return v.Input.Kind == trace.ReplyRead && (facts.IsResult(v.Input.Frame) || !waitIsOver)
}

// differenceText explains why the reply just read does not match the current call's request. The text is meant to be
// appended to a failure message. It is empty if the frame does not carry a result.
func differenceText(v *check.View) string {
	call, reply := v.Call, v.EventOf(&v.Input.EventRef)
	switch match := facts.MatchKeyOf(reply); {
	case !facts.IsResult(reply.Frame):
	case call.Conn == 0:
		return ", which has not been written"
	case match.Release != call.Release:
		return ": it is the reply to " + requestText(match)
	case match.Key != call.Key:
		return ", which is for " + keyText(v, int16(call.Key))
	case match.ID != call.ID && call.Release:
		return fmt.Sprint(", which has token ", call.ID)
	case match.ID != call.ID:
		return fmt.Sprintf(", which has owner %d, not %d", call.ID, match.ID)
	}
	return ""
}

// otherConnText returns text to append to a failure message when a request and its reply used different connections. It
// returns "" if they used the same connection or if call is nil.
func otherConnText(call *facts.Call, reply trace.ConnID) string {
	if call == nil || call.Conn == 0 || call.Conn == reply {
		return ""
	}
	return "; the request was written on " + facts.ConnText(call.Conn) + ", but the reply arrived on " +
		facts.ConnText(reply)
}

// checkCommitted compares a call's outcome with the server's committed state. It skips calls that may have received a
// forged reply, since the client cannot detect forgeries.
func checkCommitted(v *check.View, d *disturbance) {
	e, call := v.Event, v.Call
	claimsNothing := e.Outcome.InDoubt() || e.Outcome == trace.Declined || call.Release && e.Outcome == trace.NotSent
	mayBeMisled := v.MayBeForged(call) || v.MayTakeUnmatched(e) || hasResult(v) && v.MayHaveUnparsedReply(call)
	if claimsNothing || mayBeMisled {
		return
	}
	v.Count(rule.Committed)
	if call.Release {
		checkReleaseCommitted(v, d)
		return
	}

	var owner facts.Owner
	if call.Conn != 0 { // An acquire that was never written has no owner and cannot have been granted.
		owner, _ = v.OwnerOf(call.ID)
	}
	switch granted := e.Outcome == trace.Granted; {
	case granted && owner.Token == 0:
		v.Fail(rule.Committed, call.Called, "the server never granted this acquire")
	case granted && owner.Token != e.Token, !granted && owner.Token != 0:
		v.Fail(rule.Committed, facts.RefOfKind(trace.LockGranted), "the server granted it token %d", owner.Token)
	}
}

// checkReleaseCommitted checks a release's result, including the reason the client gives for NotFound. The reason
// matters because a caller whose lease expired can no longer trust the work it did under the lock.
func checkReleaseCommitted(v *check.View, d *disturbance) {
	call := v.Call
	switch g, cause := v.GrantOf(call.MatchKey), v.Event.Cause; {
	case v.Server.Holds(call.MatchKey):
		v.Fail(rule.Committed, facts.RefOfKind(trace.LockGranted), "token %d still holds the lock", call.ID)
	case call.Tainted:
	case cause == trace.CauseExpired && g.Freed && g.Sends > 1:
		// A client that sent only one release is exempt, because it cannot know that someone else freed the lock.
		v.Fail(rule.Committed, facts.RefOfKind(trace.LockFreed),
			"the lease did not expire: an earlier release from this client freed the lock")
	case cause == trace.CauseResent && d.isUndisturbed(v, call) && !call.Repeated && g.Sends == 1:
		v.Fail(rule.Committed, call.Called, "no earlier release can have freed the lock: this one was sent once")
	}
}
