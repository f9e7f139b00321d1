package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/clock"
)

// A correct client may keep a goroutine or some memory for a while after a call or a connection has ended, until some
// timeout. So only a client at rest shows what it has leaked. Now and then all callers finish their rounds and pause.
// Then the clients are told to take stock (see adapter.Input.Rested), and the work goes on.

// The bounds on the length of a rest. A run that would need a longer one has none, because an idle client may keep
// dialing a node that is down.
const (
	restMin = 30 * clock.Second
	restMax = 15 * 60 * clock.Second
)

// rest is the state of the rests of one run.
type rest struct {
	begun       bool       // the callers start no further round
	count       int        // rests that are over
	now, before work       // what has been done so far, and up to the latest opportunity for a rest
	busyAt      clock.Time // when a round last ended, or else when the rest began
	longest     clock.Time // the longest sum of the wait and the lease of an acquire
}

// work counts what the clients of a run have done that could leak.
type work struct{ dials, acquires int }

// noteAcquire counts an acquire with the given terms, in milliseconds.
func (r *rest) noteAcquire(wait, lease uint32) {
	r.now.acquires++
	r.longest = max(r.longest, (clock.Time(wait)+clock.Time(lease))*clock.Millisecond)
}

// isDue reports whether enough has been done since the latest rest. The intervals grow, so that a long run has few.
func (r *rest) isDue(closing bool) bool {
	if closing { // what has leaked since the latest rest still adds to the evidence
		return r.count >= 2 && r.now != r.before
	}
	return r.now.dials >= r.before.dials+max(4, r.before.dials/3) ||
		r.now.acquires >= r.before.acquires+max(32, r.before.acquires/2)
}

// restLength returns a time that outlasts every call and lease so far, even on a clock that runs at half speed.
func (w *workload) restLength() clock.Time { return max(restMin, 2*(w.rest.longest+w.p.Overrun())) }

// rests reports whether v has to wait for the end of a rest, instead of starting a round or closing its client. If so,
// it schedules another turn. It also begins and ends the rests.
func (w *workload) rests(v *caller) bool {
	r := &w.rest
	if !r.begun && !w.beginRest(v) {
		return false
	}

	now := w.queue.Now()
	if slices.ContainsFunc(w.all, caller.isInRound) {
		r.busyAt = now
	}
	if left := r.busyAt + w.restLength() - now; left > 0 {
		w.extendDeadline(now + left)
		w.schedule(v, Window{Min: left, Max: left + w.p.Workload.Think.Max})
		return true
	}

	r.begun = false
	r.count++
	r.before = r.now
	for c := range w.clients.all {
		if !w.clients.all[c].closing {
			w.clients.takeStock(c)
		}
	}
	return false
}

// beginRest begins a rest if one is due and the fault strikes, and reports whether it did.
func (w *workload) beginRest(v *caller) bool {
	r := &w.rest
	if !w.enabled(fault.Rest) || !w.healed || !r.isDue(v.state == closing) || w.restLength() > restMax {
		return false
	}
	r.before = r.now
	r.busyAt = w.queue.Now()
	r.begun = w.draws(fault.Rest)
	return r.begun
}

func (v caller) isInRound() bool { return v.open != 0 || v.state == holding }

// takeStock tells client c that it has rested.
func (cs *clients) takeStock(c int) {
	cs.begin(trace.FaultInjected, c)
	cs.inject(fault.Rest)
	cs.begin(trace.TimerFired, c)
	cs.emit()
	cs.newInput(adapter.Tick).Rested = true
	cs.step(c)
}
