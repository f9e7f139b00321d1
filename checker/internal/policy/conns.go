package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the limits of a connection: for its dial and its writes (rule deadline), for a reply (rule overdue),
// and for a silence (rule heartbeat). The first leader check is a part of the dial.

// checkConnLimits reports what the core should have given up or tested by now.
func checkConnLimits(v View) {
	conn := current(v)
	if conn == nil || conn.Tainted {
		return
	}
	switch {
	case !conn.Admitted:
		if v.HasPassed(conn.DialedAt, v.DialTimeoutMax) {
			failKept(v, rule.Deadline, &conn.Dial, "the dial with its handshake and its leader check", v.DialTimeoutMax)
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

// checkWriteEndsWithCall requires the core to close conn at the deadline of a call whose request it is still writing.
func checkWriteEndsWithCall(v View, conn *facts.Conn) {
	late := facts.First(v.Calls, func(call *facts.Call) bool {
		return call.Stage == facts.Writing && call.Conn == conn.ID && v.HasPassed(call.Deadline, 0)
	})
	if late != nil {
		v.Omit(rule.Deadline, v.EventOf(&late.Called), conn.Write,
			"its caller's deadline passes during its write, and the core does not close the connection")
	}
}

// checkReplyLimits requires the core to close conn once a reply is missing.
func checkReplyLimits(v View, conn *facts.Conn) {
	limit := v.ReplyStallMax
	if v.HasPassed(conn.HeardAt, v.ReplyStall) {
		limit = v.ReplyStall
	}
	missing := facts.First(v.Requests, func(req *facts.Request) bool {
		return v.HasPassed(req.WrittenAt, req.Wait+graceAfter(v, req.Wait)+limit) && req.Conn == conn.ID
	})
	if missing != nil && !conn.Tainted && !hasStopped(v) {
		failKept(v, rule.Overdue, &missing.Frame, "the reply, after the wait and its grace period,", limit)
	}
}

// checkHeartbeat requires a leader check on conn if an acquire has waited on it in silence for the time of a heartbeat.
// A release has no wait, so it is overdue before that.
func checkHeartbeat(v View, conn *facts.Conn) {
	silence := v.Heartbeat + v.Grace
	if !v.HasPassed(conn.HeardAt, silence) || !isIdle(v, conn) {
		return
	}
	oldest := facts.First(v.Requests, func(req *facts.Request) bool { return req.Conn == conn.ID && !req.Release })
	if oldest != nil && v.HasPassed(oldest.WrittenAt, silence) {
		v.Omit(rule.Heartbeat, v.EventOf(&oldest.Frame), facts.MarkOfKind(trace.ReplyRead),
			"its connection has delivered no reply for %s, but the core does not test it", trace.Span(silence))
	}
}

// failKept reports that the core keeps a connection although a limit has passed. start is the event that began the
// dial, write or request, and what names it in the message.
func failKept(v View, i rule.Invariant, start *facts.Mark, what string, limit trace.Time) {
	v.Omit(i, v.EventOf(start), facts.MarkOfKind(trace.DialStarted),
		"%s takes longer than %s, and the core does not close the connection", what, trace.Span(limit))
}

// mayHaveStalled reports whether the limit for the dial, a write or a reply may have passed on conn.
func mayHaveStalled(v View, conn *facts.Conn) bool {
	if conn.Writing && v.MayHavePassed(conn.WriteAt, v.WriteStall) {
		return true
	}
	if !conn.Admitted {
		return v.MayHavePassed(conn.DialedAt, v.DialTimeout)
	}
	return mayMissReply(v, conn)
}

// mayMissReply reports whether the limit for a reply may have passed on conn.
func mayMissReply(v View, conn *facts.Conn) bool {
	return facts.First(v.Requests, func(req *facts.Request) bool {
		return req.Conn == conn.ID && v.MayHavePassed(req.WrittenAt, req.Wait+v.Grace+v.ReplyStall)
	}) != nil
}

// noteLimitKept notes which limit of a connection the core keeps by the current event, which is a close or a frame that
// it writes. checkConnLimits cannot tell, because it sees only the limits that the core has let pass.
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
