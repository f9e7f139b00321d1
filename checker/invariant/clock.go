package invariant

import "ticketing/model/trace"

const million = 1_000_000

// A clock brackets the time that has passed for a client, whose own clock the trace does not show. What a client must
// do in time is measured on the slow clock, and what it must not do too early on the fast one.
type clock struct {
	slow   trace.Time // stands still for as long as the client is paused or its clock was set back
	fast   trace.Time // includes every jump ahead
	behind trace.Time // total time for which slow stands still
	ahead  trace.Time // total of the jumps ahead
}

func (c *clock) advance(now trace.Time) {
	c.slow = max(c.slow, now-c.behind)
	c.fast = now + c.ahead
}

// latest returns the highest reading that the fast clock can have had at a reading of the slow one.
func (c *clock) latest(slow trace.Time) trace.Time { return slow + c.behind + c.ahead }

// drift bounds the difference between a span on a client's clock and in simulated time.
func (r *run) drift(span trace.Time) trace.Time { return (max(0, span)/million + 1) * r.driftPPM }

// atMost returns the time on the slow clock by which the client has acted on a timer that it sets now.
func (c *client) atMost(span trace.Time) trace.Time {
	span += c.config.Traits.Slack
	return c.slow + span + c.drift(span) + c.config.ClientTimerLag
}

// soon returns the time on the slow clock by which the client has reacted to the current input.
func (c *client) soon() trace.Time {
	if !c.hasSlack() {
		return c.slow
	}
	return c.atMost(0)
}

// atLeast returns the time on the fast clock before which a timer that the client sets now does not fire.
func (c *client) atLeast(span trace.Time) trace.Time { return c.fast + span - c.drift(span) }

// patience returns the time on the fast clock before which an input that is due after wait is surely in time.
func (c *client) patience(wait trace.Time) trace.Time {
	return c.atLeast(wait + c.config.Traits.Patience - 2*c.config.Traits.Slack)
}

// disturbed accounts for a pause, a jump of the clock, or a timer that may be late.
func (c *client) disturbed(e *trace.Event) {
	lag := c.config.ClientTimerLag
	switch {
	case e.Kind == trace.ProcessPaused:
		c.behind += e.Pause + lag
	case e.Kind == trace.ClockJumped && e.Jump < 0:
		c.behind += -e.Jump + c.drift(-e.Jump) + lag
	case e.Kind == trace.ClockJumped:
		c.ahead += e.Jump + c.drift(e.Jump)
		c.behind += lag
	case lag > 0 && c.hasSlack(): // its reaction may be a chain of timers
		c.behind += lag
	default:
		return
	}
	if c.hasSlack() {
		c.excuseAll()
	}
}

func millis(ms uint32) trace.Time { return trace.Time(ms) * trace.Millisecond }
