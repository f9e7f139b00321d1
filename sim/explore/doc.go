// Package explore is an explicit-state model checker for a Ticketing client core.
//
// It runs the simulator on a scope: a small configuration with a finite workload and a budget for every fault. From
// each reachable state it takes every enabled step with every combination of draws. After each step it checks the
// invariants. It does not check linearizability, because the history is not part of the state.
//
// # Fingerprints
//
// Like TLC, the search stores only a 64-bit fingerprint of each state. [Report.CollisionProbability] estimates the
// probability that a collision hides a state.
//
// A test changes each field of the state and requires the copy and the fingerprint to follow, unless the field is
// marked with a reason (see package state). It covers the core of this module, not one passed as [Options.Core].
//
// The fingerprint has what the invariant checker still demands of a client, with the time limits. It omits the
// checker's record of the past: settled calls and grants, connections that have ended, unmatched replies, and when
// things happened. It also omits the step count that schedules the periodic check for leaks. States that differ only
// in these are merged, so a check that depends on them, such as for a reused owner, is made along one path to each
// state. A complete search can miss such a violation, but cannot invent one.
//
// # Search order
//
// The search is depth-first, so it keeps full states only for the current path. The first counterexample it finds is
// rarely the shortest, so it then looks for a shorter one by iterative deepening.
//
// # Workers
//
// Every worker searches from the initial states, and all share the set of visited states. A worker skips a state that
// is finished. It defers one that is on the path of another worker until it has searched the siblings; if the state is
// still not finished then, it joins the other worker there. No worker waits for work, and none hands over a state.
//
// A state is finished only after all its successors. A state on a cycle is therefore never finished, and some worker
// follows the cycle until it meets its own path.
//
// With one worker the search is deterministic. With more, a search that reaches no limit has the same report, as long
// as states with equal encodings behave alike; see [invariant.Checker.AppendState]. After a violation one worker
// repeats the search, so that the counterexample is the same too. If it finds none, the first counterexample stands.
//
// # Livelock
//
// Every run of a scope must terminate. A path that returns to one of its own states is reported as a [Livelock].
//
// # Symmetry reduction
//
// Clients that have not started yet are interchangeable, and so are the callers of a client. The search skips states
// in which they did not start in index order.
package explore
