package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file has the limits of a call (rule deadline), and the wait that it asks for (rule seconds).

// checkCallLimits reports each call that has outlasted a limit of the core.
func checkCallLimits(v View) {
	for i := range v.Calls {
		call := &v.Calls[i]
		if what, limit := passedLimit(v, call); what != "" && !call.Tainted && !awaitsWriteEnd(v, call) {
			v.Omit(rule.Deadline, v.EventOf(&call.Called), call.Called,
				"the call does not return by %s, which is %s after it began", what, trace.Span(max(0, limit)))
		}
	}
}

// passedLimit names a limit that call has outlasted, and returns it as a time from the start of the call. The name is
// empty if there is none.
func passedLimit(v View, call *facts.Call) (what string, limit trace.Time) {
	if !v.HasPassed(call.Start, min(v.Grace, v.ConnectTimeout)) {
		return "", 0 // This is the usual case, and no limit is shorter.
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
		// The time for finding a connection counts toward the wait, so the server gets only the rest. That is rounded
		// up to whole seconds, and is at least one.
		what, limit = "its limit for the whole wait, which counts from the call", search+trace.Second+grace
		if call.Stage == facts.Writing {
			limit += v.ReplyStallMax
		}
	}
	// Two timers may run in sequence, and each may be off.
	if !v.HasPassed(call.Start, limit+facts.Resolution) {
		return "", 0
	}
	return what, limit
}

// searchLimit returns for how long call looks for a connection, if its wait is the given one.
func searchLimit(v View, call *facts.Call, wait trace.Time) trace.Time {
	if call.Release {
		return v.ConnectTimeout
	}
	return max(wait, v.ConnectTimeout)
}

// awaitsWriteEnd reports whether the request of call may be in a write that is still pending on a closed connection.
// Only the end of that write tells the core whether the request was sent.
func awaitsWriteEnd(v View, call *facts.Call) bool {
	return facts.First(v.Conns, func(conn *facts.Conn) bool {
		return conn.Down && conn.Writing && (conn.ID == call.Conn || v.IsShared(call))
	}) != nil
}

// mayHaveTimedOut reports whether a timer that ends call may have fired.
func mayHaveTimedOut(v View, call *facts.Call) bool {
	if v.MayHavePassed(call.Deadline, 0) || v.MayHavePassed(call.ReplyDue, v.Grace) {
		return true
	}
	// A release that has joined another has the limit of that one, which the trace does not show. A limit ends a call
	// when its timer fires, or else with the write that was pending then.
	if v.IsShared(call) && (v.IsTimerDue() || v.WroteAt.Step == v.Step) {
		return true
	}
	searches := call.Stage == facts.Queued || call.Release // The limit of a release covers all its tries.
	return searches && v.MayHavePassed(call.Start, searchLimit(v, call, call.Wait))
}

// checkWait requires an acquire frame to have the rest of its caller's wait, rounded up. If the reply to that could
// come after the caller's deadline, it has the most whole seconds that end one grace period before. It is never 0.
func checkWait(v View) {
	e, call := v.Event, v.Call
	if e.Frame != wire.OpAcquire || call == nil || call.Tainted {
		return
	}
	// While its clock is behind, the core takes the highest reading that it has seen for the present. That need not be
	// the highest in the trace.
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

// waitFor returns the wait in a frame for call, if so much of its wait is left, and the times are off by margin.
func waitFor(v View, call *facts.Call, left, margin trace.Time) trace.Time {
	const secondWithDrift = trace.Second + trace.Second/1000
	fitting := (call.Deadline.Reading + margin - v.Highest - v.Grace) / secondWithDrift
	return min(facts.CeilSeconds(left+margin), max(1, min(fitting, wire03.MaxSeconds))*trace.Second)
}
