// Package explore is an explicit-state model checker for a client core: the state machine that makes the protocol
// decisions of a Ticketing client.
//
// [Run] runs the simulator on a scope: a small configuration with a finite workload and a budget for every fault.
// Wherever a simulation would make a random choice (a draw), the search tries every value. From each reachable state,
// it takes every enabled step with every combination of draws; each combination is a transition. It checks the
// invariants after each step and uses Porcupine to check linearizability at the end of each path.
//
// # What a complete search proves
//
// A complete search proves that every path within the scope's bounds passes the selected checks. It does not cover
// every possible timing, however. The clock jumps straight to instants at which something can happen, such as a timeout
// expiring. The search can therefore miss a bug that appears only when a lock is held for, say, 50 to 350 ms.
// Randomized simulations (sweeps) sample the instants in between.
//
// Runs in a scope are also too short to verify the invariants in [CannotFail], or certain clauses of other rules. For
// example, some policy limits take effect only when a dial lasts 30 s or after dozens of dials.
//
// A core that does nothing would satisfy most rules vacuously. To rule this out, a search is complete only if some path
// reaches the scope's [Goal] and the selected checks are actually exercised.
//
// # Histories
//
// A caller is an application thread that acquires and releases locks through a client. The history is the sequence of
// calls and returns that callers observe. It is part of the state, timestamps included, so two paths merge only if
// their histories match. This increases the number of states by a factor of two to eight. Searches that do not check
// linearizability omit the history.
//
// # Fingerprints
//
// Each state is encoded as a byte string that captures everything that can affect future behavior. Like TLC, the TLA+
// model checker, the search stores only a 64-bit hash of the encoding, called the fingerprint.
// [Report.CollisionProbability] estimates the probability that a collision hides a state.
//
// Omitting a field from the encoding would also hide states. Two tests guard against this:
//
//   - The first mutates each state field and checks that copies and fingerprints reflect the change, unless a struct
//     tag explains why the field is exempt (see package state). It covers only this module's core.
//   - The second checks that states with equal fingerprints have equal successors and verdicts, even for buggy cores.
//     This also ensures that the report does not depend on which of two such states is visited first. The weekly CI
//     suite runs it on every state of the default scopes.
//
// # Search order
//
// The search is depth-first, so it keeps full states only for the current path. The first counterexample it finds is
// rarely the shortest, so it then looks for a shorter one by iterative deepening.
//
// # Workers
//
// Each worker is a goroutine that searches from the initial states. All workers share one visited set. A state becomes
// open when a worker enters it, and finished once all of its successors are finished.
//
// Workers skip finished states. When a worker reaches a state that another worker has opened, it searches the state's
// siblings first. If the state is still open afterward, the worker enters it too and helps search the unfinished
// successors. Workers never wait for work or hand states to each other.
//
// Workers cannot overlook a cycle. A state on a cycle is reachable from itself, so it never finishes and is never
// skipped. Some worker therefore follows the cycle all the way around and returns to a state on its own path.
//
// With one worker, the search is deterministic. Additional workers produce the same report unless a limit is reached.
// After a violation, the search is repeated with one worker to make the counterexample deterministic too. The second
// search also checks that every copy of the core encodes identically to its original, in case a faulty copy caused the
// violation.
//
// # Livelock
//
// Every run in a scope must terminate, so a path that returns to an earlier state is reported as a livelock. (This
// comparison ignores the history.) An infinite loop that increments a counter never repeats a state, so a path that
// reaches [MaxDepth] steps is also reported as a livelock.
//
// # Symmetry reduction
//
// Clients that have not started yet are interchangeable, as are a client's callers. The search therefore considers only
// paths on which they start in index order. Any other path is equivalent to one of these after renumbering.
package explore
