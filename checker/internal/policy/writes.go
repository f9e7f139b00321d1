package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks when the core writes requests. The core must wait for the node to answer a leader check, and then
// write each request as soon as possible. See rule handshake and rule order in POLICY.md.

// isIdle reports whether the core can write a request to conn now. It returns false if conn is nil. It also returns
// false while a leader check is in flight, because the core holds requests back until it knows that the node is the
// leader.
func isIdle(v View, conn *facts.Conn) bool {
	return mustRead(v, conn) && conn.Challenged && !conn.Writing && !conn.Torn && !v.IsChecking(conn)
}

// checkRequestsWritten reports a call whose request is still unwritten at the end of a step even though the connection
// is idle.
func checkRequestsWritten(v View) {
	conn := current(v)
	if conn == nil || conn.Writing {
		return
	}
	call := facts.First(v.Calls, func(call *facts.Call) bool {
		return call.NeedsRequest() && !call.Tainted && !awaitsWriteEnd(v, call)
	})
	if call != nil && isIdle(v, conn) {
		note := "the connection is idle, but the core wrote neither the request nor a leader check"
		if call.Conn != 0 {
			note += "; the request was written before, without a result, on " + facts.ConnText(call.Conn)
		}
		v.Omit(rule.Order, v.EventOf(&call.Called), facts.RefOfKind(trace.ReplyRead), "%s", v.WhyUnwritten(note))
	}
}

// checkAdmitted reports a request written before the connection's first leader check was answered.
func checkAdmitted(v View) {
	e := v.Event
	isRequest := e.Frame == wire.OpAcquire || e.Frame == wire.OpRelease && !e.LeaderCheck
	if !isRequest || v.Conn == nil {
		return
	}
	v.Exercise(rule.Order)
	v.Exercise(rule.Handshake)
	if !v.Conn.Admitted && !v.Conn.Tainted {
		v.Fail(rule.Handshake, v.Conn.Dial, "the node has not answered a leader check")
	}
}
