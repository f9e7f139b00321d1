package cluster

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
)

// distanceBounds has the bounds from which a switch draws one for its distance. Most count synchronizing operations: a
// step has only a few, and one of them ends the window of nearly every race. The number of other points depends on how
// the client is written, and can be large if it parses or logs in many small functions.
var distanceBounds = [...]adapter.Distance{
	{Points: 2, Sync: true}, {Points: 4, Sync: true}, {Points: 4, Sync: true}, {Points: 8, Sync: true},
	{Points: 8, Sync: true}, {Points: 32, Sync: true}, {Points: 16}, {Points: 64}, {Points: 1024},
}

// A preempter implements [adapter.Preempter] for one client.
type preempter struct {
	*clients
	client int
}

// Distance implements [adapter.Preempter].
func (p preempter) Distance() (d adapter.Distance) {
	p.leave()
	schedule := p.on(choice.Schedule)
	if bound := schedule.draw(p.src, fault.Switch, len(distanceBounds)); bound > 0 {
		d = distanceBounds[bound-1]
		d.Points = 1 + schedule.choose("client.switch-distance", d.Points)
	}
	p.enter()
	return d
}

// Preempted implements [adapter.Preempter].
func (p preempter) Preempted(where string, pause trace.Time) {
	p.leave()
	v := p.begin(trace.FaultInjected, p.client)
	v.Word = []byte(where)
	v.Pause = pause
	p.inject(fault.Switch)
	p.enter()
}
