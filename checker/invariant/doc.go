// Package invariant checks a simulation trace against the protocol's rules. Create a [Checker] with [New], call
// [Checker.Reset], pass each event to [Checker.Observe], and read the results from [Checker.Failures].
//
// Unlike the linearizability checker, this package sees what actually happened: the bytes the transport accepted, the
// replies it delivered, and the server's commits. It checks three sets of rules:
//
//   - The contract (package contract) applies to every client. See client/PROTOCOL.md.
//   - The policy (package policy) applies only to this module's client core. See client/POLICY.md.
//   - The protocol's assumptions apply to the server. Violating one is never the client's fault.
//
// # What a pass proves
//
// In a passing run:
//
//   - Every result matched the call's own reply and the server's committed state.
//   - NotSent was accurate, no acquire was sent twice, and no lock in use was released.
//   - The client reacted to replies, cancellations and fatal frames, completed its calls, and moved on from broken
//     nodes.
//   - Every reply reached its caller, unless the reply raced with another event.
//   - No undisturbed call failed or was delayed, and the client did not flood the server.
//   - When a grant or write raced with a cancellation, the client reacted in one of the permitted ways.
//
// A pass proves nothing about:
//
//   - situations that did not occur or in which the trace was ambiguous, such as most of what follows twins (see
//     client/PROTOCOL.md). The [Score] counts the cases that were evaluated.
//   - whether the history is linearizable (see package checker), or whether the client's policy is a good one.
//   - whether the vendor's server behaves like our model.
//
// # From events to a violation
//
// The checker tracks facts about the calls, connections and requests in progress. It checks each event against those
// facts and then updates them. The package example uses this trace:
//
//	event             resulting facts
//	AcquireCalled     call 1 is open, in stage Queued
//	DialStarted       connection 1 exists
//	FrameWritten      connection 1 carries a request with owner 1; call 1 is in stage Writing
//	FrameSent         the transport accepted a byte; call 1 is sent and in stage Awaiting
//	OutcomeReached    call 1 returns NotSent
//
// NotSent claims that no byte left the client, but the call is marked as sent. The checker therefore reports a
// violation of the "not-sent" rule, citing the outcome and the earlier FrameSent as evidence.
//
// A client can also violate a rule by doing nothing. If the last event were ConnEnded, the call would have to return
// within the same step, or within the client's slack. Failing to do so is reported as an omission.
package invariant
