package policy

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file lists why the core may close a connection (rule causes), and which backoff follows (rule pacing). It infers
// the reason from the trace, and ignores the reason that the core gives.

// A reason describes what the end of a connection means for the next dial. The zero reason means "unknown".
type reason struct {
	backoff    backoff
	timeout    bool // a dial, write or reply timed out; during Close, the core then changes nodes (rule shut-down)
	slowDial   bool // the dial timeout doubles (rule deadline)
	sparesNode bool // the core returns to the node, and no backoff grows (rule proven)
}

// findReasons records each reason why conn, the current connection, may go down in this step. It runs before every
// event that is not routine, and at the start of a step in which a timer is due.
func (k *Checks) findReasons(v View, conn *facts.Conn) {
	e, timer := v.Event, v.BeginsStep && v.IsTimerDue()
	allow := func(applies bool, r reason) {
		if applies && k.closing.conn != conn.ID {
			k.closing = closing{conn.ID, r}
		} else if applies && k.closing.reason != r {
			k.closing.reason = reason{} // Two reasons apply, and the trace does not show which the core acts on.
		}
	}

	// The node or the transport ends the connection.
	if e.Kind == trace.ReplyRead && v.Conn == conn && !conn.SawFatal() {
		allow(v.IsFatal(e), reason{backoff: backoffAfter(e)})
	}
	allow(conn.Torn || e.Kind == trace.ConnEnded && v.Conn == conn, reason{backoff: lost})

	// The core withdraws cancelled acquires. If a reply may be overdue, the trace does not show whether it has noticed.
	withdraws := timer && k.graces.mayBeOver(v)
	allow(withdraws, reason{backoff: own, sparesNode: !k.recheck.wasLate})
	allow(withdraws && k.recheck.wasLate && !isOverdue(v, conn), reason{})

	// A time limit passes.
	allow(timer && mayExpireInWrite(v, conn), reason{})
	allow(timer && mayHaveStalledWrite(v, conn), reason{backoff: lost, timeout: true})
	stalled := (timer || isCall(e) && !conn.Admitted) && mayHaveStalled(v, conn, k)
	silent := stalled || k.failover.mayLeave(v, conn, &k.grants.releases)
	allow(silent && !conn.Admitted, reason{backoff: lost, timeout: true, slowDial: true})
	allow(silent && conn.Admitted, reason{backoff: own, timeout: true})
}

// backoffAfter returns the backoff that follows the fatal frame in e.
func backoffAfter(e *trace.Event) backoff {
	switch code := facts.ErrorCode(e); {
	case e.Frame == wire.OpMoved:
		return moved
	case code == wire03.CodeNoLeader:
		return noLeader
	case code == wire03.CodeNotActive:
		return notActive
	case code == wire03.CodeAuthFailed:
		return refused
	}
	return broken
}

// closing remembers, until the end of the step, that the core has a reason to close its connection. The reason can
// disappear before the close shows up in the trace: an overdue reply may arrive, or a cancelled call may return first.
type closing struct {
	conn   trace.ConnID // the connection that the core may close, or 0
	reason reason
}

// knownReason returns why the current event's connection goes down, or the zero reason if the trace leaves a doubt.
func (k *Checks) knownReason(v View) reason {
	// The core may handle a timer before an input or Close, and may give up an unused connection before its timeout.
	racesWithTimer := mayMissInput(v) || v.Shutdown.CalledAt.Step == v.Step
	isUnused := k.closing.reason.timeout && !isInUse(v, &k.grants.releases)
	if hasStopped(v) || racesWithTimer || isUnused {
		return reason{}
	}
	return k.closing.reason
}

// isInUse reports whether a call, a request or a release without a call certainly needs the current event's connection.
func isInUse(v View, rs *releases) bool {
	return userOf(v) != nil || requestToDrain(v) != nil || rs.due(v) != nil
}

// userOf returns a call that needs the current event's connection, or nil.
func userOf(v View) *facts.Call {
	return v.FirstCall(func(c *facts.Call) bool { return c.NeedsRequest() && !mayEnd(v, c) || c.WaitsOn(v.Conn.ID) })
}

// checkClose verifies that the core either has a reason to close its connection or no longer needs it.
func checkClose(v View, k *Checks) {
	conn := v.Conn
	if !mustRead(v, conn) || k.closing.conn == conn.ID {
		return
	}

	switch user := userOf(v); {
	case v.Shutdown.Called:
		checkDrained(v, k)
	case k.graces.latestCertain() != nil:
		k.graces.failClose(v, user)
	case !isInUse(v, &k.grants.releases):
	case v.Input.Conn == conn.ID:
		v.Fail(rule.Causes, v.Input.EventRef, "%v does not justify closing the connection, and %s",
			v.Input.EventRef, healthText(v, conn, k))
	case user != nil:
		f := check.NewFailure(v.Event, rule.Causes.String(), conn.Dial.Kind,
			"the "+v.CallText(user)+" needs it, and "+healthText(v, conn, k))
		f.Call, f.Rules = user.Op, runningLimits(v, conn)
		v.Report(rule.Causes, f, conn.Dial)
	default:
		v.FailAll(rule.Causes, runningLimits(v, conn), conn.Dial,
			"a request that no caller awaits still needs it, and %s", healthText(v, conn, k))
	}
}

// runningLimits returns the rules whose time limits the core cuts short by closing conn prematurely.
func runningLimits(v View, conn *facts.Conn) (rules rule.Set) {
	if !conn.Admitted || conn.Writing {
		rules |= rule.Deadline.Set()
	}
	if conn.Admitted && mayBeOverdue(v, conn) {
		rules |= rule.Overdue.Set()
	}
	return rules
}
