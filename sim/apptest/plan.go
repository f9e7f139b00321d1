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
	overtake:     {"overtaken holder", 8, true},
	pause:        {"other pause", 2, true},
	crash:        {"crash", 3, false},
	lostReply:    {"lost reply", 2, false},
	slowReply:    {"slow reply", 1, true},
	partition:    {"partition", 1, false},
	leaderChange: {"leader change", 1, false},
	outage:       {"outage", 1, false},
	overload:     {"overload", 1, false},
}

// faultsMax bounds a plan. With the gaps that plan draws, that many faults last for billions of steps.
const faultsMax = 64

// plan returns a seed's faults, ordered by step.
func plan(seed uint64, noPauses bool) []fault {
	r := rand.New(rand.NewPCG(seed, 0))
	choices := chooseKinds(r, noPauses)

	// Some seeds suit short programs, and others long ones. The gaps grow with the run, so that its last phase gets
	// faults however long it is, and a program that needs peace to finish eventually has it.
	gap := 2 << r.IntN(5)
	faults := make([]fault, faultsMax)
	step := r.IntN(gap)
	for i := range faults {
		faults[i] = fault{kind: choices[r.IntN(len(choices))], step: step, details: r.Uint64()}
		if r.IntN(4) == 0 { // Some bugs need a second fault during the recovery from the first.
			step += 1 + r.IntN(8)
		} else {
			step += 1 + r.IntN(2*gap+step)
		}
	}
	return faults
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
