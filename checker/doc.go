// Package checker decides whether a history of a lock service is linearizable, and explains why if it is not.
//
// It uses only what callers observed, so it applies to simulated and recorded histories of any client and any service.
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
//   - A lease lasts at least its length minus the declared clock drift, and may expire at any later time. A renewal
//     restarts it.
//   - A release returns NotFound only after the grant has ended. If the release was resent, an earlier try may have
//     ended the grant.
//   - An Indeterminate release takes effect at any time after its call, or never.
//
// Fencing tokens must also increase with every grant, across all keys unless the header says otherwise. [Properties]
// names the ways in which a history can fail.
//
// If the header has CheckTimeouts, an acquire may return TimedOut only if its key may have been held while it waited.
// That check can miss a violation, because any earlier Indeterminate acquire excuses the timeout. So does
// an earlier movable grant (see below), and a forged reply or an unknown token anywhere on the key.
//
// # Porcupine and the reductions
//
// Porcupine decides every key, with the model [model.Lock] and every operation of the history. Its search is
// exponential in the number of concurrent operations, so four reductions narrow it. They only remove candidate orders,
// and the model always sees the real call and return. A mistake in a reduction could therefore cause a false alarm,
// but could not let a history pass. None causes a false alarm, for these reasons:
//
//   - Call point: Indeterminate, Busy and NotSent are linearized at their call. They are possible in every state and
//     forbid nothing afterwards, and what Indeterminate permits stays permitted. So no later instant is better.
//   - Return point: TimedOut and NotFound are linearized at their return. Each claims that something has happened (the
//     lock was held, the grant ended), and such a claim stays true. So no earlier instant is better.
//   - Token order: Granted, Renewed and Released, the updates, keep their whole interval, but are tried only in token
//     order. The model accepts no other order, except among the renewals of one token, which commute.
//   - Segments: a key with more than 64 operations is cut along the schedule of the linear pass. Each segment starts in
//     the state in which the previous one ended, so together they form one linearization. If any linearization exists,
//     the schedule is one, and it respects the cuts.
//
// The tests compare the result with Porcupine on the unreduced model, and with an exhaustive oracle that shares no code
// with either.
//
// # The linear pass
//
// Porcupine says only whether a key is linearizable. A second algorithm explains violations, checks token order across
// keys, and proposes the cuts. If the two disagree about a key, the verdict is [InternalError].
//
// Fencing tokens reveal the only possible order on a key:
// grant 1 starts, grant 1 ends, grant 2 starts, and so on. Releases only bound the instant at which a grant ends:
//
//   - It ends during the release that returned Released, if there is one.
//   - It ends before the first NotFound returns.
//   - It may end before its lease does, once a release with an unknown effect has been called.
//
// What remains is a chain of steps, each with an earliest and a latest instant. The pass schedules every step as early
// as its predecessor allows. That is optimal, because an earlier end permits everything that a later one does. So after
// sorting, one pass decides, however many operations are concurrent.
//
// # Unordered tokens
//
// If tokens are opaque or absent, the checker numbers the grants in the order in which their acquires returned. No
// other order is possible unless a grant is movable: it may have ended before its acquire returned. That happens
// if the acquire took longer than the lease, or if the lease is unknown and was not released.
//
// If a key fails in return order but passes without its movable grants, Porcupine searches for another order. The cost
// doubles with each concurrent movable grant. The search can handle 6 movable grants that overlap 1,000 others,
// 10 that overlap 100, or 14 that overlap 10. Beyond that the verdict may be [Unknown].
package checker
