package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file requires a client to keep dialing and to get past broken nodes (progress), and to get a free lock once the
// faults have stopped (recovers). Between two bursts of faults the leader is reachable, although other nodes may be
// broken for good.

// mustProgress reports whether the leader is reachable, and the client is not being closed.
func mustProgress(v *check.View) bool { return v.Health.Since != facts.Never && !v.Shutdown.Called }

// isAstray reports whether conn goes to a node that does not lead.
func isAstray(v *check.View, conn *facts.Conn) bool {
	return conn.Node != v.Server.Leader() && conn.Node != trace.None
}

// checkLeavesFrozenNode reports a call that waits for too long at a node that does not lead. It does not judge a broken
// node that passes the leader check, because no client can tell that from a leader at which the lock is held.
func checkLeavesFrozenNode(v *check.View) {
	limit := v.Traits.FrozenLimit()
	if !mustProgress(v) || !v.HasPassed(v.Health.Since, limit) {
		return
	}
	for i := range v.Requests {
		req := &v.Requests[i]
		if req.Abandoned || !v.HasPassed(req.WrittenAt, limit) {
			continue
		}
		conn := v.FindConn(req.Conn)
		if !conn.Down && !conn.Tainted && isAstray(v, conn) && v.Health.Posing&(1<<conn.Node) == 0 {
			v.Omit(rule.Progress, v.EventOf(&req.Frame), facts.MarkOfKind(trace.LeaderChanged),
				"the leader is reachable, but the call waits at node %d for %s, three times the client's "+
					"longest timeout. That node would not pass a leader check", conn.Node, trace.Span(limit))
		}
	}
}

// search bounds how often a client tries other nodes than the leader. A try is a connection to such a node. Those that
// overlap count as one, so that a pool gets as many tries as a single connection. A client may keep away from the
// leader for a back-off, however often it tries other nodes meanwhile, so the search must have lasted for long, too.
type search struct {
	tries    int
	since    facts.Moment // the end of the first try
	latest   facts.Moment // the end of the latest
	leftFrom trace.ConnID // the latest connection on which a caller has given up, which is no try
}

func (k *search) observe(v *check.View) {
	switch e, conn := v.Event, v.Conn; e.Kind {
	case trace.FrameWritten:
		if k.tries > 0 && v.Call != nil && conn != nil && conn.Node == v.Server.Leader() {
			v.Count(rule.Progress)
			*k = search{}
		}
	case trace.CancelCalled:
		if v.Call != nil {
			k.leftFrom = v.Call.Conn
		}
	case trace.OutcomeReached:
		if v.Call != nil && v.MayHavePassed(v.Call.Deadline, 0) {
			k.leftFrom = v.Call.Conn
		}
	case trace.ConnClosed, trace.ConnEnded:
		if v.GoesDown(e) {
			k.checkTry(v, conn)
		}
	}
}

// checkTry adds conn, which goes down, to the search.
func (k *search) checkTry(v *check.View, conn *facts.Conn) {
	if !mustProgress(v) || conn.Node == v.Server.Leader() || k.since.Running < v.Health.Since.Running {
		*k = search{leftFrom: k.leftFrom}
	}
	if !mustProgress(v) || !k.isTry(v, conn) {
		return
	}
	if conn.DialedAt.Step < k.latest.Step { // It overlaps with the latest try.
		return
	}
	if k.tries == 0 {
		k.since = v.Now()
	}
	k.tries++
	k.latest = v.Now()

	// Each address may give a wrong hint, and a client may try a node a few times before it moves on.
	if k.tries > 8*len(v.Addrs)+16 && v.HasPassed(k.since, 2*v.Traits.LongestTimeout) {
		v.Fail(rule.Progress, conn.Dial,
			"the leader is reachable, but the last %d tries all went to other nodes", k.tries)
		*k = search{}
	}
}

func (k *search) isTry(v *check.View, conn *facts.Conn) bool {
	leaving := func(call *facts.Call) bool { return call.Conn == conn.ID && v.MayHavePassed(call.Deadline, 0) }
	callerLeft := conn.ID == k.leftFrom || facts.First(v.Calls, leaving) != nil
	if !isAstray(v, conn) || callerLeft {
		return false
	}
	// A client that is connected to the leader may go on dialing other nodes, as long as it sends no call there.
	toLeader := func(other *facts.Conn) bool { return !other.Down && other.Node == v.Server.Leader() }
	return conn.Used || facts.First(v.Conns, toLeader) == nil
}

// standstill reports a client that has stopped trying: it refuses an acquire, or lets it wait in vain, although all its
// back-offs have run out, and does not dial for it either.
//
// A back-off may fail calls for up to the longest timeout, and those may open a circuit breaker for as long again. The
// calls that the client fails after that are no excuse to go on failing them.
type standstill struct {
	since facts.Moment // the latest attempt of the client, or the latest reason for a back-off
	call  facts.Mark   // the first acquire that was called twice the longest timeout after that, if there is one
	op    trace.OpID   // that acquire until it returns, and 0 afterwards
	ended facts.Moment // when it has returned
}

func (k *standstill) observe(v *check.View) {
	switch e := v.Event; {
	case k.since.Step == 0 || endsStandstill(v):
		*k = standstill{since: v.Now()}
	case e.Kind == trace.AcquireCalled && k.call.Kind == trace.Nothing:
		busy := func(conn *facts.Conn) bool { return conn.Down || conn.Writing || !conn.Greeted }
		idle := len(v.Requests) == 0 && len(v.Calls) < v.Traits.Capacity && facts.First(v.Conns, busy) == nil
		if idle && v.HasPassed(k.since, 2*v.Traits.LongestTimeout) {
			k.call, k.op = facts.MarkOf(e), e.Op
		}
	case e.Kind == trace.OutcomeReached && e.Op == k.op:
		k.op, k.ended = 0, v.Now()
	}
}

// endsStandstill reports whether the current event shows that the client is trying, or may make it back off anew.
func endsStandstill(v *check.View) bool {
	switch e := v.Event; e.Kind {
	case trace.DialStarted, trace.ConnClosed, trace.ConnEnded:
		return true
	case trace.FrameWritten:
		return !e.LeaderCheck
	case trace.ReplyRead: // A heartbeat gets no call through, and may go on in a client that is stuck.
		return e.Frame != wire.OpKeepAlive && (v.Request == nil || !v.Request.IsLeaderCheck())
	case trace.OutcomeReached:
		return v.Call != nil && v.MayHavePassed(v.Call.Deadline, 0)
	}
	return isDisturbance(v)
}

// check reports the acquire once the client has had the time to dial for it in the background.
func (k *standstill) check(v *check.View) {
	limit := v.Traits.LongestTimeout
	if k.call.Kind == trace.Nothing || k.op != 0 || !v.HasPassed(k.ended, limit) {
		return
	}
	if !v.Shutdown.Called && len(v.Requests) == 0 {
		v.Omit(rule.Progress, v.EventOf(&k.call), facts.MarkOfKind(trace.DialStarted),
			"the call fails unsent, and the client neither dials nor writes a request for more than %s, three times "+
				"its longest timeout", trace.Span(3*limit))
	}
	*k = standstill{since: v.Now()}
}

// checkRecovers requires a call to be granted if it was the client's last chance. After the faults, the workload tries
// several times to get a free lock, and counts those tries down to 1.
func checkRecovers(v *check.View) {
	switch call := v.Call; {
	case call.Recovery == 0 || call.Tainted || v.Shutdown.Called:
	case v.Event.Outcome == trace.Granted:
		v.Count(rule.Recovers)
	case call.Recovery == 1:
		v.Fail(rule.Recovers, facts.MarkOfKind(trace.FaultsEnded),
			"the faults have stopped, yet every acquire of this free lock has failed, and this was the last")
	}
}
