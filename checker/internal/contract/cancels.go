package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// cancels verifies that the client closes the connection if a caller cancels an acquire that was already written (rule
// cancel). Closing is the only way to withdraw a request in this protocol. A client with a cancel grace may spare its
// other requests, and must close only once cancelled acquires have been its only requests for that long. The connection
// may stay open if a reply, a timeout or Close could have ended the call before the cancellation did.
type cancels struct {
	open []cancel

	// inUse is true while the client may have another request than its cancelled acquires, and usedAt is when it last
	// may have had one. Both are meaningless while open is empty.
	inUse  bool
	usedAt facts.Moment
	// seenAt is when the trace last showed such a request.
	seenAt facts.Moment `state:"unexplored: no scope's client has slack"`
}

// A cancel is a cancelled request that the client may still be about to withdraw.
type cancel struct {
	conn     trace.ConnID
	request  facts.MatchKey
	at       facts.Moment
	required bool           // the client has seen the cancellation before any timeout, so it must withdraw the request
	ended    bool           `state:"unexplored: no scope's client has slack"` // the request was answered, or is gone
	timeout  facts.Moment   `state:"unexplored: no scope's client has slack"` // the earliest that the call may time out
	event    facts.EventRef `state:"report"`
}

func (k *cancels) observe(v *check.View) {
	e, call := v.Event, v.Call
	add := func(conn trace.ConnID, request facts.MatchKey, event facts.EventRef) {
		k.open = append(k.open,
			cancel{conn: conn, request: request, at: v.Now(), timeout: earliestTimeout(v, call), event: event})
	}
	if e.Kind == trace.AcquireCalled || e.Kind == trace.ReleaseCalled || e.Kind == trace.OutcomeReached ||
		v.Orphan != nil {
		k.inUse, k.seenAt = true, v.Now()
	}

	switch {
	case v.IsAnswer(e), e.Kind == trace.FrameUnsent && v.Request != nil:
		for i := range k.open {
			c := &k.open[i]
			c.ended = c.ended || c.conn == e.Conn && c.request == v.Request.MatchKey
		}
	case call == nil:
		if e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire {
			// The call has returned without a result. The trace no longer shows whether it was cancelled.
			k.open = append(k.open, cancel{conn: e.Conn, request: facts.MatchKeyOf(e), at: v.Now()})
		}
	case call.Release:
	case e.Kind == trace.CancelCalled && call.WaitsOn(call.Conn) && !call.Cancelled:
		add(call.Conn, call.MatchKey, facts.RefTo(e))
	case e.Kind == trace.FrameWritten && call.Cancelled && !call.DoneBefore:
		// The cancellation raced with the write. Since the client wrote the request anyway, it must now withdraw it.
		add(e.Conn, facts.MatchKeyOf(e), call.Cancel)
	}
}

// isInGrace reports whether an acquire that was cancelled within the client's cancel grace is unanswered. If cancelled
// acquires pile up, the client may close the connection on other callers during that time.
func (k *cancels) isInGrace(v *check.View) bool {
	return len(k.open) > 0 && !isGraceOver(v, k.open[len(k.open)-1].at)
}

func (k *cancels) check(v *check.View) {
	if len(k.open) == 0 {
		return
	}
	for i := range k.open {
		c := &k.open[i]
		if !c.required && v.HasReacted(c.at) {
			c.required = !c.mayHaveTimedOut(v)
		}
		conn := v.FindConn(c.conn)
		c.ended = c.ended || conn == nil || conn.Down
	}
	k.open = facts.RemoveAll(k.open, func(c *cancel) bool { return c.ended && v.HasReacted(c.at) })
	k.followUse(v)

	k.open = facts.RemoveAll(k.open, func(c *cancel) bool {
		since := c.at
		if v.Traits.CancelGrace > 0 {
			since = facts.Later(since, k.usedAt)
		}
		if !v.HasReacted(c.at) || !isGraceOver(v, since) {
			return false
		}
		if c.required && isSound(v.FindConn(c.conn)) && !v.Shutdown.Called {
			c.report(v, since)
		}
		return true
	})
}

// followUse updates when the client last may have had another request than its cancelled acquires.
func (k *cancels) followUse(v *check.View) {
	if k.hasOtherRequests(v) {
		k.inUse, k.seenAt = true, v.Now()
	}
	if k.inUse {
		k.usedAt = v.Now()
		// The trace does not show a release that has no call, and that waits behind a write or a leader check.
		mayHide := v.IsBlocked() || facts.Any(v.Conns, func(conn *facts.Conn) bool { return isPreparing(v, conn) })
		k.inUse = mayHide || k.seenAt == v.Now() || v.HasSlack() && !v.HasReacted(k.seenAt)
	}
}

// hasOtherRequests reports whether a call or a request is open, other than leader checks and cancelled acquires.
func (k *cancels) hasOtherRequests(v *check.View) bool {
	if v.FirstCall(func(call *facts.Call) bool { return call.Release || !call.Cancelled }) != nil {
		return true
	}
	others := 0
	for i := range v.Requests {
		if !v.Requests[i].IsLeaderCheck() {
			others++
		}
	}
	for i := range k.open {
		if c := &k.open[i]; c.required && !c.ended {
			others--
		}
	}
	return others > 0
}

// mayHaveTimedOut reports whether the call may have timed out before the client saw the cancellation. It may be called
// long after that, so it considers only timeouts that could have fired by then.
func (c *cancel) mayHaveTimedOut(v *check.View) bool {
	overdueFor := max(0, v.Now().Unblocked-c.at.Unblocked-v.Traits.Slack-facts.Resolution)
	return v.MayHavePassed(c.timeout, overdueFor)
}

// isGraceOver reports whether a cancel grace that began at the given moment is certainly over. The client needs its
// slack twice: to start its timer, and to act on it. Close may wait for the reply until it returns.
func isGraceOver(v *check.View, since facts.Moment) bool {
	grace := v.Traits.CancelGrace
	return grace == 0 || !v.Shutdown.Called && v.HasPassed(since, grace+v.Traits.Slack+v.WritingSince(since))
}

// report reports that c's connection is still open. It has carried only cancelled acquires since the given moment.
func (c *cancel) report(v *check.View, since facts.Moment) {
	const note = "the cancelled call's request was written, but its connection stayed open"
	cause, sent := v.EventOf(&c.event), facts.RefOfKind(trace.FrameSent)
	if grace := v.Traits.CancelGrace; grace > 0 {
		v.Omit(rule.Cancel, cause, sent, "%s with only cancelled acquires %s, longer than %s", note, v.Lasted(since),
			check.Limit("the client's cancel grace", grace))
		return
	}
	omitReaction(v, rule.Cancel, cause, c.at, sent, note)
}

// mayAwaitWriteInGrace reports whether the cancelled call may be using its grace to learn how its request's write ends.
// After a failed write, a client may first read the replies that are left.
func mayAwaitWriteInGrace(v *check.View, call *facts.Call) bool {
	grace := v.Traits.CancelGrace
	if grace == 0 || call.Conn == 0 || !v.Shutdown.Called && v.HasMissed(call.CancelledAt.Add(grace+v.Traits.Slack)) {
		return false
	}
	if conn := v.FindConn(call.Conn); conn != nil {
		return call.Stage == facts.Writing || conn.Torn
	}
	return !v.HasReacted(v.EndedAt)
}

func (k *cancels) copyFrom(src *cancels) {
	k.open = append(k.open[:0], src.open...)
	k.inUse, k.usedAt, k.seenAt = src.inUse, src.usedAt, src.seenAt
}

func (k *cancels) encode(e *facts.Encoder) {
	e.Uint(uint64(len(k.open)))
	if len(k.open) > 0 {
		e.Bool(k.inUse)
		e.Timer(k.usedAt, e.Traits.CancelGrace)
	}
	for i := range k.open {
		c := &k.open[i]
		e.ConnID(c.conn)
		e.MatchKey(c.request)
		e.Bool(c.required)
		e.Timer(c.at, e.Traits.CancelGrace)
	}
}
