// Package job defines the messages exchanged between the mutants command and its worker process.
package job

import (
	"ticketing/model/rule"
	"ticketing/sim"
)

// SelectorEnv is the environment variable that holds the ID of the mutant to enable. IDs start at 1.
const SelectorEnv = "TICKETING_MUTANT"

// A Job describes a seed range to sweep or a scope to model-check. It is passed to the worker as a JSON argument.
type Job struct {
	sim.Spec
	Explore bool   // treat Scenario as a scope and model-check it
	Guest   string // the client's WebAssembly file; empty for the core
	First   uint64 // first seed
	Count   int    // number of seeds; the worker divides it by the client's relative cost

	// ChecksOnly ignores runs that hit a limit without violating a property. Such runs normally fail a sweep.
	ChecksOnly bool
}

// A Kill describes a Job's first failing run, if any. The worker prints it as JSON.
type Kill struct {
	Property string // ID of the violated property, or empty if all seeds passed
	Failure  string // see [sim.Result.ID]; empty if the worker crashed before running a seed
	sim.Spec        // valid if Failure is set
	Seed     uint64 // valid if Failure is set
	Seeds    int    // seeds run, including the failing one; the size of the range if Failure is empty

	Broken rule.Set // all invariants that the simulation violated
	Steps  int64    // for a scope, the length of the counterexample
}
