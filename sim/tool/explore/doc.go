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
// A complete search proves that no path within the scope's bounds fails a selected check. Those bounds include time:
// the clock jumps only to instants at which something becomes possible, such as a timeout or the earliest end of a
// delay. The search can therefore miss a bug that appears only when a lock is held for, say, 50 to 350 ms. Sweeps
// sample the instants in between.
//
// Runs in a scope are also too short to verify the invariants in [CannotFail] and some clauses of other rules, such as
// the policy limits that apply only to a 30 s dial or after dozens of dials.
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
//     This also ensures that the report does not depend on which of two such states is visited first.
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
// A state on a cycle never finishes, because it is reachable from itself. Some worker therefore follows the cycle until
// it returns to a state on its own path.
//
// With one worker, the search is deterministic. Additional workers produce the same report unless a limit is reached.
// After a violation, the search is repeated with one worker to make the counterexample deterministic too. The second
// search also checks that every copy of the core encodes identically to its original, in case a faulty copy caused the
// violation.
//
// # Livelock
//
// Every run in a scope must terminate. A path that revisits a state, ignoring the history, is reported as a livelock.
// So is a path that reaches [MaxDepth] steps, because an infinite loop that increments a counter never revisits a
// state.
//
// # Symmetry reduction
//
// Clients that have not started yet are interchangeable, as are a client's callers. The search skips states in which
// they started out of index order.
package explore
