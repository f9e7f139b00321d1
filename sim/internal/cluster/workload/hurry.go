package workload

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
)

// MaybeHurryCaller may bring a caller's next action forward so that it happens while one of client c's goroutines is
// preempted. Callers act infrequently, so a call, cancellation or Close would almost never coincide with a preemption
// by chance.
func (w *Workload) MaybeHurryCaller(c int, pause trace.Time) {
	// In an idle period or the recovery phase, callers wait on purpose so that the client's timers can expire.
	if w.idle.begun || w.recovery.inProgress() {
		return
	}
	if w.env.DrawOutcome(fault.CallInPreemption, w.clients.RaceRate(c, fault.CallInPreemption), 1) == 0 {
		return
	}

	// Let a finished caller make one extra acquire during shutdown, when few callers are left to race with Close. Allow
	// only one such acquire at a time to avoid a chain reaction: it can be preempted several times, and each preemption
	// could start another acquire.
	callers := w.all[c*w.perClient:][:w.perClient]
	acquires := func(v caller) bool { return v.state == acquiring || v.state == acquiringLate }
	mayAcquireLate := w.clients.IsShuttingDown(c) && !slices.ContainsFunc(callers, acquires)

	k := w.env.ChooseWhere("caller.hurried", len(callers), func(k int) bool {
		switch v := &callers[k]; v.state {
		case finished:
			return mayAcquireLate
		default:
			return w.env.Armed(env.CallerTurn, w.slotOf(v))
		}
	})
	if k < 0 {
		return
	}

	w.clients.Begin(trace.FaultInjected, c)
	w.env.Inject(fault.CallInPreemption)
	v := &callers[k]
	if v.state == finished {
		v.state = acquiringLate
	}
	// Use only half of the pause, because it is measured on the client's clock, which may run fast.
	w.schedule(v, config.Window{Max: pause / 2})
}
