package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file says when the core writes the request of a call: at once if it can (rule order), but not before the node
// has answered a leader check (rule handshake).

// isIdle reports whether the core has no reason to hold back a request from conn, which may be nil. Whenever it doubts
// that the node leads, it has a leader check in flight.
func isIdle(v View, conn *facts.Conn) bool {
	return mustRead(v, conn) && conn.Challenged && !conn.Writing && !conn.Torn && !v.IsChecking(conn)
}

// checkRequestsWritten reports a call that still needs a request at the end of a step, although the connection is idle.
func checkRequestsWritten(v View) {
	conn := current(v)
	if conn == nil || conn.Writing {
		return
	}
	call := facts.First(v.Calls, func(call *facts.Call) bool {
		return call.NeedsRequest() && !call.Tainted && !awaitsWriteEnd(v, call)
	})
	if call != nil && isIdle(v, conn) {
		note := "the connection is idle, but the core writes neither the request nor a leader check"
		if call.Conn != 0 {
			note += "; the request was written before, without a result, on " + facts.ConnText(call.Conn)
		}
		v.Omit(rule.Order, v.EventOf(&call.Called), facts.MarkOfKind(trace.ReplyRead), "%s", v.WhyUnwritten(note))
	}
}

// checkAdmitted forbids writing a request before the first leader check of its connection has been answered.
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
