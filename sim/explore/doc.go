// Package explore is an explicit-state model checker for a Ticketing client core.
//
// It runs the simulator on a scope: a small configuration with a finite workload and a budget for every fault. From
// each reachable state it takes every enabled step with every combination of draws. After each step it checks the
// invariants and compares the core with the reference model. It does not check linearizability, because the history is
// not part of the state. The search is deterministic.
//
// # Fingerprints
//
// Like TLC, the search stores only a 64-bit fingerprint of each state. With n states, the probability that a collision
// hides one of them is about n²/2⁶⁵.
//
// # Search order
//
// The search is depth-first, so it keeps full states only for the current path. The first counterexample it finds is
// rarely the shortest, so it then looks for a shorter one by iterative deepening.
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
