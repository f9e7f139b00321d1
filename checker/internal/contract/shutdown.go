package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks Close (closes). It may wait for work in progress, but once it has returned, nothing is left.

// isAfterClose reports whether the client has surely seen Close before call.
func isAfterClose(v *check.View, call *facts.Call) bool {
	return v.Shutdown.Called && v.Precedes(v.Shutdown.CalledAt, call.Start)
}

// isShutDown reports whether Close has returned, and the client has had the time to finish what it has set off.
func isShutDown(v *check.View) bool {
	return v.Shutdown.Returned && v.HasReacted(v.Shutdown.ReturnedAt)
}

// checkShutDown requires an acquire that is called after Close to be refused at once. After Close has returned, it
// reports any call that is open and any connection that is up.
func checkShutDown(v *check.View) {
	if !v.Shutdown.Called {
		return
	}
	for i := range v.Calls {
		switch call := &v.Calls[i]; {
		case call.Tainted || !v.HasReacted(call.ChangedAt):
		case !call.Release && isAfterClose(v, call):
			omitReaction(v, rule.Closes, v.EventOf(&call.Called), v.Shutdown.Call,
				"the client is closed, so it has to refuse the call at once, and does not")
		case isShutDown(v) && !mayWaitForTransport(v, call):
			failShutDown(v, call.Called, "the "+v.CallText(call)+" does not return")
		}
	}
	for i := range v.Conns {
		if conn := &v.Conns[i]; isShutDown(v) && !conn.Down && !conn.Tainted {
			failShutDown(v, conn.Dial, facts.ConnText(conn.ID)+" is not closed")
		}
	}
}

// checkNoDialAfterClose forbids a dial once Close has returned.
func checkNoDialAfterClose(v *check.View) {
	if isShutDown(v) {
		failShutDown(v, facts.MarkOf(v.Event), "the client dials")
	}
}

// failShutDown reports that a call or a connection outlasts Close. what describes it, and left is the event that began
// it.
func failShutDown(v *check.View, left facts.Mark, what string) {
	v.Omit(rule.Closes, v.EventOf(&v.Shutdown.Call), left, "Close has returned, but %s", what)
}

// checkCloseEnds requires Close to return within twice the client's longest timeout, apart from the time that the
// transport takes to end the connections.
func checkCloseEnds(v *check.View) {
	s := &v.Shutdown
	if !s.Called || s.Returned {
		return
	}
	limit := 2 * v.Traits.LongestTimeout
	ending := facts.First(v.Conns, func(conn *facts.Conn) bool { return conn.Down }) != nil
	if !ending && v.HasPassed(facts.Later(s.CalledAt, v.EndedAt), limit) {
		v.Omit(rule.Closes, v.EventOf(&s.Call), s.Call,
			"Close does not return within %s, twice the client's longest timeout", trace.Span(limit))
	}
}
