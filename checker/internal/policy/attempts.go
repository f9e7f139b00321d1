package policy

import (
	"math"

	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks Release calls. Concurrent calls for the same grant must share one request (rule one-release). The
// result must report how many times the request was sent (rule resent-n).

// mustResend reports whether call is a release that has time left, and so must outlive its connection.
func mustResend(v View, call *facts.Call) bool {
	return call.Release && !v.MayHavePassed(call.FirstStart, v.ConnectTimeout)
}

// checkJoined checks a Release call that was merged with another release of the same grant. If their shared request was
// sent, the call must not report NotSent. This is a policy check because the contract does not require clients to merge
// releases.
func checkJoined(v View) {
	call := v.Call
	if !call.Repeated || v.Shutdown.Called { // A closed core may reject the call instead.
		return
	}
	v.Exercise(rule.OneRelease)
	if v.Event.Outcome == trace.NotSent && call.Sent {
		v.Fail(rule.OneRelease, facts.RefOfKind(trace.FrameSent),
			"the call shares its request with another release, and the transport accepted at least one byte of it")
	}
}

// checkOneRequest reports a second request for a grant whose release is in flight.
func checkOneRequest(v View) {
	e := v.Event
	if e.Frame != wire.OpRelease || e.LeaderCheck || !mustRead(v, v.Conn) {
		return
	}
	if first := v.FindRequest(e.Conn, facts.ReleaseOf(e)); first != nil {
		v.Fail(rule.OneRelease, first.Frame, "a release of this grant is already in flight")
	}
}

// checkAttempts verifies the attempt count that the core reports for a release. It skips calls that may share a request
// with an earlier release, because the count could include the earlier release's attempts.
func checkAttempts(v View) {
	e, call := v.Event, v.Call
	if !call.Release || call.Shared {
		return
	}
	v.Exercise(rule.ResentN)
	if call.Attempts > 1 {
		v.Exercise(rule.ReleaseAgain)
	}
	attempts, sent := call.Attempts, facts.RefOfKind(trace.FrameSent)
	if call.Stage == facts.Writing {
		attempts-- // The call was cancelled before the core could know whether this attempt is sent.
	}
	switch resent := e.Cause == trace.CauseResent; {
	case int(e.Attempts) != min(attempts, math.MaxUint8):
		v.Fail(rule.ResentN, sent, "the core's count of attempts is %d, but the trace shows %d",
			e.Attempts, attempts)
	case e.Outcome == trace.NotFound && resent != (call.Attempts > 1):
		v.Fail(rule.ResentN, sent, "the release was sent %d times, and NotFound must be marked as resent "+
			"if and only if it was sent more than once", call.Attempts)
	}
}
