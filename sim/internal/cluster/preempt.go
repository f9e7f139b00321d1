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
// A goroutine can be preempted only at a preemption point. Sync points come just before it takes a lock, waits, or uses
// a channel or atomic variable. The remaining points are mostly function entries. A distance specifies which kind of
// point to count and how many to count before switching.
//
// The client calls back into the preempter, so Distance and Preempted start with leave and end with enter, the reverse
// of a call from the cluster into the client.

// distanceBounds lists upper bounds on the distance to the next preemption. The preempter picks a random entry and then
// a random distance from 1 to that bound.
//
// Most entries count sync points, because a step has only a few and preempting at the right one exposes nearly any
// race. The number of other points depends on how the client is written, and can be large if it uses many small
// functions for parsing or logging.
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

// raceRate returns the rate for f, a fault that provokes races. Shutdown code runs only once per client and would
// otherwise get little coverage, so an enabled fault is injected at every opportunity during shutdown.
func (p preempter) raceRate(f fault.Fault) uint16 {
	rate := p.rate(f)
	if rate > 0 && p.isShuttingDown() {
		return choice.ProbOne
	}
	return rate
}

// Distance randomly decides whether to preempt the client and after how many preemption points. The zero Distance means
// no preemption. The client calls Distance at the start of each step and after each preemption. The fault is not
// recorded yet, because the step may end before reaching the chosen point.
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

// Passes reports whether the client should skip a preemption that is due and ask again at the next point. It can return
// true only when the run's source is a [Locator].
func (p preempter) Passes(point adapter.PreemptionPoint) bool {
	l, ok := p.src.(*Locator)
	return ok && l.passes(point)
}

// Preempted records the Switch fault when the client reaches the point chosen by Distance. where is the function the
// goroutine was about to call. pause is how long the goroutine sleeps on the client's clock, or 0 if it only yields.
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

// maybeHurryCaller may reschedule a caller to act while one of the client's goroutines is preempted for the given
// pause. Callers act infrequently, so a call, cancellation or Close would almost never land in that window by chance.
func (p preempter) maybeHurryCaller(pause trace.Time) {
	w := p.workload
	if w.idle.begun || w.recovery.inProgress() { // Callers are waiting for the client's timers to expire.
		return
	}
	if w.drawOutcomeAt(p.raceRate(fault.CallInPreemption), p.src, fault.CallInPreemption, 1) == 0 {
		return
	}

	// Most callers have finished by the time Close runs, so let a finished caller make one more acquire. Allow only one
	// at a time; otherwise the preemptions during each extra acquire would trigger several more.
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
	w.schedule(v, Window{Max: pause / 2}) // The pause is on the client's clock, which may run fast.
}

// maybeCancelAtGrant may cancel an acquire that is about to receive its grant, while one of client c's goroutines or
// threads is preempted for the given pause. This is the only time a cancellation can race with a grant, because a
// client otherwise finishes handling each input before it gets the next.
func (cs *clients) maybeCancelAtGrant(c int, pause trace.Time) {
	w := cs.workload
	if w.rate(fault.CancelAtGrant) == 0 {
		return
	}
	v := w.findCaller(c, func(v *caller) bool {
		if v.state != acquiring {
			return false
		}
		// A real process's threads are preempted only while sending, before the grant, so for them a free lock means a
		// grant is imminent. Goroutines can be preempted anywhere, so wait until the server has granted the lock.
		lock := &cs.servers.server.Locks[v.key]
		if !lock.Held {
			return cs.p.Traits.Sockets
		}
		return cs.owners[lock.Owner] == ownerEntry{client: int16(c), op: trace.OpOf(v.index, trace.PartAcquire)}
	})
	if v != nil && w.draws(fault.CancelAtGrant) {
		v.cancelledBy = fault.CancelAtGrant
		w.schedule(v, Window{Max: pause / 2}) // The pause is on the client's clock, which may run fast.
	}
}
