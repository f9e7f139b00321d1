package workload

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/env"
)

// MayClose reports whether a fault may close a client before its callers are done. A closed client never reopens, so
// closing it too soon would waste most of a long run. An early close is therefore allowed only near the end of the
// workload.
func (w *Workload) MayClose() bool { return w.env.OpsLeft() <= 100 }

// scheduleClose schedules v to close its client, which has no work left.
func (w *Workload) scheduleClose(v *caller) {
	v.state = closing
	w.schedule(v, cmp.Or(w.p.Workload.CloseIn, w.p.Workload.Think))
}

// CloseClient stops client c's idle callers and calls Close. If the client has no Close method, CloseClient terminates
// its process instead. The argument f is the fault that caused an early close, or fault.None.
func (w *Workload) CloseClient(c int, f fault.Fault) {
	w.clients.MarkClosing(c)
	if w.areAllClosing() {
		// Extend the run's time limit, because leases may take hours to expire. We do this only once all clients are
		// closing. Otherwise we might simulate a stuck client for hours before reporting it.
		w.env.ExpectWorkUntil(w.env.Now() + 2*clock.Time(w.p.Workload.LeaseMax)*clock.Millisecond)
	}
	cancels := f != fault.None && w.p.Workload.CancelsOnClose && w.env.Enabled(fault.Cancel)
	for k := range w.perClient {
		switch v := w.of(c, k); {
		case v.isBetweenCalls():
			w.stopCaller(v)
		case cancels && v.state == acquiring && !v.attempts.cancelled:
			w.unschedule(v) // The cancellation may also have been scheduled for later.
			w.cancelAcquire(v)
		}
	}
	// A recovery turn waits for every open client, so closing this client may let the next turn begin.
	if w.p.Recovery && w.recovery.stage != afterRecovery {
		w.advanceRecovery()
	}
	if !w.p.Traits.Shutdown {
		w.clients.Stop(c)
		return
	}
	v := w.of(c, 0)
	w.makeCall(v, &call{Kind: adapter.Shutdown, Op: trace.CloseOp, timeout: w.p.Workload.CloseDeadline, fault: f})

	// Only caller 0 ever calls Close a second time, and only if it has finished its work.
	if v.state == finished && w.env.Draws(fault.CloseAgain) {
		v.state = closingAgain
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// areAllClosing reports whether every client is closing or closed.
func (w *Workload) areAllClosing() bool {
	for c := range w.p.Clients {
		if !w.clients.IsClosing(c) {
			return false
		}
	}
	return true
}

// stopCaller stops a caller from making further calls because its client is closing. Under the CallAfterClose fault,
// the caller makes one more call instead: a release if it holds a lock, or an acquire otherwise.
func (w *Workload) stopCaller(v *caller) {
	if v.state == holding && v.promised {
		return // Close waits for this caller, which releases its lock on schedule.
	}
	if !w.env.MaybeInject(fault.CallAfterClose, env.NoTarget) {
		w.stop(v)
		return
	}
	if v.state != holding {
		v.state = acquiringLate
	}
	w.schedule(v, w.p.Workload.CancelIn)
}

// closeAgain closes v's client a second time, which must have no effect, and then tries to use it.
func (w *Workload) closeAgain(v *caller) {
	v.state = finished
	w.makeCall(v, &call{Kind: adapter.Shutdown, Op: trace.CloseOp, fault: fault.CloseAgain})
	if w.hasWork(v) {
		w.acquire(v)
	}
}
