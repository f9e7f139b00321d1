package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file checks each call's time limits (rule deadline) and the wait sent to the server (rule seconds).

// checkCallLimits reports calls that have exceeded one of the core's time limits.
func checkCallLimits(v View) {
	for i := range v.Calls {
		call := &v.Calls[i]
		if what, limit := passedLimit(v, call); what != "" && !call.Tainted && !awaitsWriteEnd(v, call) {
			v.Omit(rule.Deadline, v.EventOf(&call.Called), call.Called,
				"the call did not return within %s (%s from the start of the call)", what, trace.Span(max(0, limit)))
		}
	}
}

// passedLimit returns the name and duration of a time limit that call has exceeded, or "", 0 if there is none. The
// duration is measured from the start of the call.
func passedLimit(v View, call *facts.Call) (what string, limit trace.Time) {
	if !v.HasPassed(call.Start, min(v.Grace, v.ConnectTimeout)) {
		return "", 0 // Fast path: not even the shortest limit has passed.
	}
	search := searchLimit(v, call, facts.CeilSeconds(call.Wait))
	grace := graceAfter(v, call.WireWait)
	switch {
	case call.Stage == facts.Answered:
		return "", 0
	case call.Stage == facts.Queued:
		what, limit = "its limit for finding a connection", search
	case call.Release:
		what, limit = "its limit for finding a connection and getting the reply", search+grace+v.ReplyStallMax
	case call.Stage == facts.Awaiting && v.HasPassed(call.ReplyDue, grace):
		return "its limit for the reply", call.ReplyDue.Reading + grace - call.Start.Reading
	default:
		// Allow an extra second, because the core rounds the remaining wait up to whole seconds and never sends 0.
		what, limit = "its limit for the whole wait", search+trace.Second+grace
		if call.Stage == facts.Writing {
			limit += v.ReplyStallMax
		}
	}
	// Two timers may run in sequence, so allow for a second rounding error.
	if !v.HasPassed(call.Start, limit+facts.Resolution) {
		return "", 0
	}
	return what, limit
}

// searchLimit returns how long call may spend finding a connection, given its wait.
func searchLimit(v View, call *facts.Call, wait trace.Time) trace.Time {
	if call.Release {
		return v.ConnectTimeout
	}
	return max(wait, v.ConnectTimeout)
}

// awaitsWriteEnd reports whether call's request may be part of a pending write on a closed connection. The core cannot
// know whether the request was sent until that write returns.
func awaitsWriteEnd(v View, call *facts.Call) bool {
	return facts.First(v.Conns, func(conn *facts.Conn) bool {
		return conn.Down && conn.Writing && (conn.ID == call.Conn || v.IsShared(call))
	}) != nil
}

// mayHaveTimedOut reports whether any of call's timeouts may have expired.
func mayHaveTimedOut(v View, call *facts.Call) bool {
	if v.MayHavePassed(call.Deadline, 0) || v.MayHavePassed(call.ReplyDue, v.Grace) {
		return true
	}
	// When two releases are merged, the later one inherits the time limit of the earlier one. The trace does not show
	// that limit, so accept a timeout at any point where the core could report one: when a timer fires or a write
	// completes.
	if v.IsShared(call) && (v.IsTimerDue() || v.WroteAt.Step == v.Step) {
		return true
	}
	searches := call.Stage == facts.Queued || call.Release // A release's limit covers all its attempts.
	return searches && v.MayHavePassed(call.Start, searchLimit(v, call, call.Wait))
}

// checkWait verifies the wait time in an acquire frame. Normally this is the caller's remaining wait, rounded up to
// whole seconds. If the caller has a deadline, the wait is capped so that it ends at least one grace period before the
// deadline, leaving time for the reply to arrive. In either case, the wait is at least one second.
func checkWait(v View) {
	e, call := v.Event, v.Call
	if e.Frame != wire.OpAcquire || call == nil || call.Tainted {
		return
	}
	// After the clock jumps backward, the core keeps using the latest time it saw until the clock catches up. The trace
	// does not show exactly what time that was, so the expected wait cannot be computed.
	if v.Reading < v.Highest {
		return
	}
	v.Exercise(rule.Seconds)
	least := waitFor(v, call, call.Wait-(v.Highest-call.Start.Reading), -facts.Resolution)
	most := waitFor(v, call, facts.CeilSeconds(call.Wait)-(v.Running-call.Start.Running), facts.Resolution)
	if wait := facts.Millis(e.Wait); wait < least || wait > min(most, facts.CeilSeconds(call.Wait)) {
		var others rule.Set
		if wait > most {
			others = rule.Deadline.Set() // An acquire asks only for its remaining wait.
		}
		v.FailAll(rule.Seconds, others, call.Called,
			"the caller asked for a wait of %s, %s ago, so the frame must say %s",
			trace.Span(call.Wait), trace.Span(v.Highest-call.Start.Reading), trace.Span(least))
	}
}

// waitFor returns the wait that call's frame should carry, given the remaining wait (left) and a timing error (margin).
func waitFor(v View, call *facts.Call, left, margin trace.Time) trace.Time {
	const secondWithDrift = trace.Second + trace.Second/1000
	fitting := (call.Deadline.Reading + margin - v.Highest - v.Grace) / secondWithDrift
	return min(facts.CeilSeconds(left+margin), max(1, min(fitting, wire03.MaxSeconds))*trace.Second)
}
