package workload

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster/config"
)

// scheduleRound schedules v's next acquire. In a closed-loop workload, v waits for the given delay. In an open-loop
// workload, v takes its client's next arrival instead, so acquires keep their pace while other callers are stuck.
func (w *Workload) scheduleRound(v *caller, delay config.Window) {
	v.state = thinking
	if gap := w.p.Workload.ArrivalGap; gap > 0 {
		now := w.env.Now()
		from := max(now, w.nextArrival[v.client])
		delay = config.Window{Min: from - now, Max: from - now + gap}
		w.nextArrival[v.client] = from + gap
		w.env.ExpectWorkUntil(from + gap)
	}
	w.schedule(v, delay)
}

// startRound starts an acquire, unless the workload is over or the caller closes its client instead.
func (w *Workload) startRound(v *caller) {
	// End the workload when a replay runs out of recorded choices. The shrinker truncates recordings, and we do not
	// want to run thousands more operations past the end. In a normal run, Confirm always returns true.
	truncated := w.env.OpsLeft() > 0 && !w.env.Confirm("caller.go-on")
	tooLate := w.p.LastCallAt > 0 && w.env.Now() > w.p.LastCallAt
	tooManySteps := w.p.LastCallStep > 0 && w.env.Step() > w.p.LastCallStep
	if truncated || tooLate || tooManySteps {
		w.env.SpendOps(w.env.OpsLeft())
	}

	switch {
	case !w.hasWork(v):
		w.finish(v)
	case w.MayClose() && w.env.Draws(fault.CallerClose):
		w.CloseClient(v.client, fault.CallerClose)
	default:
		w.acquire(v)
	}
}

// hasWork reports whether v may start another round. In a model checker scope, each caller has its own round limit.
// Otherwise all callers share the Params.Ops budget.
func (w *Workload) hasWork(v *caller) bool { return v.left > 0 || w.env.OpsLeft() > 0 }

// maxDoublings limits how many times a caller's retry delay doubles after NotSent acquires.
const maxDoublings = 5

// backOff makes a caller wait before trying again after a failed acquire. The delay doubles with each NotSent outcome.
// Such calls can fail immediately, so without backoff a single outage could use up all of the run's operations.
func (w *Workload) backOff(v *caller, outcome trace.Outcome) {
	// OpsLeft is always 0 in a model checker scope, so v.unsent stays 0 and does not enlarge the state space.
	if outcome == trace.NotSent && w.env.OpsLeft() > 0 {
		v.unsent = min(v.unsent+1, maxDoublings)
	}
	retry := w.p.Workload.Retry
	w.endRound(v, config.Window{Min: retry.Min << v.unsent, Max: retry.Max << v.unsent})
}

// endRound schedules a caller's next acquire after the given delay. If no work is left or the client is closing, it
// stops the caller instead.
func (w *Workload) endRound(v *caller, delay config.Window) {
	v.joins = 0
	v.repeating = false
	w.idle.busyAt = w.env.Now()
	if !w.hasWork(v) || w.clients.IsClosing(v.client) {
		w.finish(v)
		return
	}
	w.scheduleRound(v, delay)
}

// finish stops a caller that has no work left. When a client's last caller stops, finish advances the recovery phase.
// In runs without a recovery phase, it schedules the client's Close instead.
func (w *Workload) finish(v *caller) {
	w.stop(v)
	w.working[v.client]--
	switch {
	case w.working[v.client] > 0 || w.clients.IsClosing(v.client):
	case w.p.Recovery:
		w.advanceRecovery()
	default:
		w.scheduleClose(v)
	}
}

// stop marks v as finished and cancels its next turn.
func (w *Workload) stop(v *caller) {
	v.state = finished
	w.unschedule(v)
}

// Crashed abandons client c's pending calls and held locks after a crash. Its callers move on to their next round.
func (w *Workload) Crashed(c int) {
	w.recovery.clients[c] = clientRecovery{}
	for k := range w.perClient {
		v := w.of(c, k)
		v.returned, v.keeps = 0, false // The restarted process knows nothing about earlier calls and grants.
		if v.isInRound() {
			v.open, v.keeping = 0, 0
			v.willRepeat = false
			w.endRound(v, w.p.Workload.Think)
		}
	}
}
