// Package choice is the only source of nondeterminism in a simulation.
//
// Wherever a simulation has a decision to make, it draws an integer from a [Source]. The source determines the kind of
// test: [Seeded] gives a reproducible random run, [Replay] repeats the draws that a [Recorder] saved, [Branch] varies a
// recorded run, and [Odometer] enumerates every possible run.
//
// Sources are not safe for concurrent use.
package choice

// A Stream is an independent sequence of random numbers. Each component of a simulation has its own, so an extra draw
// in one component does not change the values that the others get from the same seed.
type Stream uint8

// The available streams.
const (
	Scenario   Stream = iota // parameters, drawn before the simulation starts, each name at most once
	Schedule                 // which event happens next, and when
	Network                  // delays, splits, short writes, resets
	Server                   // leader changes, commits, crashes
	Workload                 // calls, hold times, cancellations
	Clocks                   // drift and jumps of process clocks
	NumStreams               // the number of streams
)

// A Label identifies the decision that a draw makes.
type Label struct {
	Stream Stream
	Name   string // "component.decision", such as "net.split"; unique in the program
	// Probability is the chance of drawing a nonzero value, as a fraction of ProbOne. All nonzero values are equally
	// likely. If Probability is zero, the draw is uniform over all values. Sources that are not random, such as Replay,
	// ignore this field.
	Probability uint16
	// Below, if positive, is a bound that [Seeded] and [Branch] keep the value under. Unlike a smaller n, it leaves the
	// meaning of recorded draws alone, and Replay repeats them whatever their values.
	Below int
}

// limit returns how many of n values a random source may choose from.
func (l Label) limit(n int) int {
	if l.Below > 0 {
		return min(n, l.Below)
	}
	return n
}

// ProbOne represents a probability of 1. Probabilities are integers so that all platforms agree on them.
const ProbOne = 1 << 15

// A Source supplies the draws of a simulation.
type Source interface {
	// Choose returns a value in [0, n). It panics if n < 1. By convention, 0 selects the simplest option, such as no
	// fault, the shortest delay or the earliest event. A call with n == 1 is not recorded and does not affect later
	// draws.
	Choose(label Label, n int) int
}

func checkCount(n int) {
	if n < 1 {
		panic("choice: Choose called with n < 1")
	}
}
