// Package checker decides whether a history of Ticketing is linearizable, and explains why if it is not.
//
// It uses only the history, so it applies to simulated and recorded histories of any client.
// Call [Check] for one history, or reuse a [Checker] for many.
//
// # Linearizability
//
// A history is linearizable (Herlihy and Wing, 1990) if each operation can take effect at one instant between its call
// and its return, such that on each key:
//
//   - A grant starts only after the previous grant has ended.
//   - If a release returned Released, that release ends the grant. Otherwise an Indeterminate release may end it, or
//     its lease may expire.
//   - A lease lasts at least its length minus the declared clock drift, and may expire at any later time.
//   - A release returns NotFound only after the grant has ended. If the release was resent, an earlier try may have
//     ended the grant.
//   - An Indeterminate release takes effect at any time after its call, or never.
//   - A release that a client starts on its own counts only if no caller relies on the grant; see
//     [model.History.Outcomes].
//
// Fencing tokens must also increase with every grant, across all keys. [Properties] names the ways in which a history
// can fail.
//
// If the header has CheckTimeouts, an acquire may return TimedOut only if its key may have been held while it waited.
// That check can miss a violation, because any earlier Indeterminate acquire excuses the timeout. So does a forged
// reply anywhere on the key.
//
// # Two algorithms
//
// Each key is checked twice, and a history passes only if both checks accept every key:
//
//   - Porcupine searches for an order of the key's operations that [model.Lock], the specification, accepts. It says
//     only yes or no.
//   - The linear pass decides the same question without a search and without the model. Every [Violation], with its
//     property and its evidence, comes from this pass.
//
// So Porcupine reports no violation itself. It has a veto: if the two disagree about a key, either way, the verdict is
// [InternalError]. If Porcupine runs out of its budget, a history without a violation is [Unknown], and a violation
// stands unconfirmed.
//
// The linear pass alone checks that tokens are unique and increase across keys, because Porcupine gets one key at a
// time.
//
// The tests compare the result with Porcupine on the unreduced model, and with an exhaustive oracle that shares no code
// with either.
//
// # The linear pass
//
// Fencing tokens reveal the only possible order on a key: grant 1 starts, grant 1 ends, grant 2 starts, and so on.
// Releases only bound the instant at which a grant ends:
//
//   - It ends during the release that returned Released, if there is one.
//   - It ends before the first NotFound returns.
//   - It may end before its lease does, once a release with an unknown effect has been called.
//
// What remains is a chain of steps, each with an earliest and a latest instant. The pass schedules every step as early
// as its predecessor allows. That is optimal, because an earlier end permits everything that a later one does. So after
// sorting, one pass decides, however many operations are concurrent.
//
// # Porcupine and the reductions
//
// Porcupine gets every operation of a key. Its search is exponential in the number of concurrent operations, so four
// reductions narrow it. They only remove candidate orders, and the model always sees the real call and return. A
// mistake in a reduction could therefore cause a false alarm, but could not let a history pass. None causes a false
// alarm, for these reasons:
//
//   - Call point: Indeterminate, Busy and NotSent are linearized at their call. They are possible in every state and
//     forbid nothing afterwards, and what Indeterminate permits stays permitted. So no later instant is better.
//   - Return point: TimedOut and NotFound are linearized at their return. Each claims that something has happened (the
//     lock was held, the grant ended), and such a claim stays true. So no earlier instant is better.
//   - Token order: Granted and Released, the updates, keep their whole interval, but are tried only in token order. The
//     model accepts no other order.
//   - Segments: a key with more than 64 operations is cut along the schedule of the linear pass. Each segment starts in
//     the state in which the previous one ended, so together they form one linearization. If any linearization exists,
//     the schedule is one, and it respects the cuts. So only Porcupine's acceptance of such a key is independent of the
//     linear pass, and its rejection is not.
//
// # Reading the code
//
// Start with [Checker.Check]. analysis.go condenses the operations into grants, linear.go and timeout.go are the linear
// pass, and findings.go and earliest.go explain its violations. porcupine.go runs Porcupine, with the reductions of
// reduce.go.
package checker
