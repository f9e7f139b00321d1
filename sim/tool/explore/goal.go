package explore

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/internal/scenario"
)

// A goalListener notes the milestones of a goal that one transition passes.
//
// How far a path has come toward the goal is no part of its state, so it is lost when two paths merge. But what can
// still follow depends on the state alone. So the search works backward: as it leaves a state, it knows how many of the
// last milestones some path from there passes, and the goal is reached if that is all of them for an initial state.
// This adds no state, and the answer does not depend on the order of the search.
type goalListener struct {
	goal scenario.Goal

	// passed has an element for each event of the transition that is a milestone. Bit i says that it is goal[i]; a goal
	// can have the same milestone twice.
	passed []uint8
}

// Start implements cluster.Listener.
func (g *goalListener) Start(*trace.Header) {}

// Observe implements cluster.Listener.
func (g *goalListener) Observe(e *trace.Event) {
	var milestones uint8
	for i := range g.goal {
		if g.goal[i].Is(e) {
			milestones |= 1 << i
		}
	}
	if milestones != 0 {
		g.passed = append(g.passed, milestones)
	}
}

// reset prepares g for another transition.
func (g *goalListener) reset() { g.passed = g.passed[:0] }

// extend returns how many of the last milestones of the goal a path passes, if it begins with the transition and the
// rest of it passes the last n.
func (g *goalListener) extend(n uint8) uint8 {
	for _, milestones := range slices.Backward(g.passed) {
		previous := len(g.goal) - int(n) - 1
		if previous >= 0 && milestones&(1<<previous) != 0 {
			n++
		}
	}
	return n
}
