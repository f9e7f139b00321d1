package reference

import (
	"time"

	"ticketing/client/demux"
)

const second = demux.Time(time.Second)

func milliseconds(ms uint32) demux.Time { return demux.Time(ms) * 1_000_000 }

// roundDown rounds a span down to whole seconds. A negative span becomes 0.
func roundDown(span demux.Time) demux.Time { return max(0, span) / second * second }

// roundUp rounds a span up to whole seconds. A negative span becomes 0.
func roundUp(span demux.Time) demux.Time { return roundDown(span + second - 1) }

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
	acquire *acquire // the request that expires
	release *release // the request that expires
}

// nextTimer returns the earliest timer. On a tie, the timer of the connection comes first.
func (c *Core) nextTimer() timer {
	next := timer{at: demux.Never}
	if n := c.current(); n != nil {
		if n.checkEnd < next.at {
			next = timer{at: n.checkEnd, rule: "deadline", conn: n, reason: demux.ReasonDial}
		}
		if n.writing && n.writeEnd < next.at {
			next = timer{at: n.writeEnd, rule: "deadline", conn: n, reason: demux.ReasonStall}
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
			c.expireAcquire(t.acquire)
		case t.release != nil:
			c.expireRelease(t.release)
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
	if c.next.notBefore < t.at && c.wantsDial() {
		return c.next.notBefore, "pacing"
	}
	return t.at, t.rule
}
