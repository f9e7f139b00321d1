package facts

import "ticketing/model/trace"

const (
	// Resolution is by how much a timer may miss its limit in either direction, because it counts whole milliseconds.
	Resolution = trace.Millisecond
	// forever is longer than any run. Three of them can be added without an overflow.
	forever trace.Time = 1 << 61
)

// A Moment is a point in a client's time, on each of the scales of its [Clock]. The zero Moment is long past, so one
// that was never set needs no special case.
type Moment struct {
	Step    int64      `state:"neutral: an order that matters after the step is encoded"`
	Reading trace.Time `state:"unused: delays of a client"`
	Running trace.Time
	Free    trace.Time `state:"unused: slack"`
}

// Never is a moment that does not come.
var Never = Moment{Step: int64(forever), Reading: 2 * forever, Running: 2 * forever, Free: 2 * forever}

// Later returns the later of two moments, separately on each scale.
func Later(a, b Moment) Moment {
	return Moment{max(a.Step, b.Step), max(a.Reading, b.Reading), max(a.Running, b.Running), max(a.Free, b.Free)}
}

// Add returns the moment at which a timer ends that starts at m. Only its reading and its running time differ from m.
func (m Moment) Add(span trace.Time) Moment {
	m.Reading += span
	m.Running += span
	return m
}

// A Clock measures time as one client does, so drift needs no arithmetic. It has three scales.
//
// A reading is what the client's clock shows. It decides whether a timer may have fired.
//
// The running time decides whether a timer must have fired. It leaves out every delay, which is time by which the
// client is woken later than it has asked: because of a late timer, a pause, a preemption or a jump of its clock. For
// example, a client asks to be woken in 5 ms, and is paused for 1 s. Its reading has then advanced by 1 s, its running
// time by 5 ms, and the other 995 ms are a delay.
//
// The free time decides whether a client with slack must have reacted to an input. It is the running time during which
// no write was pending, because a client with one thread does nothing else while a write blocks.
type Clock struct {
	Step    int64      `state:"neutral: only its order matters"` // the number of the client's current step
	Reading trace.Time `state:"unused: delays of a client"`      // what the client's clock shows
	Highest trace.Time // the highest reading so far; a client may clamp its clock to that
	Running trace.Time

	free    trace.Time `state:"unused: slack"`
	slack   trace.Time
	wake    trace.Time // the reading at which the client has asked to be woken
	resumes trace.Time // the reading until which one of the client's threads is preempted

	delay     trace.Time `state:"unused: slack"` // the sum of the latest delays that were at most a slack apart
	delayedAt trace.Time `state:"unused: slack"` // the running time of the latest delay
	blocked   trace.Time `state:"unused: slack"` // how long writes were last pending without a break
	blockedAt trace.Time `state:"unused: slack"` // the free time at which that was
}

// newClock returns a clock for which the zero Moment is long past.
func newClock(slack trace.Time) Clock {
	return Clock{Step: 1, Running: forever / 4, free: forever / 4, slack: slack}
}

// advance sets the clock to a new reading, and returns how much running time has passed.
func (c *Client) advance(reading trace.Time) (slept trace.Time) {
	c.Reading = reading
	passed := reading - c.Highest
	if passed <= 0 {
		return 0
	}
	slept = c.sleptUntil(reading)
	c.Highest = reading
	c.Running += slept
	switch {
	case !c.HasSlack():
	case !c.IsWriting():
		c.free += slept
	case c.free == c.blockedAt:
		c.blocked += passed
	default:
		c.blocked, c.blockedAt = passed, c.free
	}

	// The first reading is no delay, because a clock may start anywhere.
	if slept < passed && c.Step > 1 {
		c.delay = c.RecentDelay() + passed - slept
		c.delayedAt = c.Running
	}
	return slept
}

// sleptUntil returns the running time that passes until the clock shows a reading. Neither the time of a preemption
// counts, nor the time after the client wanted to be woken.
func (c *Clock) sleptUntil(reading trace.Time) trace.Time {
	return max(0, min(reading, c.wake)-max(c.Highest, c.resumes))
}

// RecentDelay returns the length of the delays that may have come between something that the client has decided, and
// the present event, in which the trace shows it. It is 0 if the latest delay is more than one slack ago.
func (c *Clock) RecentDelay() trace.Time {
	if c.Running-c.delayedAt > c.slack {
		return 0
	}
	return c.delay
}

// Now returns the present moment.
func (c *Clock) Now() Moment { return Moment{c.Step, c.Reading, c.Running, c.free} }

// timerStart returns the start of a timer for a dial, a write or a request that the trace shows now. A thread may have
// started that timer, and then been held up, or have left its bytes in a buffer behind a write that blocks. So the
// reading is that before the recent delays and the recent blocked writes.
func (c *Clock) timerStart() Moment {
	m := c.Now()
	if c.HasSlack() {
		m.Reading -= c.RecentDelay()
		if c.free-c.blockedAt <= c.slack {
			m.Reading -= c.blocked
		}
	}
	return m
}

// at returns the moment at which the clock will show a reading. If the clock has shown it already, the running time of
// the result is the present one.
func (c *Clock) at(reading trace.Time) Moment {
	return Moment{Reading: reading, Running: c.Running + max(0, reading-c.Highest)}
}

// HasSlack reports whether the client may lag behind its inputs, and the trace behind the client. Otherwise the client
// reacts to each input within its step.
func (c *Clock) HasSlack() bool { return c.slack > 0 }

// IsTimerDue reports whether a timer of the client may fire in the current step. The runtime of a client with slack may
// round its timers.
func (c *Clock) IsTimerDue() bool { return c.wake <= c.Highest+min(c.slack, Resolution) }

// MayHavePassed reports whether a timer that was set for span after m may have fired. It compares readings, and serves
// the checks that forbid acting too early.
func (c *Clock) MayHavePassed(m Moment, span trace.Time) bool {
	return c.Highest+Resolution > m.Reading+span
}

// HasPassed reports whether a timer that was set for span after m has surely fired, and the client has had its slack to
// act on it. It compares running times, and serves the checks that forbid acting too late.
func (c *Clock) HasPassed(m Moment, span trace.Time) bool {
	return c.Running > m.Running+span+Resolution+c.slack
}

// Precedes reports whether the client has surely dealt with an input at a before it sees one at b. If neither of two
// inputs precedes the other, they race.
func (c *Clock) Precedes(a, b Moment) bool {
	if c.HasSlack() {
		return a.Free+c.slack+Resolution < b.Free
	}
	return a.Step < b.Step
}

// HasReacted reports whether the client has had the time to react to an input at m.
func (c *Clock) HasReacted(m Moment) bool { return c.Precedes(m, c.Now()) }

// Millis converts the wait or the lease of an event.
func Millis(ms uint32) trace.Time { return trace.Time(ms) * trace.Millisecond }

// CeilSeconds rounds a wait or a lease up to whole seconds, and to at least one, as a client does for the wire.
func CeilSeconds(span trace.Time) trace.Time {
	return max(1, (span+trace.Second-1)/trace.Second) * trace.Second
}
