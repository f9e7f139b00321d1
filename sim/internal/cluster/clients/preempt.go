package clients

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster/locate"
)

// In a guest (a Go client running as WebAssembly), goroutines normally run until they block, which hides races. The
// Switch fault preempts the running goroutine so that another can run.
//
// A goroutine can be preempted only at a preemption point, of which there are two kinds. A sync point comes just before
// the goroutine takes a lock, waits, or uses a channel or atomic variable. The other points are mostly function
// entries. The next preemption is specified as a distance, such as "the third sync point from now".
//
// Distance and Preempted are callbacks from client code into the simulator. They therefore call leave on entry and
// enter on return, the reverse of the usual order.

// A preempter decides where to preempt the goroutines of client c. It implements [adapter.Preempter].
type preempter struct {
	cs *Clients
	c  int
}

// RaceRate returns the current probability of f, a fault that provokes races in client c. While the client is shutting
// down, any nonzero probability is raised to 100%. Shutdown happens only once per client, so its races would otherwise
// rarely be tested.
func (cs *Clients) RaceRate(c int, f fault.Fault) uint16 {
	rate := cs.env.Rate(f)
	if rate > 0 && cs.IsShuttingDown(c) {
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
	cs := p.cs
	cs.leave()
	scheduler := cs.env.WithStream(choice.Schedule)
	rate := cs.RaceRate(p.c, fault.Switch)
	if outcome := scheduler.DrawOutcome(fault.Switch, rate, len(locate.DistanceBounds)); outcome > 0 {
		bound := locate.DistanceBounds[outcome-1]
		d.Sync = bound.Sync
		d.Points = 1 + scheduler.Choose(locate.DistanceLabel, bound.Points)
	}
	if l, ok := cs.env.Source.(*locate.Locator); ok && rate > 0 {
		d = l.Begin(d)
	}
	cs.enter()
	return d
}

// Passes is called when the client is about to be preempted. If it returns true, the client keeps running and asks
// again at the next preemption point. This lets a [locate.Locator] choose the exact location. Without a Locator, Passes
// always returns false.
func (p preempter) Passes(point adapter.PreemptionPoint) bool {
	l, ok := p.cs.env.Source.(*locate.Locator)
	return ok && l.Passes(point)
}

// Preempted records that a goroutine was preempted at the point chosen by Distance. The where argument names the
// function that the goroutine was about to call. The pause is measured on the client's clock, and is 0 if the goroutine
// only yields.
func (p preempter) Preempted(where string, pause trace.Time) {
	cs := p.cs
	cs.leave()
	if l, ok := cs.env.Source.(*locate.Locator); ok {
		l.Preempted()
	}
	e := cs.Begin(trace.FaultInjected, p.c)
	e.Word = []byte(where)
	e.Pause = pause
	cs.env.Inject(fault.Switch)
	if pause > 0 {
		cs.callers.MaybeHurryCaller(p.c, pause)
		cs.callers.MaybeCancelAtGrant(p.c, pause)
	}
	cs.enter()
}
