// Package checker judges a history of a lock service by what its callers saw, and by nothing else.
//
// It knows no client, no wire and no simulator, so it judges recorded histories too. An operation without an
// effect (TimedOut, Busy, NotSent) says nothing about a lock, and an acquire whose token never became known can
// only have delayed others: both are left out.
//
// # When a history is legal
//
// A history is legal if each operation can take effect at one instant between its call and its return, so that on
// each key
//
//   - a grant begins after the grant before it has ended;
//   - a grant ends by the one release answered Released; without one, by a release that has no answer, or because
//     its lease ended, which happens no earlier than its length less the declared drift, and at any time after that;
//   - when a release is answered NotFound, its grant has ended; if it was tried more than once, an earlier try may
//     have ended it;
//   - a release without an answer acts at any time after its call, or never;
//   - a lease that is renewed lasts at least its new length from a moment between call and return of the renewal;
//
// and tokens grow from grant to grant over the whole service. Properties lists what can be violated.
//
// # Why no order has to be searched for
//
// On a key, each grant ends before the next one begins, and tokens grow from grant to grant. So only one order of all
// begins and ends is possible, and the tokens tell it: begin 1, end 1, begin 2, end 2, and so on. Releases add no steps
// to it. They only bound the instant at which their grant ends:
//
//   - The release answered Released is the end. Nothing else ends that grant: no other release, and no lease.
//   - A release answered NotFound returns after the end. Only the first one that returns matters.
//   - A release that may have acted allows the end from its call on. Only the first one that is called matters.
//
// What is left is a chain of steps, each with a first and a last instant. Let every step take the first instant that
// the step before allows. No other choice is better, because an earlier end never forbids what a later one allows. So
// one pass decides, and the time grows with the number of operations, whatever is open at once.
//
// # Tokens without an order
//
// Then the grants of a key get numbers in the order in which their acquires returned. That is the one possible order,
// unless a grant may have ended before its acquire returned: because it waited for longer than its lease, or the lease
// is unknown and nothing released it. Such a grant is movable. If a key is illegal, but legal without its movable
// grants, Porcupine looks for another order. It gets the grants from one that ends at a certain instant to the next
// such one, so the length of a history does not matter. The time doubles with each grant that is movable at the same
// time. The default budget, which costs up to 10 s and 1 GB, is enough for 6 movable grants among 1,000 others, for 10
// among 100, and for 14 among 10. With more, a history for which no order is found is inconclusive.
//
// # Two judges
//
// The greedy judge takes that pass. Porcupine judges the same chain with the specification, model.Lock. They share only
// the grants type, which collects what the releases of each token say. An exhaustive search over small histories, in
// the tests, knows nothing of the argument above, and checks both. If the two disagree about a history, one of them is
// wrong. That tokens grow from key to key is left to the greedy judge, and that no order exists to Porcupine.
//
// After a violation, the greedy judge goes on as if it knew nothing of the time before, so it counts each violation
// once.
package checker
