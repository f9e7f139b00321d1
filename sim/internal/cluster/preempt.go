package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// In a guest (a Go client running as WebAssembly), goroutines normally run until they block, which hides races. The
// Switch fault preempts the running goroutine so that another can run.
//
// A goroutine can be preempted only at a preemption point, of which there are two kinds. A sync point comes just before
// the goroutine takes a lock, waits, or uses a channel or atomic variable. The other points are mostly function
// entries. The next preemption is specified as a distance, such as "the third sync point from now".
//
// Distance and Preempted are callbacks from client code into the simulator. They therefore call [env.leave] on entry
// and [env.enter] on return, the reverse of the usual order.

// distanceBounds lists upper bounds for the preemption distance. The preempter picks a random bound and then a random
// distance from 1 to that bound.
//
// Most entries count only sync points. A step has few sync points, and preempting at the right one exposes nearly any
// race. The remaining entries count other points, mostly function calls. These bounds vary widely because some clients
// call many small functions for parsing or logging.
var distanceBounds = [...]adapter.Distance{
	{Points: 2, Sync: true}, {Points: 4, Sync: true}, {Points: 4, Sync: true}, {Points: 8, Sync: true},
	{Points: 8, Sync: true}, {Points: 32, Sync: true}, {Points: 16}, {Points: 64}, {Points: 1024},
}

// distanceLabel labels the draw that picks a preemption distance within the chosen bound.
const distanceLabel = "client.switch-distance"

// A preempter decides where to preempt one client's goroutines. It implements [adapter.Preempter].
type preempter struct {
	*clients
	client int
}

// isShuttingDown reports whether the client's Close call is in progress.
func (p preempter) isShuttingDown() bool { return p.all[p.client].closing && !p.all[p.client].closed }

// raceRate returns the current probability of f, a fault that provokes races. While the client is shutting down, any
// nonzero probability is raised to 100%. Shutdown happens only once per client, so its races would otherwise rarely be
// tested.
func (p preempter) raceRate(f fault.Fault) uint16 {
	rate := p.rate(f)
	if rate > 0 && p.isShuttingDown() {
		return choice.ProbOne
	}
	return rate
}

// Distance randomly chooses how many preemption points the client will pass before it is preempted. A zero result means
// no preemption. The client calls Distance at the start of each step and after each preemption.
//
// The step may end before the chosen point is reached, so nothing appears in the trace until the client calls
// Preempted.
func (p preempter) Distance() (d adapter.Distance) {
	p.leave()
	scheduler := p.withStream(choice.Schedule)
	rate := p.raceRate(fault.Switch)
	if outcome := scheduler.drawOutcomeAt(rate, p.src, fault.Switch, len(distanceBounds)); outcome > 0 {
		bound := distanceBounds[outcome-1]
		d.Sync = bound.Sync
		d.Points = 1 + scheduler.choose(distanceLabel, bound.Points)
	}
	if l, ok := p.src.(*Locator); ok && rate > 0 {
		d = l.begin(d)
	}
	p.enter()
	return d
}

// Passes is called when the client is about to be preempted. If it returns true, the client keeps running and asks
// again at the next preemption point. This lets a [Locator] choose the exact location. Without a Locator, Passes always
// returns false.
func (p preempter) Passes(point adapter.PreemptionPoint) bool {
	l, ok := p.src.(*Locator)
	return ok && l.passes(point)
}

// Preempted records that a goroutine was preempted at the point chosen by Distance. The where argument names the
// function that the goroutine was about to call. The pause is measured on the client's clock, and is 0 if the goroutine
// only yields.
func (p preempter) Preempted(where string, pause trace.Time) {
	p.leave()
	if l, ok := p.src.(*Locator); ok {
		l.preempted()
	}
	e := p.begin(trace.FaultInjected, p.client)
	e.Word = []byte(where)
	e.Pause = pause
	p.inject(fault.Switch)
	if pause > 0 {
		p.maybeHurryCaller(pause)
		p.maybeCancelAtGrant(p.client, pause)
	}
	p.enter()
}

// maybeHurryCaller may bring a caller's next action forward so that it happens while one of the client's goroutines is
// preempted. Callers act infrequently, so a call, cancellation or Close would almost never coincide with a preemption
// by chance.
func (p preempter) maybeHurryCaller(pause trace.Time) {
	w := p.workload
	// In an idle period or the recovery phase, callers wait on purpose so that the client's timers can expire.
	if w.idle.begun || w.recovery.inProgress() {
		return
	}
	if w.drawOutcomeAt(p.raceRate(fault.CallInPreemption), p.src, fault.CallInPreemption, 1) == 0 {
		return
	}

	// Let a finished caller make one extra acquire during shutdown, when few callers are left to race with Close. Allow
	// only one such acquire at a time to avoid a chain reaction: it can be preempted several times, and each preemption
	// could start another acquire.
	callers := w.all[p.client*w.perClient:][:w.perClient]
	acquires := func(v caller) bool { return v.state == acquiring || v.state == acquiringLate }
	mayAcquireLate := p.isShuttingDown() && !slices.ContainsFunc(callers, acquires)

	k := w.chooseWhere("caller.hurried", len(callers), func(k int) bool {
		switch v := &callers[k]; v.state {
		case finished:
			return mayAcquireLate
		default:
			return w.queue.Armed(w.slotOf(v))
		}
	})
	if k < 0 {
		return
	}

	p.begin(trace.FaultInjected, p.client)
	p.inject(fault.CallInPreemption)
	v := &callers[k]
	if v.state == finished {
		v.state = acquiringLate
	}
	// Use only half of the pause, because it is measured on the client's clock, which may run fast.
	w.schedule(v, Window{Max: pause / 2})
}

// maybeCancelAtGrant may cancel an acquire just as its grant arrives. It is called when one of client c's goroutines or
// threads is preempted. Only then can a cancellation race with a grant, because the client otherwise handles one input
// at a time.
func (cs *clients) maybeCancelAtGrant(c int, pause trace.Time) {
	w := cs.workload
	if w.rate(fault.CancelAtGrant) == 0 {
		return
	}
	v := w.findCaller(c, func(v *caller) bool {
		if v.state != acquiring {
			return false
		}
		// Look for an acquire that the server has already granted. If the client is a real process, also accept an
		// acquire of a free lock, which is about to be granted. Real processes are preempted only while sending, before
		// the server sees the request.
		lock := &cs.servers.server.Locks[v.key]
		if !lock.Held {
			return cs.p.Traits.Sockets
		}
		return cs.owners[lock.Owner] == ownerEntry{client: int16(c), op: trace.OpOf(v.index, trace.PartAcquire)}
	})
	if v != nil && w.draws(fault.CancelAtGrant) {
		v.cancelledBy = fault.CancelAtGrant
		// Use only half of the pause, because it is measured on the client's clock, which may run fast.
		w.schedule(v, Window{Max: pause / 2})
	}
}
