package workload

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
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

	acquires int      // acquires since the start of the run
	baseline activity // the total activity when the last idle period ended or was skipped

	busyAt  clock.Time // when a caller was last seen busy or the idle period began, whichever is later
	longest clock.Time // largest wait+lease of any acquire so far
}

// activity counts the client operations that could leak resources.
type activity struct{ dials, acquires int }

// totalActivity returns the clients' activity since the start of the run.
func (w *Workload) totalActivity() activity { return activity{w.clients.Dials(), w.idle.acquires} }

// noteAcquire counts an acquire with the given wait and lease, in milliseconds.
func (r *idleState) noteAcquire(wait, lease uint32) {
	r.acquires++
	r.longest = max(r.longest, (clock.Time(wait)+clock.Time(lease))*clock.Millisecond)
}

// isDue reports whether the clients have made enough dials or acquires since the last idle period to justify another.
// The required number grows as the run goes on, so even a long run has few idle periods.
func (r *idleState) isDue(total activity) bool {
	return total.dials >= r.baseline.dials+max(4, r.baseline.dials/3) ||
		total.acquires >= r.baseline.acquires+max(32, r.baseline.acquires/2)
}

// isDueBeforeClose reports whether to take one last idle period to check for leaks before closing a client.
//
// The leak detector samples the goroutine count once per idle period. It needs at least three samples, because it
// ignores the first sample and the largest increase. If we already have two, even one new dial or acquire justifies a
// final sample, since any leak adds to the growth seen so far.
func (r *idleState) isDueBeforeClose(total activity) bool { return r.count >= 2 && total != r.baseline }

// idleLength returns how long an idle period must last for all earlier calls and leases to expire, even if a client's
// clock runs at half speed.
func (w *Workload) idleLength() clock.Time { return max(idleMin, 2*(w.idle.longest+w.p.Overrun())) }

// postponeForIdle delays caller v's next acquire or Close until the current idle period is expected to end. It returns
// false if v need not wait. It also starts and ends idle periods as they come due.
func (w *Workload) postponeForIdle(v *caller) (postponed bool) {
	r := &w.idle
	if !r.begun {
		w.maybeBeginIdle(v)
	}
	if !r.begun {
		return false
	}

	// The idle period is timed from when the last caller finishes its round.
	now := w.env.Now()
	if slices.ContainsFunc(w.all, caller.isInRound) {
		r.busyAt = now
	}
	left := r.busyAt + w.idleLength() - now
	if left <= 0 {
		w.endIdle()
		return false
	}

	w.env.ExpectWorkUntil(now + left)
	w.schedule(v, config.Window{Min: left, Max: left + w.p.Workload.Think.Max})
	return true
}

// maybeBeginIdle randomly decides whether to start an idle period on v's turn, if one is due and conditions allow it.
func (w *Workload) maybeBeginIdle(v *caller) {
	if !w.env.Enabled(fault.IdlePeriod) {
		return
	}
	if !w.env.Healthy() { // The clients must be idle too, but a fault burst would keep them busy.
		return
	}

	r := &w.idle
	due := r.isDue(w.totalActivity())
	if v.state == closing {
		due = r.isDueBeforeClose(w.totalActivity())
	}
	if !due || w.idleLength() > idleMax {
		return
	}

	// Advance the baseline even if the idle period is skipped, to avoid drawing again on every turn.
	r.baseline = w.totalActivity()
	r.busyAt = w.env.Now()
	r.begun = w.env.Draws(fault.IdlePeriod)
}

// endIdle ends the idle period and asks every open client to check for leaks.
func (w *Workload) endIdle() {
	r := &w.idle
	r.begun = false
	r.count++
	r.baseline = w.totalActivity()
	for c := range w.p.Clients {
		if !w.clients.IsClosing(c) {
			w.clients.CheckForLeaks(c)
		}
	}
}
