package apptest

import "math/rand/v2"

// A fault is injected at a step of the program rather than at a time, so that it needs no knowledge of how long the
// program runs or when it is idle. Each point that a process reaches is one step.
type fault struct {
	kind    kind
	step    int    // the fault is injected at the first suitable point from this step on
	only    point  // if not zero, no other point is suitable
	details uint64 // seeds the fault's length and other details
}

type kind uint8

const (
	overtake kind = iota // a holder pauses until just after another caller gets its lock
	pause                // a process pauses for a random time
	crash
	lostReply
	slowReply
	partition
	leaderChange
	outage
	overload
)

// kinds gives the name and the relative frequency of each kind.
var kinds = [...]struct {
	name   string
	weight int
	stalls bool // it can make a holder outlast its lease without knowing
}{
	overtake:     {"pause", 8, true},
	pause:        {"pause", 2, true},
	crash:        {"crash", 3, false},
	lostReply:    {"lost reply", 2, false},
	slowReply:    {"slow reply", 1, true},
	partition:    {"partition", 1, false},
	leaderChange: {"leader change", 1, false},
	outage:       {"outage", 1, false},
	overload:     {"overload", 1, false},
}

// A planner draws a seed's faults as the run reaches its points.
type planner struct {
	random *rand.Rand
	kinds  []kind
	gap    int           // the mean number of steps between the first faults
	visits map[point]int // how often the run has reached each point
	echo   int           // if positive, a fault is due in this many steps
}

func newPlanner(seed uint64, noPauses bool) *planner {
	r := rand.New(rand.NewPCG(seed, 0))
	return &planner{random: r, kinds: chooseKinds(r, noPauses), gap: 2 << r.IntN(5), visits: map[point]int{}}
}

// draw decides whether a fault is due when the run reaches a point at the given step. If so, it draws the fault's kind
// and details.
//
// Faults get rarer as a run goes on. That keeps their number small in a long run, and lets a program finish even if
// every fault makes it start again. Each point ages by its own visits, so that a thousand polls do not use up the
// faults of the job that follows them.
func (p *planner) draw(at point, step int) (_ fault, isDue bool) {
	p.visits[at]++
	age := p.visits[at] * len(p.visits) // the step at which a typical point has this many visits
	odds := p.gap + age/2
	if age < step/8 { // A point this rare offers few chances.
		odds = p.gap/4 + p.visits[at] + 1
	}
	if p.echo--; p.echo != 0 && p.random.IntN(odds) != 0 {
		return fault{}, false
	}
	if p.random.IntN(4) == 0 { // Some bugs need a second fault during the recovery from the first.
		p.echo = 1 + p.random.IntN(8)
	}
	return fault{kind: p.kinds[p.random.IntN(len(p.kinds))], details: p.random.Uint64()}, true
}

// chooseKinds returns a random subset of the kinds, each repeated by its weight. Leaving kinds out (swarm testing)
// finds the bugs that one fault would hide or that need a rare fault several times.
func chooseKinds(r *rand.Rand, noPauses bool) (choices []kind) {
	for len(choices) == 0 {
		for k, about := range kinds {
			if r.IntN(3) == 0 || noPauses && about.stalls {
				continue
			}
			for range about.weight {
				choices = append(choices, kind(k))
			}
		}
	}
	return choices
}
