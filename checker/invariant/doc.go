// Package invariant checks the trace of a simulation. Unlike the linearizability checker, it sees what really happened:
// the bytes that the transport accepted, the replies that were delivered, and the server's commits. It has three parts:
//
//   - The contract (package contract) binds every client: the rules and the guarantees of client/PROTOCOL.md.
//   - The policy (package policy) binds only the core of this module's client: client/POLICY.md.
//   - The protocol's assumptions bind the server. Their violation is never the client's fault.
//
// # What a pass proves
//
// In this run, every result was that of the call's own reply and agreed with what the server committed. NotSent was
// true, no acquire was sent twice, and no lock in use was released. The client reacted to replies, cancels and fatal
// frames, ended its calls, and got past broken nodes. It returned each reply that nothing had raced with, and did no
// harm to a call that nothing had disturbed. Where a grant or a write raced with a cancel, it gave one of the answers.
//
// A pass proves nothing about:
//
//   - a situation that the run did not have, or in which the trace could not tell who was right. The [Score] counts
//     those that were judged.
//   - whether the history is linearizable, which package checker decides, or whether the client's policy is good.
//   - whether the vendor's server behaves as our model of it does.
//
// # From events to a violation
//
// The checker keeps facts about the calls, connections and requests that are under way. Each event is checked against
// them, and then updates them. This is the trace of the package's example:
//
//	event             facts afterwards
//	AcquireCalled     call 1 is open, at the stage Queued
//	DialStarted       connection 1 exists
//	FrameWritten      it carries a request with owner 1; call 1 is at the stage Writing
//	FrameSent         the transport has accepted a byte; call 1 is sent, and at the stage Awaiting
//	OutcomeReached    call 1 returns NotSent
//
// NotSent claims that no byte has left, and the call is marked as sent. So the contract reports a violation of
// not-sent, with the outcome and the earlier FrameSent as its evidence.
//
// A client can also break a rule by doing nothing. Had the last event been ConnEnded, the call would have had to
// return. If the step, or the client's slack, then ends without an outcome, that is reported as an omission.
package invariant
