package invariant

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

const (
	// resolution is by how much a timer may miss its limit in either direction, because it counts whole milliseconds.
	resolution = trace.Millisecond
	// forever is longer than any run. Three of them can be added without an overflow.
	forever trace.Time = 1 << 61
)

// never is a moment that does not come.
var never = moment{reading: 2 * forever, running: 2 * forever}

// A clock measures time as one client does, so drift needs no arithmetic.
//
// A client is never to blame if it is woken later than it asked, be it for a late timer, a pause, a preemption or
// a jump of its clock. So what it must do in time is measured in running time, which leaves out those delays. What it
// must not do too early is measured in readings, which include them.
type clock struct {
	steps   int64      // the number of the client's current step
	reading trace.Time // what its clock shows
	highest trace.Time // the most that it has shown; a client may clamp its clock to that (rule clock)
	running trace.Time // how long the client has slept by its own choice
	wake    trace.Time // the reading at which it has asked to be woken
	resumes trace.Time // the reading until which one of its threads is preempted

	delay     trace.Time // the sum of the latest delays that lie within the client's slack of each other
	delayedAt trace.Time // the running time of the last of them
}

// newClock returns a clock for which the zero moment is long past.
func newClock() clock { return clock{steps: 1, running: forever / 4} }

// A moment is a point in a client's time.
type moment struct {
	steps   int64      `state:"neutral: an order that matters after the step is encoded"`
	reading trace.Time `state:"unused: delays of a client"`
	running trace.Time
}

func (m moment) add(span trace.Time) moment {
	return moment{steps: m.steps, reading: m.reading + span, running: m.running + span}
}

func later(a, b moment) moment {
	return moment{steps: max(a.steps, b.steps), reading: max(a.reading, b.reading), running: max(a.running, b.running)}
}

// advance sets the clock to a new reading, and reports whether any running time has passed.
func (c *client) advance(reading trace.Time) bool {
	c.reading = reading
	passed := reading - c.highest
	if passed <= 0 {
		return false
	}
	slept := c.sleptUntil(reading)
	c.highest = reading
	c.running += slept

	// The first reading is no delay, because a clock may start anywhere.
	if slept < passed && c.steps > 1 {
		c.delay = c.recentDelay() + passed - slept
		c.delayedAt = c.running
	}
	return slept > 0
}

// sleptUntil returns the running time that passes until the clock shows a reading.
func (c *clock) sleptUntil(reading trace.Time) trace.Time {
	return max(0, min(reading, c.wake)-max(c.highest, c.resumes))
}

func (c *client) recentDelay() trace.Time {
	if c.running-c.delayedAt > c.traits.Slack {
		return 0
	}
	return c.delay
}

// now returns the moment of an input.
func (c *clock) now() moment { return moment{steps: c.steps, reading: c.reading, running: c.running} }

// begun returns the moment at which the timer of a dial, a handshake, a write or a reply starts.
func (c *client) begun() moment {
	m := c.now()
	if c.exemptEarlyTimer() {
		m.reading -= c.traits.Slack + c.recentDelay()
	}
	return m
}

// exemptEarlyTimer applies to such a timer of a client with slack, which may have started it before the trace shows
// anything. It allows one slack, and the delays within that.
func (c *client) exemptEarlyTimer() bool { return c.exempt("timer-started-early", c.hasSlack()) }

// handedOver returns the moment at which the timer for the reply to the request in e starts.
func (c *client) handedOver(e *trace.Event) moment {
	m := c.begun()
	conn := c.conn(e.Conn)
	if !c.exemptQueuedBehindWrite(conn) {
		return m
	}

	since := never
	if e.Frame == wire.OpRelease {
		since = c.backgroundSince(releaseOf(e))
	}
	if call := c.call(e.Op); call != nil {
		since.reading = min(since.reading, call.changedAt.reading)
	}
	m.reading = min(m.reading, max(since.reading, conn.busyAt.reading))
	return m
}

// exemptQueuedBehindWrite applies to a request that follows other writes without a break, or is completed by the last
// of them. A client with slack may have passed it to the connection, and started its timer, at any time during those.
func (c *client) exemptQueuedBehindWrite(conn *conn) bool {
	return c.exempt("queued-behind-write", c.hasSlack() && !c.hasReacted(conn.idleAt))
}

// at returns the moment at which the clock shows a reading, or the present if it has done so already.
func (c *clock) at(reading trace.Time) moment {
	return moment{reading: reading, running: c.running + max(0, reading-c.highest)}
}

// mayHavePassed reports whether a timer that was set for span after m may have fired.
func (c *clock) mayHavePassed(m moment, span trace.Time) bool {
	return c.highest+resolution > m.reading+span
}

// hasPassed reports whether the client has had time to act on a timer that was set for span after m.
func (c *client) hasPassed(m moment, span trace.Time) bool {
	return c.running > m.running+span+resolution+c.traits.Slack
}

// hasReacted reports whether the client has had time to react to an input at m: its slack, or else the rest of that
// step.
func (c *client) hasReacted(m moment) bool {
	if c.hasSlack() {
		return c.hasPassed(m, 0)
	}
	return c.steps > m.steps
}

// hasSlack reports whether the client may lag behind its inputs, and so may handle them in another order.
func (r *run) hasSlack() bool { return r.traits.Slack > 0 }

func millis(ms uint32) trace.Time { return trace.Time(ms) * trace.Millisecond }

// wholeSeconds rounds a wait or a lease up to what the wire can express, and to at least a second (rule seconds).
func wholeSeconds(ms uint32) trace.Time { return trace.Time(max(1, (ms+999)/1000)) * trace.Second }
