package explore

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/internal/scenario"
)

// A goalListener records which milestones occur during one transition. A scope's goal is a sequence of events, called
// milestones, that must occur in order on at least one path.
//
// The search cannot simply count milestones as it moves forward. Two paths may reach the same state with different
// counts, and only the first path would be continued. Instead, the search counts from the end of the goal as it
// backtracks. For each state, it stores the largest n such that some path from that state contains the last n
// milestones. The goal is reached if n equals the length of the goal for some initial state. This method adds no states
// and does not depend on the search order.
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

// extend counts milestones backward across this transition. Given that the goal's last n milestones occur after the
// transition, it returns n plus the number of immediately preceding milestones that occur during the transition.
func (g *goalListener) extend(n uint8) uint8 {
	for _, milestones := range slices.Backward(g.passed) {
		previous := len(g.goal) - int(n) - 1
		if previous >= 0 && milestones&(1<<previous) != 0 {
			n++
		}
	}
	return n
}
