package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// The goroutines of a guest, a Go client that runs as WebAssembly, normally run until they block, which would hide its
// races. The fault Switch preempts the running goroutine, so that another gets to run in between.
//
// A goroutine can be preempted only at certain points of its code. Synchronizing points lie just before it takes a
// lock, waits, or uses a channel or an atomic variable. The other points are mostly the entries of functions. A
// distance says which of these two sorts to count, and at which one from now the switch happens.
//
// The client calls the methods in this file from its own code. So they begin with leave and end with enter, the reverse
// of a call from the cluster into the client.

// distanceBounds lists upper bounds for the distance of a switch. A switch first draws one of the entries, and then a
// distance from 1 up to that bound.
//
// Most entries count synchronizing points. A step has only a few of those, and nearly every race shows if a goroutine
// is preempted at the right one. The number of other points depends on how the client is written, and can be large if
// it parses or logs in many small functions.
var distanceBounds = [...]adapter.Distance{
	{Points: 2, Sync: true}, {Points: 4, Sync: true}, {Points: 4, Sync: true}, {Points: 8, Sync: true},
	{Points: 8, Sync: true}, {Points: 32, Sync: true}, {Points: 16}, {Points: 64}, {Points: 1024},
}

// distanceLabel names the second of those draws.
const distanceLabel = "client.switch-distance"

// A preempter decides where the goroutines of one client are switched. It implements [adapter.Preempter].
type preempter struct {
	*clients
	client int
}

// isShuttingDown reports whether Close has been called on the client, and has not returned.
func (p preempter) isShuttingDown() bool { return p.all[p.client].closing && !p.all[p.client].closed }

// raceRate returns the rate of f, which is a fault that provokes races. The code of a shutdown runs only once for each
// client, and that of a call many times. So during a shutdown, f takes every opportunity, provided that it is on.
func (p preempter) raceRate(f fault.Fault) uint16 {
	rate := p.rate(f)
	if rate > 0 && p.isShuttingDown() {
		return choice.ProbOne
	}
	return rate
}

// Distance draws whether the client is preempted, and if so at which of its next points. The zero Distance means that
// it is not. The client asks when a step begins, and again after each switch. The fault is not injected yet, because
// the step may end before it reaches that point.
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

// Passes reports whether the client goes on to the next point, although it has covered the distance. It does only in
// the run of a [Locator].
func (p preempter) Passes(place adapter.Place) bool {
	l, ok := p.src.(*Locator)
	return ok && l.passes(place)
}

// Preempted injects the fault Switch when the client has reached the point that Distance drew. where names what the
// goroutine was about to call. pause is how long it sleeps on the client's clock, or 0 if it only yields.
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

// maybeHurryCaller may bring the next turn of a caller forward, so that it comes while a goroutine of the client sleeps
// for the given pause. A caller's turns are far apart, so by chance a call, a cancel or Close would hardly ever fall
// between the two statements that a preemption has separated.
func (p preempter) maybeHurryCaller(pause trace.Time) {
	w := p.workload
	if w.rest.begun || w.recovery.isUnderWay() { // Their pauses are there to let the timers of the client run out.
		return
	}
	if w.drawOutcomeAt(p.raceRate(fault.CallInPreemption), p.src, fault.CallInPreemption, 1) == 0 {
		return
	}

	// By the time of Close most callers have finished, so one of those can make one more acquire. Only one at a time
	// does, or the preemptions of each such acquire would set off several more.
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

// maybeCancelAtGrant may make a caller of client c cancel an acquire whose grant is near, while a goroutine or a thread
// of that client sleeps for the given pause. Otherwise a client handles each input before the next, so only now can the
// cancel and the grant race.
func (cs *clients) maybeCancelAtGrant(c int, pause trace.Time) {
	w := cs.workload
	if w.rate(fault.CancelAtGrant) == 0 {
		return
	}
	v := w.findCaller(c, func(v *caller) bool {
		if v.state != acquiring {
			return false
		}
		// A thread is preempted as it sends, which is before the grant. A goroutine can be preempted anywhere.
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
