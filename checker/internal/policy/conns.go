package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks that the core times out slow dials and writes (rule deadline) and missing replies (rule overdue),
// and that it probes a silent connection (rule heartbeat). A dial is not considered complete until the node answers the
// first leader check.

// checkConnLimits reports a connection that the core should have closed or probed by now.
func checkConnLimits(v View) {
	conn := current(v)
	if conn == nil || conn.Tainted {
		return
	}
	switch {
	case !conn.Admitted:
		if v.HasPassed(conn.DialedAt, v.DialTimeoutMax) {
			failKept(v, rule.Deadline, &conn.Dial, "the dial, handshake and leader check", v.DialTimeoutMax)
		}
		return
	case conn.Writing && v.HasPassed(conn.WriteAt, v.WriteStall):
		failKept(v, rule.Deadline, &conn.Write, "the write", v.WriteStall)
	case conn.Writing:
		checkWriteEndsWithCall(v, conn)
	}
	checkReplyLimits(v, conn)
	checkHeartbeat(v, conn)
}

// checkWriteEndsWithCall verifies that the core closes conn if a caller's deadline expires in the middle of writing the
// request.
func checkWriteEndsWithCall(v View, conn *facts.Conn) {
	late := facts.First(v.Calls, func(call *facts.Call) bool {
		return call.Stage == facts.Writing && call.Conn == conn.ID && v.HasPassed(call.Deadline, 0)
	})
	if late != nil {
		v.Omit(rule.Deadline, v.EventOf(&late.Called), conn.Write,
			"the caller's deadline passed during the write, but the core did not close the connection")
	}
}

// checkReplyLimits requires the core to close conn once a reply has been overdue for too long.
func checkReplyLimits(v View, conn *facts.Conn) {
	limit := v.ReplyStallMax
	if v.HasPassed(conn.HeardAt, v.ReplyStall) {
		limit = v.ReplyStall
	}
	missing := facts.First(v.Requests, func(req *facts.Request) bool {
		return v.HasPassed(req.WrittenAt, req.Wait+graceAfter(v, req.Wait)+limit) && req.Conn == conn.ID
	})
	if missing != nil && !conn.Tainted && !hasStopped(v) {
		failKept(v, rule.Overdue, &missing.Frame, "after the wait and grace period, the reply", limit)
	}
}

// checkHeartbeat requires the core to send a leader check if conn stays silent for a heartbeat interval while an
// acquire is waiting. Pending releases need no heartbeat, because their replies become overdue before the interval
// ends.
func checkHeartbeat(v View, conn *facts.Conn) {
	silence := v.Heartbeat + v.Grace
	if !v.HasPassed(conn.HeardAt, silence) || !isIdle(v, conn) {
		return
	}
	oldest := facts.First(v.Requests, func(req *facts.Request) bool { return req.Conn == conn.ID && !req.Release })
	if oldest != nil && v.HasPassed(oldest.WrittenAt, silence) {
		v.Omit(rule.Heartbeat, v.EventOf(&oldest.Frame), facts.RefOfKind(trace.ReplyRead),
			"its connection delivered no reply for %s, but the core sent no leader check", trace.Span(silence))
	}
}

// failKept reports that the core kept a connection open after a dial, write or request timed out. start is the event
// that began the operation.
func failKept(v View, i rule.Invariant, start *facts.EventRef, what string, limit trace.Time) {
	v.Omit(i, v.EventOf(start), facts.RefOfKind(trace.DialStarted),
		"%s took longer than %s, but the core did not close the connection", what, trace.Span(limit))
}

// mayHaveStalled reports whether a dial, write or reply on conn may have timed out.
func mayHaveStalled(v View, conn *facts.Conn) bool {
	if conn.Writing && v.MayHavePassed(conn.WriteAt, v.WriteStall) {
		return true
	}
	if !conn.Admitted {
		return v.MayHavePassed(conn.DialedAt, v.DialTimeout)
	}
	return mayMissReply(v, conn)
}

// mayMissReply reports whether a reply may be late enough for the core to close conn.
func mayMissReply(v View, conn *facts.Conn) bool {
	return facts.First(v.Requests, func(req *facts.Request) bool {
		return req.Conn == conn.ID && v.MayHavePassed(req.WrittenAt, req.Wait+v.Grace+v.ReplyStall)
	}) != nil
}

// noteLimitKept records rule coverage when the core correctly handles an overdue reply or a silent connection. We
// cannot do this in checkConnLimits, which sees only violations.
func noteLimitKept(v View) {
	conn := v.Conn
	switch {
	case conn == nil || !conn.Admitted:
	case v.Event.Kind == trace.ConnClosed && mayMissReply(v, conn):
		v.Exercise(rule.Overdue)
	case v.Event.LeaderCheck && v.MayHavePassed(conn.HeardAt, v.Heartbeat):
		v.Exercise(rule.Heartbeat)
	}
}
