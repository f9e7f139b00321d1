// Package choice is the one source of every decision that a simulated world leaves open.
//
// A world calls Choose and does what the answer says. The Source decides what the run is: a seeded generator makes a
// random test, a record makes a replay, a record that gets shorter makes a smaller example, and a counter over all
// answers makes a proof.
package choice

// Stream separates the parts of a world that choose. If one of them asks more often, the others still get the same
// answers from the same seed.
type Stream uint8

const (
	Scenario Stream = iota // what the world is made of, before it starts
	Schedule               // which slot of the queue is taken next, and when
	Network                // delays, splits, short writes, resets
	Server                 // leader changes, commits, crashes
	Workload               // what callers call, how long they hold, when they cancel
	Clocks                 // rates and jumps of the clocks of processes
	NumStreams
)

// Label names a question.
type Label struct {
	Stream Stream
	Name   string // "net.split": part of the world, dot, question; unique in the program
	// Probability is how often a random source answers other than 0, out of OddsOne. The other answers share them evenly.
	// Zero: all answers are equally likely. Sources that visit every answer ignore it.
	Probability uint16
}

// ProbOne is the Odds of certainty.
const ProbOne = 1 << 15

// Source answers questions.
//
// Choose returns a number in 0..n-1. 0 is the calmest answer: no fault, the shortest delay, the event that was due
// first. If n is 1, there is no choice: the answer is 0, no record has it, and it does not change later answers. An n
// below 1 panics.
type Source interface {
	Choose(label Label, n int) int
}

func checkCount(n int) {
	if n < 1 {
		panic("choice: a question without an answer")
	}
}
