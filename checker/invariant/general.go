package invariant

import (
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the invariants that no single rule implies.

// committed: An outcome never contradicts what the server committed, unless a forged reply misled the client.

func (c *client) checkCommitted(e *trace.Event, k *call) {
	if k.release {
		if (e.Outcome == trace.Released || e.Outcome == trace.NotFound) && !c.forgery && c.server.holds(k.name) {
			c.fail(rule.Committed, some(trace.LockGranted), "token %s still holds the lock", trace.NumberText(k.id))
		}
		return
	}

	var a attempt
	if k.conn != 0 {
		a = *c.attempt(k.id)
	}
	if e.Outcome.InDoubt() || e.Outcome == trace.Declined || c.forgery && (k.suspect || k.answered()) {
		return
	}
	c.exercise(rule.Committed)
	switch granted := e.Outcome == trace.Granted; {
	case granted && a.token == 0:
		c.fail(rule.Committed, k.called(), "the server has granted it nothing")
	case granted && a.token != e.Token, !granted && a.token != 0:
		c.fail(rule.Committed, some(trace.LockGranted), "the server has granted it token %s", trace.NumberText(a.token))
	}
}

// holder: A lock in use is never released behind its holder.

func (c *client) checkHolder(g *grant) {
	if !g.held || g.givenUp || g.orphaned {
		return
	}
	c.exercise(rule.Holder)
	if g.written && (c.server.holds(g.name) || c.event.Kind == trace.OutcomeReached) {
		c.fail(rule.Holder, some(trace.LockGranted), "the client releases token %s, which a caller holds",
			trace.NumberText(g.id))
	}
}

// checkRequest requires an acquire to ask for the lock that its caller will rely on, and for long enough.
func (c *client) checkRequest(e *trace.Event, k *call) {
	if int32(e.Key) != k.key || e.Lease < k.lease {
		c.fail(rule.Holder, k.called(), "its caller asked for lock %s with a lease of %d ms",
			trace.KeyText(int16(k.key)), k.lease)
	}
}

// returns: Every call returns once, within the time that the client declares.

// returnLimit returns the time on the slow clock by which the call in e has to return.
func (c *client) returnLimit(e *trace.Event) trace.Time {
	wait := millis(e.Wait)
	return c.atMost(wait + wait/1000 + c.config.Traits.Overrun)
}

func (c *client) checkReturnsInTime(k *call) {
	c.exercise(rule.Returns)
	if c.slow > k.limit && !k.suspect {
		c.fail(rule.Returns, k.called(),
			"that is %s later than the client's declared limit", trace.Span(c.slow-k.limit))
	}
}

// awaitedTransport extends the limit of the calls that have been waiting for the transport to confirm the close of n.
// Only then does a client know how its write ended.
func (c *client) awaitedTransport(n *conn) {
	for i := range c.calls {
		if k := &c.calls[i]; k.op == trace.CloseOp || k.ambiguous || k.conn == n.id {
			if n.downAt <= k.limit {
				k.limit = max(k.limit, c.soon())
			}
		}
	}
}

func (c *client) checkAllReturned() {
	for i := range c.calls {
		if k := &c.calls[i]; !k.suspect {
			c.fail(rule.Returns, k.called(), "the %s never returns", c.callText(k.op))
		}
	}
}

// determinate: Without faults, cancellations and short deadlines, no call is Indeterminate. A delay beyond the client's
// patience counts as a fault, and so does reaching a follower, unless the client checks the leader first. On wire
// 0.4, a follower excuses only the loss of its own connection.

func (c *client) checkDeterminate(e *trace.Event, k *call) {
	if c.faulty || c.troubled || !k.sent {
		return
	}
	c.exercise(rule.Determinate)
	if !e.Outcome.InDoubt() {
		return
	}
	if n := c.conn(k.conn); n == nil || !n.dismissed && !c.excused(n) {
		c.fail(rule.Determinate, some(trace.FrameSent), "there was no fault and no cancel, and nothing has timed out")
	}
}

// recovers: Once the faults have stopped, the client gets a free lock again. With Config.FirstCall, it does so at the
// first try, which a job that makes a single call depends on.

func (c *client) checkRecovers(e *trace.Event, k *call) {
	first := c.firstCall
	c.firstCall = false
	switch {
	case !first && k.recovery == 0, k.suspect, c.closing:
	case e.Outcome == trace.Granted:
		c.exercise(rule.Recovers)
	case first:
		c.fail(rule.Recovers, k.called(), "the lock was free and the leader was reachable")
	case k.recovery == 1:
		c.fail(rule.Recovers, some(trace.FaultsEnded),
			"the faults have stopped, yet every try to get this free lock failed")
	}
}
