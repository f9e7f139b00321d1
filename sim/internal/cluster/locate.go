package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
)

// A run draws the distance of a preemption, which is a number of points. If an edit of the client adds a point on the
// way, the same draws preempt somewhere else, and a race no longer shows although it is still there. A Locator
// translates between distances and places in the code, which most edits leave alone. Only its own run goes by places:
// the result is ordinary draws again, which can be replayed and shrunk like any others.

// A Preemption says by its place in the code where a run has preempted a guest.
type Preemption struct {
	Number int  // how many distances the run had drawn before
	Sync   bool // see [adapter.Distance]
	adapter.Place

	// These say how often the guest had come by since the distance was drawn: at this very place, and before the same
	// function in any caller.
	Passed, PassedAnyCaller int
}

// A Locator is a source of draws that also sees the preemption points of its run. It must be the run's own source, and
// not be wrapped in another. It serves for one run.
type Locator struct {
	// Recorder has the source to draw from. Its Draws repeat the run by distances alone.
	choice.Recorder

	// Follow has the preemptions of an earlier run, in order. They take the place of the first Followed distances. A
	// distance that they do not list is dropped, because it preempted nothing in that run.
	Follow   []Preemption
	Followed int
	// Aim, if not nil, takes the place of all later distances: every step is preempted there, if it gets there.
	Aim *Preemption
	// AnyCaller makes a place match whatever its caller is, since that may have been renamed or split up.
	AnyCaller bool

	// Found has the preemptions of the run.
	Found []Preemption

	distances int // drawn so far

	// These describe the latest distance.
	next   Preemption            // where it ends; unless it is aimed, that is known only once it has
	aimed  bool                  // it ends at the place of next, and not after the points that were drawn
	points int                   // the points that were drawn
	passed map[adapter.Place]int // how often each place has come by; those without a caller count all callers
	total  int                   // how many points have come by
	drawAt int                   // the index of its first draw in Draws
}

// Distances returns how many distances there are among draws.
func Distances(draws []choice.Draw) (n int) {
	for _, d := range draws {
		if d.Name == distanceLabel {
			n++
		}
	}
	return n
}

// begin is told the distance that the run has just drawn, which is zero for none. It returns the one for the client.
func (l *Locator) begin(drawn adapter.Distance) adapter.Distance {
	number := l.distances
	l.drawAt = len(l.Draws) - 1
	if drawn.Points > 0 {
		l.distances++
		l.drawAt--
	}
	l.next, l.points = Preemption{Number: number, Sync: drawn.Sync}, drawn.Points
	l.passed, l.total = map[adapter.Place]int{}, 0

	follows := number < l.Followed
	l.aimed = false
	switch {
	case l.Overflow: // The draws are no longer recorded, so none can be changed.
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
	return adapter.Distance{Points: 1, Sync: l.next.Sync} // The client then asks at every point.
}

// dropDraws changes the latest draws into those of a step without a preemption. They stay so unless the place comes by.
func (l *Locator) dropDraws() {
	l.Draws = l.Draws[:l.drawAt+1]
	l.Draws[l.drawAt].Value = 0
}

// passes implements [adapter.Preempter.Passes].
func (l *Locator) passes(place adapter.Place) bool {
	anyCaller := adapter.Place{Function: place.Function}
	here := l.next
	here.Place, here.Passed, here.PassedAnyCaller = place, l.passed[place], l.passed[anyCaller]
	l.passed[place]++
	l.passed[anyCaller]++
	l.total++
	if !l.aimed {
		l.next = here
		return !l.Overflow && l.total < l.points
	}

	arrived := here.Place == l.next.Place && here.Passed == l.next.Passed
	if l.AnyCaller {
		arrived = here.Function == l.next.Function && here.PassedAnyCaller == l.next.PassedAnyCaller
	}
	if !arrived {
		return true
	}

	// No draw can express a distance beyond the largest bound, so a place that comes so late is passed.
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

// preempted notes that the client has been preempted at the latest point.
func (l *Locator) preempted() {
	if !l.Overflow {
		l.Found = append(l.Found, l.next)
	}
}
