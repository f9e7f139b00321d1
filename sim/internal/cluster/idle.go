package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
)

// Idle periods make goroutine leaks detectable. Even a correct client may leave a goroutine waiting on a timeout after
// its call or connection has ended, so goroutine counts are meaningful only after a long time without calls. The
// workload therefore stops making calls from time to time. At the end of each such period, the clients count their
// goroutines (see adapter.Input.Idle). A count that keeps growing from one period to the next indicates a leak.
//
// Idle periods are modeled as a fault, fault.IdlePeriod, so they are enabled and traced like any other fault.

// Minimum and maximum length of an idle period. A period that would exceed the maximum is skipped as too expensive to
// simulate, because even an idle client may keep redialing a dead node.
const (
	idleMin = 30 * clock.Second
	idleMax = 15 * 60 * clock.Second
)

// idleState tracks a run's idle periods.
type idleState struct {
	begun bool // an idle period is in progress, so callers must not start new rounds
	count int  // number of completed idle periods

	total    activity // client activity since the start of the run
	baseline activity // value of total when the last idle period ended or was skipped

	busyAt  clock.Time // when a caller was last seen busy or the idle period began, whichever is later
	longest clock.Time // largest wait+lease of any acquire so far
}

// activity counts the client operations that could leak resources.
type activity struct{ dials, acquires int }

// noteDial counts a dial.
func (r *idleState) noteDial() { r.total.dials++ }

// noteAcquire counts an acquire with the given wait and lease, in milliseconds.
func (r *idleState) noteAcquire(wait, lease uint32) {
	r.total.acquires++
	r.longest = max(r.longest, (clock.Time(wait)+clock.Time(lease))*clock.Millisecond)
}

// isDue reports whether the clients have made enough dials or acquires since the last idle period to justify another.
// The required number grows as the run goes on, so even a long run has few idle periods.
func (r *idleState) isDue() bool {
	return r.total.dials >= r.baseline.dials+max(4, r.baseline.dials/3) ||
		r.total.acquires >= r.baseline.acquires+max(32, r.baseline.acquires/2)
}

// isDueBeforeClose reports whether to take one last idle period to check for leaks before closing a client.
//
// The leak detector samples the goroutine count once per idle period. It needs at least three samples, because it
// ignores the first sample and the largest increase. If we already have two, even one new dial or acquire justifies a
// final sample, since any leak adds to the growth seen so far.
func (r *idleState) isDueBeforeClose() bool { return r.count >= 2 && r.total != r.baseline }

// idleLength returns how long an idle period must last for all earlier calls and leases to expire, even if a client's
// clock runs at half speed.
func (w *workload) idleLength() clock.Time { return max(idleMin, 2*(w.idle.longest+w.p.Overrun())) }

// postponeForIdle delays caller v's next acquire or Close until the current idle period is expected to end. It returns
// false if v need not wait. It also starts and ends idle periods as they come due.
func (w *workload) postponeForIdle(v *caller) (postponed bool) {
	r := &w.idle
	if !r.begun {
		w.maybeBeginIdle(v)
	}
	if !r.begun {
		return false
	}

	// The idle period is timed from when the last caller finishes its round.
	now := w.queue.Now()
	if slices.ContainsFunc(w.all, caller.isInRound) {
		r.busyAt = now
	}
	left := r.busyAt + w.idleLength() - now
	if left <= 0 {
		w.endIdle()
		return false
	}

	w.expectWorkUntil(now + left)
	w.schedule(v, Window{Min: left, Max: left + w.p.Workload.Think.Max})
	return true
}

// maybeBeginIdle randomly decides whether to start an idle period on v's turn, if one is due and conditions allow it.
func (w *workload) maybeBeginIdle(v *caller) {
	if !w.enabled(fault.IdlePeriod) {
		return
	}
	if !w.healthy { // The clients must be idle too, but a fault burst would keep them busy.
		return
	}

	r := &w.idle
	due := r.isDue()
	if v.state == closing {
		due = r.isDueBeforeClose()
	}
	if !due || w.idleLength() > idleMax {
		return
	}

	// Advance the baseline even if the idle period is skipped, to avoid drawing again on every turn.
	r.baseline = r.total
	r.busyAt = w.queue.Now()
	r.begun = w.draws(fault.IdlePeriod)
}

// endIdle ends the idle period and asks every open client to check for leaks.
func (w *workload) endIdle() {
	r := &w.idle
	r.begun = false
	r.count++
	r.baseline = r.total
	for c := range w.clients.all {
		if !w.clients.all[c].closing {
			w.clients.checkForLeaks(c)
		}
	}
}

// checkForLeaks asks client c to check for leaks after an idle period. It does so by sending a Tick input with the Idle
// flag set, so the trace shows an ordinary timer event.
func (cs *clients) checkForLeaks(c int) {
	cs.begin(trace.FaultInjected, c)
	cs.inject(fault.IdlePeriod)
	cs.begin(trace.TimerFired, c)
	cs.emit()
	cs.newInput(adapter.Tick).Idle = true
	cs.step(c)
}
