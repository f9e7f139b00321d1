package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
)

// A disturbance is anything that some correct client answers by giving up work:
//
//   - a connection fails: its dial, a write, a fatal frame, an error reply, or its end
//   - a caller gives up: by a cancel, a deadline or Close
//   - a call ends without a result, or a reply comes for a caller who has left
//   - something has waited for so long that a timer may fire, or the client has been held up for that long
//   - a release is under way that no caller waits for, whose timers the trace does not show
//
// The contract does not ask what the client gives up then. One may close only that connection, another its whole pool,
// and a third may refuse all calls for a while. So a disturbance concerns every call, until the client is calm again:
// a call that began after the latest disturbance has got its reply. A call is undisturbed if it began while the client
// was calm, and nothing has disturbed since.
//
// Before its request is written, a call may also have to wait for a connection, and some clients fail it instead. So it
// is judged only if the client has been ready, too: see isReady.
//
// None of that excuses a client that ignores a reply. For that, a disturbance has to race with the reply, and has to
// come from outside: a call or a connection that the client gives up by itself would let it renew its own excuse.
type disturbance struct {
	latest  facts.Moment `state:"neutral: its order is encoded"` // the latest disturbance
	warning facts.Moment // the latest disturbance, L or B; after those two, a client may hold back new calls
	outside facts.Moment `state:"unused: slack"` // the latest disturbance that is not the client's own doing

	troubled bool         // the client is not calm
	calmFrom facts.Moment `state:"neutral: its order is encoded"` // when it last became calm

	served    bool         // a call that began after the latest warning has got its reply
	ready     bool         // see isReady
	readyFrom facts.Moment `state:"neutral: its order is encoded"` // when it last became ready

	fresh bool `state:"scratch"` // the current event comes with a disturbance that does not follow from an earlier one
}

// isUndisturbed reports whether the client has had no reason to give up call.
func (d *disturbance) isUndisturbed(v *check.View, call *facts.Call) bool {
	return !d.troubled && !call.Tainted && v.Precedes(d.calmFrom, call.Start)
}

// hasFoundReady reports whether call is undisturbed, and the client has been ready to write it since before it began.
func (d *disturbance) hasFoundReady(v *check.View, call *facts.Call) bool {
	return d.isUndisturbed(v, call) && d.ready && v.Precedes(d.readyFrom, call.Start)
}

// hasUnracedReply reports whether the client has had to read the reply to call, and nothing from outside has come at
// about the same time or since: no cancel, timer, Close or new failure. It does not matter what came earlier.
func (d *disturbance) hasUnracedReply(v *check.View, call *facts.Call) bool {
	if call.Stage != facts.Answered || call.Tainted || call.Cancelled || v.Shutdown.Called {
		return false
	}
	// A client need not read on after a fatal frame or a failed write.
	if conn := v.FindConn(call.Conn); call.AfterFatal || conn == nil || conn.Torn {
		return false
	}
	return v.Precedes(d.outside, call.ChangedAt) && !v.IsTimerDue()
}

// mayBackOff reports whether a part of the client may still be backing off from a disturbance, although another part
// serves calls again: one place of a pool, or a circuit breaker that guards only the acquires.
func (d *disturbance) mayBackOff(v *check.View) bool {
	return !v.HasPassed(d.warning, v.Traits.LongestTimeout)
}

// isQuiet reports whether the client has dealt with all earlier disturbances, so that none races with the current
// event.
func (d *disturbance) isQuiet(v *check.View) bool { return v.HasReacted(d.latest) }

// update looks for the disturbances that the passing of time brings. It runs before the checks of an event.
func (d *disturbance) update(v *check.View) {
	d.fresh = v.BeginsStep && mayTimeOut(v)
	if d.fresh {
		d.disturb(v)
	}
	d.fresh = d.fresh || isDisturbance(v)

	// Closing a connection is the client's own doing, unless a timer has made it do so.
	if d.fresh && (v.Event.Kind != trace.ConnClosed || v.IsTimerDue()) {
		d.outside = v.Now()
	}
}

// record takes in the current event, after the checks have seen it.
func (d *disturbance) record(v *check.View) {
	e := v.Event
	switch {
	case d.fresh || isAftermath(v):
		d.disturb(v)
	case e.Kind == trace.ReplyRead && (e.Frame == wire.OpNotice || e.Frame == wire.OpBusy):
		d.warning, d.served, d.ready = v.Now(), false, false
	case e.Kind == trace.ReplyRead && v.Request != nil && (d.troubled || !d.served):
		d.recordReply(v)
	case e.Kind == trace.DialStarted, e.Kind == trace.ConnClosed, e.Kind == trace.FrameWritten && e.LeaderCheck:
		d.ready = false
	case e.Kind == trace.StepEnded && !d.ready && d.served && isReady(v):
		d.ready, d.readyFrom = true, v.Now()
	}
}

func (d *disturbance) disturb(v *check.View) {
	d.latest, d.warning = v.Now(), v.Now()
	d.troubled, d.served, d.ready = true, false, false
}

// recordReply calms the client if the reply in the current event shows that it serves calls again.
func (d *disturbance) recordReply(v *check.View) {
	req := v.Request
	call := facts.First(v.Calls, func(call *facts.Call) bool { return call.Name == req.Name && call.WaitsOn(req.Conn) })
	if call == nil || facts.First(v.Conns, isDoomed) != nil || v.IsShared(call) || v.Shutdown.Called {
		return
	}
	if d.troubled && v.Precedes(d.latest, call.Start) {
		d.troubled, d.calmFrom = false, v.Now()
	}
	d.served = v.Precedes(d.warning, call.Start)
}

// isDoomed reports whether conn is up, but the client may close it at any time.
func isDoomed(conn *facts.Conn) bool { return !conn.Down && (!conn.IsUsable() || conn.Tainted) }

// isDisturbance reports whether the current event is a new disturbance.
func isDisturbance(v *check.View) bool {
	switch e, conn := v.Event, v.Conn; e.Kind {
	case trace.CloseCalled, trace.ClockJumped:
		return true
	case trace.CancelCalled:
		return v.Call != nil // A cancel after the return must do nothing.
	case trace.AcquireCalled, trace.ReleaseCalled:
		return e.Fault == fault.DoneContext || e.Deadline != 0 && e.Local+e.Deadline < v.Highest+facts.Resolution
	case trace.WriteEnded, trace.FaultInjected:
		return v.Tears(e) && !conn.Down
	case trace.ReplyRead:
		if conn == nil {
			return false
		}
		req := v.Request
		return v.IsFatal(e) || req != nil && (!facts.IsResult(e.Frame) || req.Abandoned && !req.IsLeaderCheck())
	case trace.ConnEnded:
		return conn != nil && !conn.Down
	case trace.ConnClosed: // A client may close a connection that it is done with, and that harms nobody.
		carries := func(req *facts.Request) bool { return req.Conn == e.Conn }
		return conn != nil && conn.IsUsable() && (!conn.Greeted || facts.First(v.Requests, carries) != nil)
	}
	return false
}

// isAftermath reports whether the current event is a disturbance that follows from an earlier one: the client gives up
// a call, or a connection that it must close.
func isAftermath(v *check.View) bool {
	if v.Event.Kind == trace.OutcomeReached {
		return v.Call != nil && (!hasResult(v) || v.Event.Outcome == trace.Declined)
	}
	return v.Event.Kind == trace.ConnClosed && v.Conn != nil && !v.Conn.IsUsable()
}

// patience returns the time after which the client may give something up. A client with slack may have started its
// timer that much before the trace shows what the timer is for.
func patience(v *check.View) trace.Time { return v.Traits.ShortestTimeout - v.Traits.Slack }

// earliestTimeout returns the first moment at which the client may give up call by a timer. Its timers may count from
// the call, however late its request was written.
func earliestTimeout(v *check.View, call *facts.Call) facts.Moment {
	limit := patience(v)
	if call.Stage != facts.Queued {
		limit += min(call.Wait, call.WireWait)
	}
	if timeout := call.Start.Add(limit); timeout.Reading < call.Deadline.Reading {
		return timeout
	}
	return call.Deadline
}

// mayTimeOut reports whether any timer of the client may have fired with which it gives something up.
func mayTimeOut(v *check.View) bool {
	limit := patience(v)
	if delay := v.RecentDelay(); delay > 0 && delay >= limit {
		return true
	}
	for i := range v.Calls {
		if v.MayHavePassed(earliestTimeout(v, &v.Calls[i]), 0) {
			return true
		}
	}
	for i := range v.Conns {
		conn := &v.Conns[i]
		if conn.Down {
			continue
		}
		// A client may count the first leader check as a part of the handshake.
		shakesHands := !conn.Greeted || !conn.Admitted && v.IsChecking(conn)
		if shakesHands && v.MayHavePassed(conn.DialedAt, limit) {
			return true
		}
		if conn.Writing && v.MayHavePassed(conn.WriteAt, limit) {
			return true
		}
	}
	for i := range v.Requests {
		req := &v.Requests[i]
		if (isBackgroundRelease(req) || v.MayHavePassed(req.WrittenAt, req.Wait+limit)) && !v.FindConn(req.Conn).Down {
			return true
		}
	}
	return false
}

// isBackgroundRelease reports whether req is the release of a grant, and no caller waits for it.
func isBackgroundRelease(req *facts.Request) bool {
	return req.Release && req.Abandoned && !req.IsLeaderCheck()
}

// isReady reports whether the client has no reason to hold back a request for want of a connection. It has as many as
// it has ever had at once, because it may keep a pool and choose any of them. Each has finished its handshake, and none
// waits for a leader check.
func isReady(v *check.View) bool {
	busy := func(conn *facts.Conn) bool {
		return isDoomed(conn) || !conn.Down && (!conn.Greeted || v.IsChecking(conn))
	}
	return v.UsableConns() == v.MostConns && facts.First(v.Conns, busy) == nil
}

func (d *disturbance) encode(e *facts.Encoder) {
	e.Flags(d.troubled, d.served, d.ready)
	e.Timer(d.warning, e.Traits.LongestTimeout)
	for i := range e.Calls {
		start := e.Calls[i].Start
		e.Flags(d.troubled && e.Precedes(d.latest, start), !d.served && e.Precedes(d.warning, start),
			!d.troubled && e.Precedes(d.calmFrom, start), d.ready && e.Precedes(d.readyFrom, start))
	}
}
