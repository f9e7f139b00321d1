// Package explore is an explicit-state model checker for a client core: the state machine that makes the protocol
// decisions of a Ticketing client.
//
// It runs the simulator on a scope: a small configuration with a finite workload and a budget for every fault. Where a
// simulation makes a random choice, called a draw, the search tries every value. So from each reachable state it takes
// every enabled step with every combination of draws; one such combination is a transition. After each step it checks
// the invariants. At the end of each path Porcupine, a linearizability checker, checks the history.
//
// # What a complete search proves
//
// No path of the scope breaks a selected check. Time is one of the bounds of a scope: it only jumps to the instants at
// which something becomes possible, such as a timeout or the earliest end of a delay. The instants in between are not
// searched, so a bug that shows only if a lock is held for 50 to 350 ms, say, can escape. Sweeps sample those.
//
// The runs of a scope are short, too. So the invariants of [CannotFail] are not verified, and other rules have clauses
// that are out of reach, such as the limits of the policy on a dial of 30 s and on dozens of dials.
//
// A core that does nothing breaks few rules. So each scope has a [Goal], and a search is complete only if some path
// reaches that, and if the selected checks have had something to judge.
//
// # Histories
//
// A caller is a thread of the application that acquires and releases locks through a client, and the history is the
// calls and returns that the callers have seen. The history so far, with its times, is part of the state, so two paths
// merge only if their callers have seen the same. That multiplies the states by two to eight. A search whose checks do
// not include linearizability leaves the history out.
//
// # Fingerprints
//
// The encoding of a state is a string of bytes that holds all that can affect its future. Like TLC, the model checker
// of TLA+, the search stores only a 64-bit hash of each encoding, the state's fingerprint.
// [Report.CollisionProbability] estimates the probability that a collision hides a state.
//
// A field that is missing from the encoding would hide states too, so two tests guard it. The first changes each field
// of the state and requires the copy and the fingerprint to follow, unless a struct tag says why the field is exempt
// (see package state). It covers the core of this module, not another one. The second requires states with equal
// fingerprints to have equal successors and verdicts, also for cores that make mistakes. That also makes the report
// independent of which of two such states the search meets first.
//
// # Search order
//
// The search is depth-first, so it keeps full states only for the current path. The first counterexample it finds is
// rarely the shortest, so it then looks for a shorter one by iterative deepening.
//
// # Workers
//
// A worker is a goroutine. Every worker searches from the initial states, and all share the set of visited states. A
// state is open from when a worker enters it until all its successors are finished, and then it is finished too.
//
// A worker skips a state that is finished. It defers one that another worker has opened until it has searched the
// siblings. If the state is still open then, it joins the other worker there: it enters the state too, and searches the
// successors that are not finished yet. No worker waits for work, and none hands over a state.
//
// A state on a cycle is never finished, because it is among its own successors. So some worker follows the cycle until
// it meets its own path.
//
// With one worker the search is deterministic. With more, a search that reaches no limit has the same report. After a
// violation one worker repeats the search, so that the counterexample is the same too. The repeated search also checks
// that each copy of the core has the encoding of its original, since a wrong copy can be the cause of the violation.
//
// # Livelock
//
// Every run of a scope must terminate. A path that returns to one of its own states, whatever its history, violates
// the property livelock. So does a path of [MaxDepth] steps, because an endless loop that increments a counter never
// returns to a state.
//
// # Symmetry reduction
//
// Clients that have not started yet are interchangeable, and so are the callers of a client. The search skips states
// in which they did not start in index order.
package explore
