package explore

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/internal/scenario"
)

// A goalListener records which of a goal's milestones occur during one transition.
//
// Progress toward the goal is not part of the state, so it would be lost when two paths merge. The search works
// backward instead, because a state's future does not depend on how it was reached. On leaving a state, it records the
// longest suffix of the goal's milestones that any path from that state passes. The goal is reached if an initial
// state's suffix is the entire goal. This adds no states and does not depend on the search order.
type goalListener struct {
	goal scenario.Goal

	// passed holds a bit mask for each event in the transition that matches a milestone. Bit i is set if the event
	// matches goal[i]. Several bits may be set, because a goal can repeat a milestone.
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

// extend takes a path that passes the goal's last n milestones and returns the new count after this transition is
// prepended to the path.
func (g *goalListener) extend(n uint8) uint8 {
	for _, milestones := range slices.Backward(g.passed) {
		previous := len(g.goal) - int(n) - 1
		if previous >= 0 && milestones&(1<<previous) != 0 {
			n++
		}
	}
	return n
}
