package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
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

// A preempter decides where the goroutines of one client are switched. It implements [adapter.Preempter].
type preempter struct {
	*clients
	client int
}

// Distance draws whether the client is preempted, and if so at which of its next points. The zero Distance means that
// it is not. The client asks when a step begins, and again after each switch. The fault is not injected yet, because
// the step may end before it reaches that point.
func (p preempter) Distance() (d adapter.Distance) {
	p.leave()
	scheduler := p.withStream(choice.Schedule)
	if outcome := scheduler.drawOutcome(p.src, fault.Switch, len(distanceBounds)); outcome > 0 {
		bound := distanceBounds[outcome-1]
		d.Sync = bound.Sync
		d.Points = 1 + scheduler.choose("client.switch-distance", bound.Points)
	}
	p.enter()
	return d
}

// Preempted injects the fault Switch when the client has reached the point that Distance drew. where names what the
// goroutine was about to call. pause is how long it sleeps on the client's clock, or 0 if it only yields.
func (p preempter) Preempted(where string, pause trace.Time) {
	p.leave()
	e := p.begin(trace.FaultInjected, p.client)
	e.Word = []byte(where)
	e.Pause = pause
	p.inject(fault.Switch)
	p.enter()
}
