package policy

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// failover verifies that Close leaves a silent node if a release is waiting, and not too soon (rule shut-down). The
// timeout is a third of CloseGrace, or twice what the latest successful dial took if that is longer.
type failover struct {
	waitsSince facts.Moment // when a release was last called during Close while no other was waiting
	dial       timeRange    // bounds what the latest successful dial took on the core's clock
}

// A timeRange bounds a duration that the trace does not show exactly.
type timeRange struct{ least, most trace.Time }

func (k *failover) observe(v View, rs *releases) {
	switch e, conn := v.Event, v.Conn; {
	case e.Kind == trace.ReleaseCalled && v.Shutdown.Called && !mayAwaitRelease(v, rs):
		k.waitsSince = v.Now()
	case e.Kind == trace.ConnOpened && conn != nil && !conn.Down:
		took := timeRange{v.Running - conn.DialedAt.Running, v.Highest - conn.DialedAt.Reading}
		if v.IsTimerDue() { // The core may give up the dial before it learns of the success.
			took = timeRange{min(took.least, k.dial.least), max(took.most, k.dial.most)}
		}
		k.dial = took
	}
}

// timeout bounds how long Close waits for a silent node.
func (k *failover) timeout(o *demux.Options) timeRange {
	return timeRange{max(closeStall(o), 2*k.dial.least), max(closeStall(o), 2*k.dial.most)}
}

// timeoutText names one of the bounds that failover.timeout returns.
func timeoutText(v View, timeout trace.Time) string {
	if timeout == closeStall(v.Options) {
		return check.Limit("a third of CloseGrace", timeout)
	}
	return check.Limit("twice the latest successful dial", timeout)
}

// silentSince returns when Close began waiting for the next reply on conn.
func silentSince(v View, conn *facts.Conn) facts.Moment {
	return facts.Later(v.Shutdown.CalledAt, facts.Later(conn.AdvancedAt, conn.HeardAt))
}

// mayLeave reports whether Close may abandon conn to send a release to another node.
func (k *failover) mayLeave(v View, conn *facts.Conn, rs *releases) bool {
	return v.Shutdown.Called && mayAwaitRelease(v, rs) &&
		v.MayHavePassed(facts.Later(silentSince(v, conn), k.waitsSince), k.timeout(v.Options).least)
}

// mayAwaitRelease reports whether a caller's or an orphan's release may be waiting for its reply.
func mayAwaitRelease(v View, rs *releases) bool {
	inFlight := facts.Any(v.Requests, func(req *facts.Request) bool { return req.Release && !req.IsLeaderCheck() })
	return inFlight || len(rs.entries) > 0 || v.FirstCall(func(call *facts.Call) bool { return call.Release }) != nil
}

// check requires Close to abandon conn if its node is silent while a release is waiting.
func (k *failover) check(v View, conn *facts.Conn) {
	timeout := k.timeout(v.Options).most
	checkRelease := func(release *facts.EventRef, waitsSince facts.Moment) {
		if since := facts.Later(silentSince(v, conn), waitsSince); v.HasPassed(since, timeout) {
			failKept(v, rule.ShutDown, release, "during Close, the node was silent "+v.Lasted(since),
				timeoutText(v, timeout))
		}
	}
	for i := range v.Requests {
		if req := &v.Requests[i]; req.Release && !req.IsLeaderCheck() && req.Conn == conn.ID {
			checkRelease(&req.Frame, req.WrittenAt)
		}
	}
	if call := firstQueued(v, anyCall); call != nil {
		checkRelease(&call.Called, call.Start)
	}
}

func (k *failover) encode(e *facts.Encoder, o *demux.Options) {
	timeout := k.timeout(o)
	e.Uint(uint64(timeout.least), uint64(timeout.most))
	e.Timer(k.waitsSince, timeout.least)
	for i := range e.Conns {
		if conn := &e.Conns[i]; e.Shutdown.Called && !conn.Admitted && !conn.Down {
			e.Moment(facts.Later(conn.AdvancedAt, e.Shutdown.CalledAt))
		}
	}
}
