package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
)

// A correct client may keep a goroutine after a call or a connection has ended, until some timeout passes. So a leak
// can be told apart only in a client that has been idle for long. A rest provides that: now and then all callers finish
// their rounds and pause. At the end of the pause the clients are told to take stock, that is, to count their
// goroutines (see adapter.Input.Rested), and the work goes on. A client leaks if the count keeps growing from rest to
// rest.
//
// Rests are in the table of faults, as fault.Rest, so that a run turns them on and traces them like any fault.

// The bounds on the length of a rest. A run that would need a longer rest has none, because an idle client may keep
// dialing a node that is down, and all those dials would have to be simulated.
const (
	restMin = 30 * clock.Second
	restMax = 15 * 60 * clock.Second
)

// rest is the state of the rests of one run.
type rest struct {
	begun bool // a rest is under way, so the callers start no further round
	count int  // how many rests are over

	total    activity // what the clients have done in the whole run
	baseline activity // the total when the latest rest ended, or was due and did not take place

	busyAt  clock.Time // when a caller was last seen in a round, or when the rest began if that is later
	longest clock.Time // the longest sum of the wait and the lease of an acquire
}

// activity counts the things that the clients of a run have done, each of which could leak something.
type activity struct{ dials, acquires int }

// noteDial counts a dial.
func (r *rest) noteDial() { r.total.dials++ }

// noteAcquire counts an acquire with the given wait and lease, in milliseconds.
func (r *rest) noteAcquire(wait, lease uint32) {
	r.total.acquires++
	r.longest = max(r.longest, (clock.Time(wait)+clock.Time(lease))*clock.Millisecond)
}

// isDue reports whether the clients have dialed or acquired enough since the baseline for another rest. The intervals
// grow with the totals, so that a long run has few rests.
func (r *rest) isDue() bool {
	return r.total.dials >= r.baseline.dials+max(4, r.baseline.dials/3) ||
		r.total.acquires >= r.baseline.acquires+max(32, r.baseline.acquires/2)
}

// isDueBeforeClose reports whether a last rest is worth taking before a client is closed. Any activity since the
// baseline is enough, because what it has leaked adds to the growth that earlier rests have measured. But two rests
// must have come before: the check ignores the first measurement and the largest rise, so it needs three to find a
// leak.
func (r *rest) isDueBeforeClose() bool { return r.count >= 2 && r.total != r.baseline }

// restLength returns a time that outlasts every call and lease so far, even on a clock that runs at half speed.
func (w *workload) restLength() clock.Time { return max(restMin, 2*(w.rest.longest+w.p.Overrun())) }

// postponeForRest is called when v is about to start a round or to close its client. These are the moments at which
// rests begin and end. If a rest is under way, or begins now, postponeForRest moves the turn of v to the earliest time
// at which the rest can be over, and returns true. If the rest has lasted long enough, it ends it and lets v go ahead.
func (w *workload) postponeForRest(v *caller) (postponed bool) {
	r := &w.rest
	if !r.begun {
		w.maybeBeginRest(v)
	}
	if !r.begun {
		return false
	}

	// The length of the rest counts from the moment when the last caller has finished its round.
	now := w.queue.Now()
	if slices.ContainsFunc(w.all, caller.isInRound) {
		r.busyAt = now
	}
	left := r.busyAt + w.restLength() - now
	if left <= 0 {
		w.endRest()
		return false
	}

	w.expectWorkUntil(now + left)
	w.schedule(v, Window{Min: left, Max: left + w.p.Workload.Think.Max})
	return true
}

// maybeBeginRest draws whether a rest begins in the turn of v, provided that one is due and possible.
func (w *workload) maybeBeginRest(v *caller) {
	if !w.enabled(fault.Rest) {
		return
	}
	if !w.healthy { // The faults of a burst would keep the clients busy.
		return
	}

	r := &w.rest
	due := r.isDue()
	if v.state == closing {
		due = r.isDueBeforeClose()
	}
	if !due || w.restLength() > restMax {
		return
	}

	// The baseline moves even if no rest begins, so that the draw is not repeated in every turn.
	r.baseline = r.total
	r.busyAt = w.queue.Now()
	r.begun = w.draws(fault.Rest)
}

// endRest ends the rest, and makes every client that is still in use take stock.
func (w *workload) endRest() {
	r := &w.rest
	r.begun = false
	r.count++
	r.baseline = r.total
	for c := range w.clients.all {
		if !w.clients.all[c].closing {
			w.clients.takeStock(c)
		}
	}
}

// takeStock tells client c that it has rested, so that it looks for leaks. The news travels as a flag on a tick, which
// the trace shows like any other firing of the client's timer.
func (cs *clients) takeStock(c int) {
	cs.begin(trace.FaultInjected, c)
	cs.inject(fault.Rest)
	cs.begin(trace.TimerFired, c)
	cs.emit()
	cs.newInput(adapter.Tick).Rested = true
	cs.step(c)
}
