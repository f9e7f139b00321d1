// Package checker determines whether a Ticketing history is linearizable and explains any violations. Call [Check] for
// a single history, or reuse a [Checker] for many.
//
// The history is the only input, so the package works with any client, simulated or real.
//
// # Linearizability
//
// A history is linearizable (Herlihy and Wing, 1990) if each operation appears to take effect at one instant between
// its call and its return. The resulting order must obey these rules for each key:
//
//   - A grant starts only after the previous grant has ended.
//   - If a release returned Released, that release ends the grant. Otherwise the grant may end through an Indeterminate
//     release or lease expiry.
//   - A lease lasts at least its length minus the declared clock drift, and may expire at any later time. It counts
//     from the grant, or from when the request was written if that is later.
//   - A lease also lasts for any validity that the client reported, minus the same drift.
//   - A release returns NotFound only after the grant has ended. If the release was resent, an earlier attempt may have
//     ended the grant.
//   - An Indeterminate release takes effect at any time after its call, or never.
//   - A release that a client starts on its own counts only if no caller relies on the grant; see
//     [model.History.Outcomes].
//
// Fencing tokens must also increase with every grant, across all keys. [Properties] lists the conditions a history can
// violate.
//
// If the header sets CheckTimeouts, an acquire may return TimedOut only if its key could have been held while it
// waited. This check can miss violations, because it accepts any timeout that follows an Indeterminate acquire on the
// same key, and any timeout on a key with a forged reply.
//
// # Two algorithms
//
// Each key is checked twice, and a history passes only if both checks accept every key:
//
//   - Porcupine searches for an ordering of the key's operations that satisfies the specification, [model.Lock]. It
//     gives only a yes-or-no answer.
//   - The linear pass answers the same question without searching or using the model. It produces every [Violation],
//     including the property and evidence.
//
// Neither algorithm overrules the other: if they disagree about a key, the verdict is [InternalError]. No history
// passes unless Porcupine accepts it, so if Porcupine exhausts its budget, an otherwise passing history is [Unknown].
// Violations found by the linear pass are still reported then.
//
// Only the linear pass checks that tokens are unique and increasing across keys, because Porcupine sees one key at a
// time.
//
// The tests compare this package's verdicts with two references: Porcupine without the reductions described below, and
// an independently written exhaustive search.
//
// # The linear pass
//
// Fencing tokens reveal the only possible order on a key: grant 1 starts, grant 1 ends, grant 2 starts, and so on.
// Releases only bound the instant at which a grant ends:
//
//   - The grant ends during the release that returned Released, if there is one.
//   - It ends before the first NotFound returns.
//   - It may end before its lease expires, once a release with an unknown effect has been called.
//
// The result is a chain of steps, each with an earliest and a latest instant. The pass schedules every step as early as
// its predecessor allows. This greedy choice is optimal, because ending earlier never rules out anything that ending
// later would allow. After sorting, a single pass is therefore enough, no matter how many operations are concurrent.
//
// # Porcupine and the reductions
//
// Porcupine receives every operation on a key. Its running time is exponential in the number of concurrent operations,
// so the checker applies four reductions to narrow the search. A reduction only removes candidate orderings, and the
// model always sees the real call and return times. A bug in a reduction could therefore cause a false alarm, but could
// never hide a violation. If the history is linearizable, each reduction leaves at least one valid ordering:
//
//   - Call point: Operations that return Indeterminate, Busy or NotSent take effect when they are called. They are
//     valid in every state and never restrict later operations, so there is no benefit in trying a later instant.
//   - Return point: Operations that return TimedOut or NotFound take effect when they return. These outcomes claim that
//     something already happened (the lock was held, or the grant ended). Once true, such a claim stays true, so there
//     is no benefit in trying an earlier instant.
//   - Token order: Operations that return Granted or Released are called updates. They may take effect at any time
//     between call and return, but are tried only in token order because the model accepts no other order.
//   - Segments: If a key has more than 64 operations, the checker takes the schedule from the linear pass and
//     splits it into segments. Each segment starts in the previous segment's final state, so together they form one
//     linearization. Splitting loses nothing, because the schedule is a valid ordering whenever one exists. If
//     Porcupine accepts every segment, the key is certainly linearizable. If it rejects one, the result is only as
//     reliable as the schedule.
//
// # Reading the code
//
// Start with [Checker.Check]. analysis.go condenses the operations into grants, linear.go and timeout.go implement the
// linear pass, and findings.go and earliest.go explain the violations it finds. porcupine.go runs Porcupine using the
// reductions in reduce.go.
package checker
