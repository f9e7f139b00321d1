package reference

import "ticketing/client/demux"

func milliseconds(ms uint32) demux.Time { return demux.Time(ms) * 1_000_000 }

// after returns t + span, saturating at Never.
func after(t, span demux.Time) demux.Time {
	if t > demux.Never-span {
		return demux.Never
	}
	return t + span
}

// A timer is a pending timeout. At most one of conn, acquire and release is set; a timer with none expires orphans.
type timer struct {
	at      demux.Time
	rule    string
	conn    *conn // the connection to close
	reason  demux.Reason
	acquire *acquire // the request to give up
	release *release // the request to give up
}

// nextTimer returns the earliest timer. On a tie, the timer of the connection comes first.
func (c *Core) nextTimer() timer {
	next := timer{at: demux.Never}
	if n := c.current(); n != nil {
		switch {
		case n.state == dialing:
			next = timer{at: n.deadline, rule: "deadline", conn: n, reason: demux.ReasonDial}
		case n.writing:
			next = timer{at: n.deadline, rule: "deadline", conn: n, reason: demux.ReasonStall}
		}
		if c.closing && c.closeEnd < next.at {
			next = timer{at: c.closeEnd, rule: "shut-down", conn: n, reason: demux.ReasonShut}
		}
	}

	for i := range c.releases {
		if r := &c.releases[i]; r.deadline < next.at {
			next = timer{at: r.deadline, rule: "deadline", release: r}
		}
	}

	for i := range c.acquires {
		if a := &c.acquires[i]; a.deadline < next.at {
			next = timer{at: a.deadline, rule: "deadline", acquire: a}
		}
	}

	for i := range c.orphans {
		if o := &c.orphans[i]; o.stage == unsent && o.deadline < next.at {
			next = timer{at: o.deadline, rule: "lane-end"}
		}
	}
	return next
}

// fireTimers fires the timers that are due, earliest first. It searches again after each, because one timer can cancel
// another.
func (c *Core) fireTimers() {
	for t := c.nextTimer(); t.at <= c.now; t = c.nextTimer() {
		switch {
		case t.conn != nil:
			c.closeConn(t.rule, t.conn, t.reason)
		case t.acquire != nil:
			c.giveUpAcquire(t.acquire, demux.CauseDeadline)
		case t.release != nil:
			c.giveUpRelease(t.release, demux.CauseDeadline)
		default:
			c.expireOrphans()
		}
	}
}

// Deadline returns the earliest time at which a tick changes anything, or [demux.Never].
func (c *Core) Deadline() demux.Time {
	at, _ := c.wake()
	return at
}

// wake returns the deadline and the rule that sets it. The rule is empty if the deadline is Never.
func (c *Core) wake() (at demux.Time, rule string) {
	t := c.nextTimer()
	at, rule = t.at, t.rule
	if c.next.notBefore < at && c.wantsDial() {
		at, rule = c.next.notBefore, "pacing"
	}

	n := c.current()
	if n != nil && n.state == open && !n.writing && n.probationEnd < at && c.onProbation(n) && c.acquireQueued() {
		at, rule = n.probationEnd, "probation"
	}
	return at, rule
}
