package reference

import "ticketing/client/demux"

func milliseconds(ms uint32) demux.Time { return demux.Time(ms) * 1_000_000 }

// after adds a span to an instant, at most Never.
func after(t, span demux.Time) demux.Time {
	if t > demux.Never-span {
		return demux.Never
	}
	return t + span
}

// timer is what happens at an instant if nothing happens before. One of its targets is set; none: the orphans.
type timer struct {
	at      demux.Time
	rule    string
	conn    *conn // is closed for the reason
	reason  demux.Reason
	acquire *acquire // is given up
	release *release // is given up
}

// nextTimer finds the earliest timer; of one instant, the connection's comes first.
func (c *Core) nextTimer() timer {
	next := timer{at: demux.Never}
	if n := c.current(); n != nil {
		switch {
		case n.state == dialling:
			next = timer{at: n.until, rule: "deadline", conn: n, reason: demux.ReasonDial}
		case n.writing:
			next = timer{at: n.until, rule: "deadline", conn: n, reason: demux.ReasonStall}
		}
		if c.closing && c.closeEnd < next.at {
			next = timer{at: c.closeEnd, rule: "shut-down", conn: n, reason: demux.ReasonShut}
		}
	}
	for i := range c.releases {
		if r := &c.releases[i]; r.limit < next.at {
			next = timer{at: r.limit, rule: "deadline", release: r}
		}
	}
	for i := range c.acquires {
		if a := &c.acquires[i]; a.limit < next.at {
			next = timer{at: a.limit, rule: "deadline", acquire: a}
		}
	}
	for i := range c.orphans {
		if l := &c.orphans[i]; l.stage == unsent && l.limit < next.at {
			next = timer{at: l.limit, rule: "lane-end"}
		}
	}
	return next
}

// fireTimers runs the timers that are due, the earliest first. Each can end what the next one was for.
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

// Deadline is the earliest instant at which time alone changes something.
func (c *Core) Deadline() demux.Time {
	at, _ := c.wake()
	return at
}

// wake is Deadline with the rule that asks for it.
func (c *Core) wake() (at demux.Time, rule string) {
	t := c.nextTimer()
	at, rule = t.at, t.rule
	if c.next.gate < at && c.wantsDial() {
		at, rule = c.next.gate, "pacing"
	}
	n := c.current()
	if n != nil && n.state == open && !n.writing && n.probe < at && c.onProbation(n) && c.acquireQueued() {
		at, rule = n.probe, "probation"
	}
	return at, rule
}
