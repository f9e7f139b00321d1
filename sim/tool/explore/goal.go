package explore

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/internal/scenario"
)

// A goalListener records which milestones occur during one transition. A scope's goal is a sequence of events, called
// milestones, that must occur in order on at least one path.
//
// We cannot simply count milestones as the search moves forward: two paths may reach the same state with different
// counts, and the search follows only the first path. Instead, we count backward from the end of the goal while
// backtracking. This adds no states and does not depend on the search order.
//
// For each state, we store the largest n such that some path from that state contains the last n milestones. The goal
// is reached if an initial state has n == len(goal).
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

// extend returns the milestone count for the state before this transition, given the count n for the state after it.
// Both are counted from the end of the goal; see goalListener.
func (g *goalListener) extend(n uint8) uint8 {
	for _, milestones := range slices.Backward(g.passed) {
		previous := len(g.goal) - int(n) - 1
		if previous >= 0 && milestones&(1<<previous) != 0 {
			n++
		}
	}
	return n
}
