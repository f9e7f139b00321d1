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

// A clock measures time as one client does, so drift needs no arithmetic. It has two scales.
//
// A reading is what the client's clock shows. It decides whether the client has acted too early.
//
// The running time decides whether the client is too late. It leaves out every delay, which is time by which the client
// is woken later than it has asked: because of a late timer, a pause, a preemption or a jump of its clock. For example,
// a client asks to be woken in 5 ms, and is paused for 1 s. Its reading has then advanced by 1 s, its running time by
// 5 ms, and the other 995 ms are a delay.
type clock struct {
	steps   int64      // the number of the client's current step
	reading trace.Time // what the client's clock shows
	highest trace.Time // the highest reading so far; a client may clamp its clock to that (rule clock)
	running trace.Time // the running time
	wake    trace.Time // the reading at which the client has asked to be woken
	resumes trace.Time // the reading until which one of the client's threads is preempted

	delay     trace.Time // the sum of the latest series of delays, each within one slack of the one before
	delayedAt trace.Time // the running time of the latest delay
}

// newClock returns a clock for which the zero moment is long past. So a moment that was never set needs no special
// case.
func newClock() clock { return clock{steps: 1, running: forever / 4} }

// A moment is a point in a client's time, on each of the scales of its clock. For the start of a timer, the reading may
// be earlier than the running time suggests, so that each scale errs in the client's favor (see timerStart).
type moment struct {
	steps   int64      `state:"neutral: an order that matters after the step is encoded"`
	reading trace.Time `state:"unused: delays of a client"`
	running trace.Time
}

func (m moment) add(span trace.Time) moment {
	return moment{steps: m.steps, reading: m.reading + span, running: m.running + span}
}

// later returns the later of two moments, separately on each scale.
func later(a, b moment) moment {
	return moment{steps: max(a.steps, b.steps), reading: max(a.reading, b.reading), running: max(a.running, b.running)}
}

// advance sets the clock to a new reading, and divides the time that has passed into running time and delay. It reports
// whether any running time has passed.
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

// sleptUntil returns the running time that passes until the clock shows a reading. Neither the time of a preemption
// counts, nor the time after the client wanted to be woken.
func (c *clock) sleptUntil(reading trace.Time) trace.Time {
	return max(0, min(reading, c.wake)-max(c.highest, c.resumes))
}

// recentDelay returns the length of the delays that may have come between something that a client with slack has done
// and the present event, in which the trace shows it. It is 0 if the latest delay is more than one slack ago.
func (c *client) recentDelay() trace.Time {
	if c.running-c.delayedAt > c.traits.Slack {
		return 0
	}
	return c.delay
}

// now returns the present moment.
func (c *clock) now() moment { return moment{steps: c.steps, reading: c.reading, running: c.running} }

// timerStart returns the start of the timer for a dial, a handshake, a write or a reply that the trace shows now. Its
// reading is the earliest at which the client may have started that timer, and its running time is the latest.
func (c *client) timerStart() moment {
	m := c.now()
	if c.exemptEarlyTimer() {
		m.reading -= c.traits.Slack + c.recentDelay()
	}
	return m
}

// exemptEarlyTimer lets a client with slack start the timer for a dial, a handshake, a write or a reply before the
// trace shows what the timer is for.
//
// For example, a client starts a timer of 1500 ms for a reply, and its writer gets to the request 10 ms later. If no
// reply comes, the client closes the connection 1490 ms after the write. That would be reported as a violation of
// justified-close. The exemption reaches back by one slack plus the recent delays, and ends with the timer.
//
// Test trace: "passes by timer-started-early" in testdata/causes.txt.
func (c *client) exemptEarlyTimer() bool { return c.exempt("timer-started-early", c.hasSlack()) }

// replyTimerStart is like timerStart, for the timer that limits the reply to the request in e.
func (c *client) replyTimerStart(e *trace.Event) moment {
	start := c.timerStart()
	conn := c.conn(e.Conn)
	if c.exemptQueuedBehindWrite(conn) {
		// The request cannot have waited before the client needed it, nor before the writes in its way began.
		queuedSince := max(c.neededSince(e), conn.busyAt.reading)
		start.reading = min(start.reading, queuedSince)
	}
	return start
}

// neededSince returns the reading since which the client may have wanted to write the request in e. It returns that of
// never if the trace shows no reason for the request.
func (c *client) neededSince(e *trace.Event) trace.Time {
	since := never.reading
	if e.Frame == wire.OpRelease {
		// A release needs no open call: it may be that of an orphan, or have outlived its call.
		since = c.backgroundSince(releaseOf(e)).reading
	}
	if call := c.call(e.Op); call != nil {
		since = min(since, call.changedAt.reading)
	}
	return since
}

// exemptQueuedBehindWrite lets a client with slack start the timer for a reply while the request still waits behind
// other writes on conn. The same holds for a request that takes several writes, which the trace shows with the last.
//
// For example, a client with a ReplyTimeout of 500 ms queues a release and starts its timer, while an earlier write
// blocks for 400 ms. If no reply comes, the client closes the connection only 100 ms after the release was written.
// That would be reported as a violation of justified-close. The exemption ends once conn has been idle for one slack:
// a request that is written after that has not waited for a write.
//
// Test trace: "passes by queued-behind-write" in testdata/causes.txt.
func (c *client) exemptQueuedBehindWrite(conn *conn) bool {
	return c.exempt("queued-behind-write", c.hasSlack() && !c.hasReacted(conn.idleAt))
}

// at returns the moment at which the clock will show a reading. If the clock has shown it already, the running time of
// the result is the present one.
func (c *clock) at(reading trace.Time) moment {
	return moment{reading: reading, running: c.running + max(0, reading-c.highest)}
}

// mayHavePassed reports whether a timer that was set for span after m may have fired. It compares readings, and serves
// the checks that forbid acting too early.
func (c *clock) mayHavePassed(m moment, span trace.Time) bool {
	return c.highest+resolution > m.reading+span
}

// hasPassed reports whether a timer that was set for span after m has surely fired, and the client has had its slack to
// act on it. It compares running times, and serves the checks that forbid acting too late.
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

// ceilSeconds rounds a wait or a lease up to whole seconds, and to at least one, as a client does for the wire (rule
// seconds).
func ceilSeconds(ms uint32) trace.Time { return trace.Time(max(1, (ms+999)/1000)) * trace.Second }
