package facts

import "ticketing/model/trace"

const (
	// Resolution is how early or late a timer may fire, given that timers count whole milliseconds.
	Resolution = trace.Millisecond
	// forever is longer than any run, but small enough that 3*forever does not overflow.
	forever trace.Time = 1 << 61
)

// A Moment is a point in time, expressed in each of the three time scales that a [Clock] keeps. The zero Moment is in
// the distant past, so unset values need no special handling.
type Moment struct {
	Step      int64      `state:"neutral: an order that matters after the step is encoded"`
	Reading   trace.Time `state:"unexplored: no scope delays a client or shifts its clock"`
	Running   trace.Time
	Unblocked trace.Time `state:"unexplored: no scope's client has slack"`

	closing trace.Time `state:"unexplored: no scope runs a guest"` // see Clock.closing
}

// Never is a moment later than the end of any run.
var Never = Moment{Step: int64(forever), Reading: 2 * forever, Running: 2 * forever, Unblocked: 2 * forever}

// Later returns the field-by-field maximum of a and b.
func Later(a, b Moment) Moment {
	return Moment{
		max(a.Step, b.Step), max(a.Reading, b.Reading), max(a.Running, b.Running), max(a.Unblocked, b.Unblocked),
		max(a.closing, b.closing),
	}
}

// Add returns the moment span after m. It advances only Reading and Running, the two scales used for timers.
func (m Moment) Add(span trace.Time) Moment {
	m.Reading += span
	m.Running += span
	return m
}

// A Clock measures time from one client's point of view, so checks need not correct for drift. It keeps three time
// scales.
//
// The reading is the time on the client's clock. It determines whether a timer may have fired.
//
// Running time determines whether a timer must have fired. It excludes delays caused by late timers, pauses, preemption
// and clock jumps. Suppose a client asks to wake in 5 ms but is paused for 1 s. Its reading advances by a full second,
// but its running time advances by only 5 ms.
//
// Unblocked time determines whether the client has used up its slack, the time it is allowed for reacting to an input.
// It is like running time, but also stops while a write or a connection's Close is pending, because a single-threaded
// client can do nothing else while either blocks.
type Clock struct {
	Step int64 `state:"neutral: only its order matters"` // the number of the client's current step

	// Reading is the time on the client's clock.
	Reading trace.Time `state:"unexplored: no scope delays a client or shifts its clock"`
	Highest trace.Time // the highest reading that the client has seen, which it may use to keep its clock monotonic
	Running trace.Time

	offset trace.Time `state:"report"` // the reading minus the simulator's time, at the latest event
	skewed bool       `state:"report"` // the offset has changed, so durations on this clock can differ from the trace's

	unblocked trace.Time `state:"unexplored: no scope's client has slack"`
	slack     trace.Time
	wake      trace.Time // the reading at which the client asked to be woken
	resumes   trace.Time // the reading at which a preempted client thread resumes

	// closing is the total running time during which a connection's Close blocked.
	closing trace.Time `state:"unexplored: no scope runs a guest"`

	// delay is the total of the client's recent delays, and delayedAt is the running time of the latest one. A gap
	// longer than the slack resets the total.
	delay, delayedAt trace.Time `state:"unexplored: no scope delays a client or shifts its clock"`

	// blocked is the length of the latest continuous period with a write or a connection's Close pending, and blockedAt
	// is the unblocked time during that period.
	blocked, blockedAt trace.Time `state:"unexplored: no scope's client has slack"`
}

// newClock returns a clock that starts long after the zero Moment.
func newClock(slack trace.Time) Clock {
	return Clock{Step: 1, Running: forever / 4, unblocked: forever / 4, slack: slack}
}

// noteSkew records whether the clock has drifted or jumped, given one of the client's events.
func (c *Clock) noteSkew(e *trace.Event) {
	offset := e.Local - e.At
	c.skewed = c.skewed || e.Jump != 0 || c.Step > 1 && offset != c.offset
	c.offset = offset
}

// ClockText returns a suffix for a duration that was measured on the client's clock. It is empty as long as that clock
// agrees with the trace's times.
func (c *Clock) ClockText() string {
	if c.skewed {
		return " on the client's clock"
	}
	return ""
}

// Ago formats the time since m on the client's clock, as in "30 ms ago". Use it to report that the client acted too
// early; see [Clock.MayHavePassed].
func (c *Clock) Ago(m Moment) string { return trace.Span(c.Highest-m.Reading) + " ago" + c.ClockText() }

// advance sets the clock to a new reading and returns the elapsed running time.
func (c *Client) advance(reading trace.Time) (slept trace.Time) {
	c.recordTimeConnected(reading)
	c.Reading = reading
	passed := reading - c.Highest
	if passed <= 0 {
		return 0
	}
	slept = c.sleptUntil(reading)
	if c.HasSlack() && c.IsBlocked() {
		c.recordTransportWaits(slept)
	}
	wasClosing := c.IsClosing()
	c.Highest = reading
	c.Running += slept
	if wasClosing { // No event marks the return of a connection's Close, so assume that it blocked until now.
		c.closing += slept
		c.WroteAt, c.EndedAt = c.Now(), c.Now()
	}
	switch {
	case !c.HasSlack():
	case !wasClosing && !c.IsBlocked():
		c.unblocked += slept
	case c.unblocked == c.blockedAt:
		c.blocked += passed
	default:
		c.blocked, c.blockedAt = passed, c.unblocked
	}

	// A clock may start at any value, so the jump to its first reading does not count as a delay.
	if slept < passed && c.Step > 1 {
		c.delay = c.RecentDelay() + passed - slept
		c.delayedAt = c.Running
	}
	return slept
}

// recordJump records that the client's clock jumped. No time passes until the client's next step, because the client
// cannot act on a reading that it never saw: after a jump forward and another back, none of its timers has fired.
func (c *Client) recordJump(e *trace.Event) {
	before := e.Local - e.Jump
	if c.Step == 1 {
		// The client may have read its clock at startup, which produces no event, so assume that it saw the old time.
		c.advance(before)
	}
	c.recordTimeConnected(before)
	c.Reading = e.Local
}

// sleptUntil returns the running time (see [Clock]) between now and the given clock reading. It excludes any time that
// the client spends preempted or oversleeping.
func (c *Clock) sleptUntil(reading trace.Time) trace.Time {
	return max(0, min(reading, c.wake)-max(c.Highest, c.resumes))
}

// RecentDelay returns how long the client was paused or otherwise delayed just before the current event. The client may
// be acting on a decision it made before the delay. RecentDelay returns 0 once the client has had time to catch up.
func (c *Clock) RecentDelay() trace.Time {
	if c.Running-c.delayedAt > c.slack {
		return 0
	}
	return c.delay
}

// Now returns the current moment.
func (c *Clock) Now() Moment { return Moment{c.Step, c.Reading, c.Running, c.unblocked, c.closing} }

// timerStart returns the earliest moment at which the client may have started its timer for the current dial, write or
// request. This can be well before the operation appears in the trace: the thread may have been paused after starting
// the timer, or the data may have been queued behind a blocked write.
func (c *Clock) timerStart() Moment {
	m := c.Now()
	if c.HasSlack() {
		m.Reading -= c.RecentDelay()
		if c.unblocked-c.blockedAt <= c.slack {
			m.Reading -= c.blocked
		}
	}
	return m
}

// at converts a clock reading to a Moment. If the reading is in the past, the result uses the current running time.
func (c *Clock) at(reading trace.Time) Moment {
	return Moment{Reading: reading, Running: c.Running + max(0, reading-c.Highest)}
}

// HasSlack reports whether the client is allowed some time (its slack) to react to an input. The actions of such a
// client may appear in the trace after a short delay. A client without slack reacts within the same simulator step.
func (c *Clock) HasSlack() bool { return c.slack > 0 }

// IsTimerDue reports whether one of the client's timers may fire in the current step. If the client has slack, a timer
// counts as due slightly early, because the client's runtime may round timer durations.
func (c *Clock) IsTimerDue() bool { return c.wake <= c.Highest+min(c.slack, Resolution) }

// MayHavePassed reports whether a timer started at m with the given duration may have fired, according to the client's
// clock. Use it to check that the client did not act too early.
func (c *Clock) MayHavePassed(m Moment, span trace.Time) bool {
	return c.Highest+Resolution > m.Reading+span
}

// HasPassed reports whether a timer started at m with the given duration has definitely fired and the client has had
// time to react. Time during which the client was delayed, or blocked in a connection's Close, does not count. Use
// HasPassed to check that the client did not act too late.
func (c *Clock) HasPassed(m Moment, span trace.Time) bool {
	return c.isLateFor(m.Running + span + c.closing - m.closing)
}

// HasMissed reports whether more than the client's slack has passed since a deadline or cancellation. Unlike
// [Clock.HasPassed], it counts time blocked in a Close; see [Client.MayAwaitTransport] for the calls that may
// wait for one.
func (c *Clock) HasMissed(due Moment) bool { return c.isLateFor(due.Running) }

// isLateFor reports whether more than the client's slack has passed since the given running time.
func (c *Clock) isLateFor(running trace.Time) bool { return c.Running > running+Resolution+c.slack }

// Precedes reports whether the client is guaranteed to handle an input at moment a before it sees an input at moment b.
// Two inputs race if neither precedes the other.
func (c *Clock) Precedes(a, b Moment) bool {
	if c.HasSlack() {
		return a.Unblocked+c.slack+Resolution < b.Unblocked
	}
	return a.Step < b.Step
}

// HasReacted reports whether the client has had time to react to an input that arrived at m.
func (c *Clock) HasReacted(m Moment) bool { return c.Precedes(m, c.Now()) }

// Millis converts an event's wait or lease from milliseconds to a trace.Time.
func Millis(ms uint32) trace.Time { return trace.Time(ms) * trace.Millisecond }

// CeilSeconds rounds a wait or lease up to whole seconds, with a minimum of one, as clients do when encoding a request.
func CeilSeconds(span trace.Time) trace.Time {
	return max(1, (span+trace.Second-1)/trace.Second) * trace.Second
}
