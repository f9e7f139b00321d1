// Package locate converts between two ways of saying where a guest's goroutine is preempted.
//
// A run records each preemption as a distance: the number of preemption points to count before switching goroutines.
// Distances are fragile. If a change to the client adds a point, the same draws preempt somewhere else and the race
// stops reproducing, even though the bug is still there.
//
// Code locations survive most such changes, so a [Locator] converts between distances and locations. It can record
// where each preemption happened, and it can preempt a later run at the same locations. In both cases it records
// ordinary distances, so the run can be replayed and shrunk without a Locator.
//
// The package uses no other part of the cluster. Start with [Locator.Begin], which package clients calls for
// each distance that it draws.
package locate

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// DistanceBounds lists upper bounds for the preemption distance. Package clients picks a random bound and then a random
// distance from 1 to that bound.
//
// Most entries count only sync points. A step has few sync points, and preempting at the right one exposes nearly any
// race. The remaining entries count other points, mostly function calls. These bounds vary widely because some clients
// call many small functions for parsing or logging.
var DistanceBounds = [...]adapter.Distance{
	{Points: 2, Sync: true}, {Points: 4, Sync: true}, {Points: 4, Sync: true}, {Points: 8, Sync: true},
	{Points: 8, Sync: true}, {Points: 32, Sync: true}, {Points: 16}, {Points: 64}, {Points: 1024},
}

// DistanceLabel labels the draw that picks a preemption distance within the chosen bound.
const DistanceLabel = "client.switch-distance"

// A Preemption records the code location at which a guest (a Go client running as WebAssembly) was preempted.
type Preemption struct {
	Number int  // number of preemption distances drawn earlier in the run
	Sync   bool // see [adapter.Distance]
	adapter.PreemptionPoint

	// Passed counts how many times the client passed this location while the preemption was pending. PassedAnyCaller is
	// like Passed but ignores the calling function when comparing locations.
	Passed, PassedAnyCaller int
}

// A Locator is a choice.Source that tracks where in the client's code each preemption occurs. It must be passed to the
// cluster directly, not wrapped in another source, and cannot be reused for a second run.
type Locator struct {
	// Recorder wraps the underlying source. Its recorded Draws reproduce the run without a Locator.
	choice.Recorder

	// Follow lists preemptions from an earlier run, in order. The Locator repeats them at the same code locations,
	// overriding the random preemptions numbered 0 through Followed-1. It skips any that are missing from Follow,
	// because they never happened in the earlier run.
	Follow   []Preemption
	Followed int
	// Aim, if non-nil, replaces random preemption with a fixed code location. The client is preempted in every step
	// that reaches the location. Aim takes effect after the Locator finishes replaying Follow.
	Aim *Preemption
	// AnyCaller ignores the calling function when matching locations, in case it was renamed or split up.
	AnyCaller bool

	// Found lists the preemptions that occurred in this run.
	Found []Preemption

	distances int // number of distances drawn so far

	// State for the most recently drawn distance.
	next   Preemption                      // the target location if aimed, else the last point visited
	aimed  bool                            // preempt at next's location instead of counting points
	points int                             // the drawn distance, in preemption points
	passed map[adapter.PreemptionPoint]int // visits per point; an empty Caller totals all calling functions
	total  int                             // number of points visited
	drawAt int                             // index in Draws of this distance's first draw
}

// Distances returns the number of preemption distances in draws.
func Distances(draws []choice.Draw) (n int) {
	for _, d := range draws {
		if d.Name == DistanceLabel {
			n++
		}
	}
	return n
}

// Begin lets the Locator override the choice of the next preemption. It takes the randomly drawn distance (zero for no
// preemption) and returns the distance that the client should actually use.
func (l *Locator) Begin(drawn adapter.Distance) adapter.Distance {
	number := l.distances
	l.drawAt = len(l.Draws) - 1
	if drawn.Points > 0 {
		l.distances++
		l.drawAt--
	}
	l.next, l.points = Preemption{Number: number, Sync: drawn.Sync}, drawn.Points
	l.passed, l.total = map[adapter.PreemptionPoint]int{}, 0

	follows := number < l.Followed
	l.aimed = false
	switch {
	case l.Overflow: // Draws are no longer being recorded, so they cannot be rewritten.
		return drawn
	case !follows && l.Aim != nil:
		l.dropDraws()
		l.next, l.aimed = *l.Aim, true
	case drawn.Points == 0:
		return drawn
	case follows:
		l.dropDraws()
		i, listed := slices.BinarySearchFunc(l.Follow, number, func(p Preemption, n int) int { return p.Number - n })
		if !listed {
			return adapter.Distance{}
		}
		l.next, l.aimed = l.Follow[i], true
	}
	return adapter.Distance{Points: 1, Sync: l.next.Sync} // Make the client call Passes at every point.
}

// dropDraws edits the recording to say that no preemption was scheduled. If the client goes on to reach the target
// location, [Locator.Passes] puts the preemption back with the correct distance.
func (l *Locator) dropDraws() {
	l.Draws = l.Draws[:l.drawAt+1]
	l.Draws[l.drawAt].Value = 0
}

// Passes implements [adapter.Preempter.Passes].
func (l *Locator) Passes(point adapter.PreemptionPoint) bool {
	anyCaller := adapter.PreemptionPoint{Function: point.Function}
	here := l.next
	here.PreemptionPoint, here.Passed, here.PassedAnyCaller = point, l.passed[point], l.passed[anyCaller]
	l.passed[point]++
	l.passed[anyCaller]++
	l.total++
	if !l.aimed {
		l.next = here
		return !l.Overflow && l.total < l.points
	}

	arrived := here.PreemptionPoint == l.next.PreemptionPoint && here.Passed == l.next.Passed
	if l.AnyCaller {
		arrived = here.Function == l.next.Function && here.PassedAnyCaller == l.next.PassedAnyCaller
	}
	if !arrived {
		return true
	}

	// Skip the preemption if its distance exceeds the largest bound, because no draw could represent it.
	i := slices.IndexFunc(DistanceBounds[:], func(bound adapter.Distance) bool {
		return bound.Sync == l.next.Sync && bound.Points >= l.total
	})
	if i < 0 {
		return true
	}
	l.Draws[l.drawAt] = choice.Draw{Name: fault.Switch.String(), N: 1 + len(DistanceBounds), Value: 1 + i}
	distance := choice.Draw{Name: DistanceLabel, N: DistanceBounds[i].Points, Value: l.total - 1}
	l.Draws = slices.Insert(l.Draws, l.drawAt+1, distance)
	return false
}

// Preempted records that the client was preempted at the last point it visited.
func (l *Locator) Preempted() {
	if !l.Overflow {
		l.Found = append(l.Found, l.next)
	}
}
