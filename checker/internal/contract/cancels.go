package contract

import (
	"slices"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// cancels verifies that the client closes the connection if a caller cancels an acquire that was already written (rule
// cancel). Closing is the only way to withdraw a request in this protocol. The client may first wait for the reply, for
// as long as its declared cancel grace. The connection may stay open if a reply, a timeout or Close could have ended
// the call before the cancellation did.
type cancels struct {
	open []cancel
}

// A cancel is a cancelled request that the client may still be about to withdraw.
type cancel struct {
	conn     trace.ConnID
	request  facts.MatchKey
	at       facts.Moment
	required bool           // the client has seen the cancellation before any timeout, so it must withdraw the request
	timeout  facts.Moment   `state:"unexplored: no scope's client has slack"` // the earliest that the call may time out
	event    facts.EventRef `state:"report"`
}

func (k *cancels) observe(v *check.View) {
	e, call := v.Event, v.Call
	add := func(conn trace.ConnID, request facts.MatchKey, event facts.EventRef) {
		k.open = append(k.open,
			cancel{conn: conn, request: request, at: v.Now(), timeout: earliestTimeout(v, call), event: event})
	}
	switch {
	case call == nil:
		if e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire {
			// The call has returned without a result. The trace no longer shows whether it was cancelled.
			k.open = append(k.open, cancel{conn: e.Conn, request: facts.MatchKeyOf(e), at: v.Now()})
		}
	case call.Release:
	case e.Kind == trace.CancelCalled && call.WaitsOn(call.Conn):
		add(call.Conn, call.MatchKey, facts.RefTo(e))
	case e.Kind == trace.FrameWritten && call.Cancelled && !call.DoneBefore:
		// The cancellation raced with the write. Since the client wrote the request anyway, it must now withdraw it.
		add(e.Conn, facts.MatchKeyOf(e), call.Cancel)
	}
}

// isInGrace reports whether the client may be waiting for the reply to a cancelled request.
func (k *cancels) isInGrace(v *check.View) bool { return v.Traits.CancelGrace > 0 && len(k.open) > 0 }

func (k *cancels) check(v *check.View) {
	if len(k.open) == 0 {
		return
	}
	for i := range k.open {
		if c := &k.open[i]; !c.required && v.HasReacted(c.at) {
			c.required = !c.mayHaveTimedOut(v)
		}
	}
	k.open = slices.DeleteFunc(k.open, func(c cancel) bool {
		conn := v.FindConn(c.conn)
		switch {
		case !v.HasReacted(c.at):
			return false
		case v.FindRequest(c.conn, c.request) == nil || conn.Down:
			return true
		case !c.isGraceOver(v):
			return false
		case c.required && isSound(conn) && !v.Shutdown.Called:
			c.report(v)
		}
		return true
	})
}

// mayHaveTimedOut reports whether the call may have timed out before the client saw the cancellation. It may be called
// long after that, so it considers only timeouts that could have fired by then.
func (c *cancel) mayHaveTimedOut(v *check.View) bool {
	overdueFor := max(0, v.Now().Unblocked-c.at.Unblocked-v.Traits.Slack-facts.Resolution)
	return v.MayHavePassed(c.timeout, overdueFor)
}

// isGraceOver reports whether the client must have stopped waiting for the reply. It needs its slack twice: to start
// its timer, and to act on it. Close may wait for the reply until it returns.
func (c *cancel) isGraceOver(v *check.View) bool {
	grace := v.Traits.CancelGrace
	return grace == 0 || !v.Shutdown.Called && v.HasPassed(c.at, grace+v.Traits.Slack+v.WritingSince(c.at))
}

func (c *cancel) report(v *check.View) {
	const note = "the cancelled call's request was written, but its connection stayed open"
	cause, sent := v.EventOf(&c.event), facts.RefOfKind(trace.FrameSent)
	if grace := v.Traits.CancelGrace; grace > 0 {
		v.Omit(rule.Cancel, cause, sent, "%s %s, longer than %s", note, v.Lasted(c.at),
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

func (k *cancels) copyFrom(src *cancels) { k.open = append(k.open[:0], src.open...) }

func (k *cancels) encode(e *facts.Encoder) {
	e.Uints(uint64(len(k.open)))
	for i := range k.open {
		c := &k.open[i]
		e.ConnID(c.conn)
		e.MatchKey(c.request)
		e.Flags(c.required)
		e.Timer(c.at, e.Traits.CancelGrace)
	}
}
