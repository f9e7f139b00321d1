package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// A run records each preemption as a distance: the number of preemption points to count before switching goroutines.
// Distances are fragile. If a change to the client adds a point, the same draws preempt somewhere else and the race
// stops reproducing, even though the bug is still there.
//
// A Locator translates between distances and code locations, which survive most changes. Only the Locator's own run
// uses locations. Its output is ordinary draws, which can be replayed and shrunk as usual.

// A Preemption records the code location at which a guest (a Go client running as WebAssembly) was preempted.
type Preemption struct {
	Number int  // number of preemption distances drawn earlier in the run
	Sync   bool // see [adapter.Distance]
	adapter.PreemptionPoint

	// Passed counts earlier visits to this preemption point since the distance was drawn. PassedAnyCaller is similar
	// but counts visits to the same function from any caller.
	Passed, PassedAnyCaller int
}

// A Locator is a choice.Source that also observes the run's preemption points. It must be passed to the cluster
// directly, not wrapped in another source, and cannot be reused for a second run.
type Locator struct {
	// Recorder wraps the underlying source. Its recorded Draws reproduce the run without a Locator.
	choice.Recorder

	// Follow lists the preemptions from an earlier run, in order, and Followed is the number of initial distance draws
	// they override. A distance with no entry in Follow is dropped, because it caused no preemption in that run.
	Follow   []Preemption
	Followed int
	// Aim, if non-nil, overrides all distances after those covered by Follow. Every step that reaches this location is
	// preempted there.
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
	passed map[adapter.PreemptionPoint]int // visits per point; an empty Caller counts all callers
	total  int                             // number of points visited
	drawAt int                             // index in Draws of this distance's first draw
}

// Distances returns the number of preemption distances in draws.
func Distances(draws []choice.Draw) (n int) {
	for _, d := range draws {
		if d.Name == distanceLabel {
			n++
		}
	}
	return n
}

// begin takes a newly drawn preemption distance, or zero for no preemption, and returns the distance the client should
// use instead.
func (l *Locator) begin(drawn adapter.Distance) adapter.Distance {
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

// dropDraws rewrites the latest draws to mean "no preemption". If the client later reaches the target location, passes
// rewrites them again.
func (l *Locator) dropDraws() {
	l.Draws = l.Draws[:l.drawAt+1]
	l.Draws[l.drawAt].Value = 0
}

// passes implements [adapter.Preempter.Passes].
func (l *Locator) passes(point adapter.PreemptionPoint) bool {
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
	i := slices.IndexFunc(distanceBounds[:], func(bound adapter.Distance) bool {
		return bound.Sync == l.next.Sync && bound.Points >= l.total
	})
	if i < 0 {
		return true
	}
	l.Draws[l.drawAt] = choice.Draw{Name: fault.Switch.String(), N: 1 + len(distanceBounds), Value: 1 + i}
	distance := choice.Draw{Name: distanceLabel, N: distanceBounds[i].Points, Value: l.total - 1}
	l.Draws = slices.Insert(l.Draws, l.drawAt+1, distance)
	return false
}

// preempted records that the client was preempted at the last point it visited.
func (l *Locator) preempted() {
	if !l.Overflow {
		l.Found = append(l.Found, l.next)
	}
}
