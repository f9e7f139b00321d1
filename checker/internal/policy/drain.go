package policy

import (
	"fmt"

	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks Close (rule shut-down). It ends the acquires at once, and then drains: for up to CloseGrace, it
// finishes the releases that the core owes, and awaits the replies to acquires, which may be grants to release.

// hasStopped reports whether Close was called, and the time for draining may be over.
func hasStopped(v View) bool {
	s := &v.Shutdown
	return s.Called && (s.Returned || v.MayHavePassed(s.CalledAt, v.CloseGrace))
}

// isEndedByClose reports whether Close is a cause to end call. A release from before Close has to go on while that
// drains.
func isEndedByClose(v View, call *facts.Call) bool {
	return v.Shutdown.Called && (!call.Release || call.Start.Running >= v.Shutdown.CalledAt.Running || hasStopped(v))
}

// closeStall returns how long Close waits for a silent node. It does not call the core's Options.CloseStall, so that a
// mistake there is caught.
func closeStall(v View) trace.Time { return v.CloseGrace / 3 }

// silentSince returns since when Close has been waiting for conn to deliver a reply.
func silentSince(v View, conn *facts.Conn) facts.Moment {
	return facts.Later(v.Shutdown.CalledAt, facts.Later(conn.DialedAt, conn.HeardAt))
}

// mayLeaveSilentNode reports whether Close may give up conn, in order to take a release to another node.
func mayLeaveSilentNode(v View, conn *facts.Conn, l *lane) bool {
	if !v.Shutdown.Called || !v.MayHavePassed(silentSince(v, conn), closeStall(v)) {
		return false
	}
	inFlight := facts.First(v.Requests, func(req *facts.Request) bool { return req.Release && !req.IsLeaderCheck() })
	called := facts.First(v.Calls, func(call *facts.Call) bool { return call.Release })
	return inFlight != nil || called != nil || len(l.orphans) > 0 || v.Event.Kind == trace.ReleaseCalled
}

// requestToDrain returns a request whose reply Close has to wait for, or nil.
func requestToDrain(v View) *facts.Request {
	return facts.First(v.Requests, func(req *facts.Request) bool {
		return !req.IsLeaderCheck() && !v.FindConn(req.Conn).Down
	})
}

// checkDrained forbids the core to stop early, which it does by the current event: while there is time left, and a
// request has no reply or an orphan is not released.
func checkDrained(v View, l *lane) {
	if hasStopped(v) {
		return
	}
	const note = "%s, so a lock may be left to its lease, although Close may take %s"
	if req := requestToDrain(v); req != nil && !v.FindConn(req.Conn).Tainted {
		v.Fail(rule.ShutDown, req.Frame, note, "a request has no reply", trace.Span(v.CloseGrace))
	}
	if o := l.due(v); o != nil {
		what := fmt.Sprintf("the release of token %s of lock %s, which no caller got, has had no reply",
			trace.NumberText(o.ID), trace.KeyText(int16(max(o.Key, trace.None))))
		v.Fail(rule.ShutDown, o.delivery, note, what, trace.Span(v.CloseGrace))
	}
}

// drain requires Close to do all of that, and to end as soon as nothing is owed.
type drain struct {
	done bool // nothing was owed at the end of a step
}

func (k *drain) observe(v View, l *lane) {
	e, call := v.Event, v.Call
	switch {
	case !v.Shutdown.Called || e.Kind != trace.OutcomeReached:
	case e.Op == trace.CloseOp:
		v.Exercise(rule.ShutDown)
		checkDrained(v, l)
	case e.Outcome == trace.Granted && call != nil && !call.Tainted:
		// The caller might not get to release the grant on a closed client.
		v.Fail(rule.ShutDown, v.Shutdown.Call, "the grant came after Close, so the core has to release it itself")
	}
}

// check runs at the end of a step.
func (k *drain) check(v View, l *lane) {
	if !v.Shutdown.Called {
		return
	}
	for i := range v.Calls {
		call := &v.Calls[i]
		// Only the end of its write tells whether an acquire was sent.
		conn := v.FindConn(call.Conn)
		mayBeInWrite := conn != nil && conn.Writing && call.Stage != facts.Awaiting
		if !call.Release && !call.Tainted && !mayBeInWrite {
			v.Omit(rule.ShutDown, v.EventOf(&v.Shutdown.Call), call.Called,
				"Close waits only for releases, so the %s must return now, and does not", v.CallText(call))
		}
	}
	if conn := current(v); conn != nil && conn.SawFatal() && !conn.Tainted {
		v.Omit(rule.ShutDown, v.FatalEvent(conn), facts.MarkOfKind(trace.ConnOpened),
			"the core must close its connection during Close too, and does not")
	}
	k.done = len(v.Calls) == 0 && len(l.orphans) == 0 && requestToDrain(v) == nil
}

// checkTimers requires Close to leave a silent node for the sake of a release, and to end in time.
func (k *drain) checkTimers(v View) {
	s := &v.Shutdown
	if !s.Called || s.Returned {
		return
	}
	conn := current(v)
	if k.done || v.HasPassed(s.CalledAt, v.CloseGrace) {
		k.checkEnded(v, conn)
		return
	}

	stalled := facts.First(v.Requests, func(req *facts.Request) bool {
		return req.Release && !req.IsLeaderCheck() && conn != nil && req.Conn == conn.ID &&
			v.HasPassed(facts.Later(silentSince(v, conn), req.WrittenAt), closeStall(v))
	})
	if stalled != nil && !conn.Tainted && !hasStopped(v) {
		failKept(v, rule.ShutDown, &stalled.Frame, "the reply, during Close,", closeStall(v))
	}
}

// checkEnded reports what is left when the time for Close is over. Close itself waits until the transport has ended
// every connection. conn is the current connection, or nil.
func (k *drain) checkEnded(v View, conn *facts.Conn) {
	fail := func(left facts.Mark, what string) {
		over := "the " + trace.Span(v.CloseGrace) + " that Close may take are over"
		if k.done {
			over = "Close has no release to wait for"
		}
		v.Omit(rule.ShutDown, v.EventOf(&v.Shutdown.Call), left, "%s, but %s", over, what)
	}

	open := facts.First(v.Calls, func(call *facts.Call) bool { return !call.Tainted && !awaitsWriteEnd(v, call) })
	switch {
	case conn != nil && !conn.Tainted:
		fail(conn.Dial, facts.ConnText(conn.ID)+" is not closed")
	case open != nil:
		fail(open.Called, "the "+v.CallText(open)+" does not return")
	case len(v.Conns) == 0:
		fail(v.Shutdown.Call, "Close does not return")
	}
}

func (k *drain) encode(e *facts.Encoder) { e.Flags(k.done) }
