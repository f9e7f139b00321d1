// Package job defines the messages between command mutants and its worker.
package job

import (
	"ticketing/model/rule"
	"ticketing/sim"
)

// SelectorEnv is the environment variable that holds the ID of the mutant to enable. IDs start at 1.
const SelectorEnv = "TICKETING_MUTANT"

// A Job is a range of seeds or a scope. The worker takes it as JSON in its only argument.
type Job struct {
	sim.Spec
	Explore bool   // the scenario is a scope to model-check
	Guest   string // the client's WebAssembly file; empty for the core
	First   uint64 // first seed
	Count   int    // number of seeds, to be divided by the cost of the client

	// ChecksOnly skips the runs that only reach a limit. They fail a sweep, but no check has objected to them.
	ChecksOnly bool
}

// A Kill is the first failing simulation of a Job, if any. The worker prints it as JSON.
type Kill struct {
	Property string // ID of the violated property, or empty if all seeds passed
	Failure  string // see [sim.Result.ID]; empty if the mutant crashes the program before any seed
	sim.Spec        // valid with Failure
	Seed     uint64 // valid with Failure
	Seeds    int    // number of seeds run, including the failing one; without Failure, the size of the range

	Broken rule.Set // all invariants that the simulation violated
	Steps  int64    // for a scope, the length of the counterexample
}
