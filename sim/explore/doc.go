// Package explore is an explicit-state model checker for a Ticketing client core.
//
// It runs the simulator on a scope: a small configuration with a finite workload and a budget for every fault. From
// each reachable state it takes every enabled step with every combination of draws. After each step it checks the
// invariants, and at the end of each path Porcupine checks the history.
//
// # Histories
//
// The history so far, with its times, is part of the state, so two paths merge only if their callers have seen the
// same. That multiplies the states by two to eight. A search whose checks do not include linearizability leaves the
// history out.
//
// # Fingerprints
//
// Like TLC, the search stores only a 64-bit fingerprint of each state. [Report.CollisionProbability] estimates the
// probability that a collision hides a state.
//
// A test changes each field of the state and requires the copy and the fingerprint to follow, unless the field is
// marked with a reason (see package state). It covers the core of this module, not another one. A second test requires
// states with equal encodings to have equal successors and verdicts, also for cores that make mistakes. No check reads
// anything that the fingerprint omits, so all are exhaustive.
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
// With one worker the search is deterministic. With more, a search that reaches no limit has the same report. After a
// violation one worker repeats the search, so that the counterexample is the same too. It also checks that each copy of
// the core has the encoding of its original.
//
// # Livelock
//
// Every run of a scope must terminate. A path that returns to one of its own states, whatever its history, violates
// livelock. So does one of [MaxDepth] steps, since a loop in which something counts is no cycle.
//
// # Symmetry reduction
//
// Clients that have not started yet are interchangeable, and so are the callers of a client. The search skips states
// in which they did not start in index order.
package explore
