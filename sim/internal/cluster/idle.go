package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
)

// Idle periods make goroutine leaks detectable. A correct client may keep a goroutine alive after a call or connection
// ends, until some timeout expires, so its goroutine count is meaningful only after a long time without calls. From
// time to time, all callers therefore finish their rounds and wait. The clients then count their goroutines (see
// adapter.Input.Idle), and the workload resumes. A count that keeps growing across idle periods indicates a leak.
//
// Idle periods are modeled as a fault, fault.IdlePeriod, so they are enabled and traced like any other fault.

// Minimum and maximum length of an idle period. Periods that would exceed the maximum are skipped, because an idle
// client may keep dialing a dead node and every dial has to be simulated.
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

// isDue reports whether there have been enough dials or acquires since the baseline to justify another idle period. The
// thresholds grow with the totals, so even a long run has few idle periods.
func (r *idleState) isDue() bool {
	return r.total.dials >= r.baseline.dials+max(4, r.baseline.dials/3) ||
		r.total.acquires >= r.baseline.acquires+max(32, r.baseline.acquires/2)
}

// isDueBeforeClose reports whether a final idle period is worthwhile before closing a client. Any activity since the
// baseline is enough, because its leaks add to the growth already measured. There must have been two earlier idle
// periods, though: the leak detector discards the first measurement and the largest increase, so it needs at least
// three measurements.
func (r *idleState) isDueBeforeClose() bool { return r.count >= 2 && r.total != r.baseline }

// idleLength returns a duration long enough to outlast every call and lease so far, even on a clock running at half
// speed.
func (w *workload) idleLength() clock.Time { return max(idleMin, 2*(w.idle.longest+w.p.Overrun())) }

// postponeForIdle starts and ends idle periods. It is called when v is about to start a round or close its client.
// During an idle period, it postpones v's turn until the earliest time the period could end and returns true. Once the
// period has lasted long enough, it ends the period and lets v proceed.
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
	if !w.healthy { // A fault burst would keep the clients busy.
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

// checkForLeaks asks client c to check for leaks after an idle period. The request is a flag on a Tick input, which
// appears in the trace as an ordinary timer event.
func (cs *clients) checkForLeaks(c int) {
	cs.begin(trace.FaultInjected, c)
	cs.inject(fault.IdlePeriod)
	cs.begin(trace.TimerFired, c)
	cs.emit()
	cs.newInput(adapter.Tick).Idle = true
	cs.step(c)
}
