// Package invariant checks any client against the rules of the protocol and the guarantees to its callers
// (client/PROTOCOL.md), from the trace of a simulation alone. Unlike the linearizability checker, it sees what really
// happened: the bytes that the transport accepted, the replies that were delivered, and the server's commits. It also
// checks the protocol's assumptions about the server, whose violation is never the client's fault.
//
// # What a pass proves
//
// A pass is about one run, and about the [trace.Traits] that the client has declared.
//
// A client without slack is a state machine that reacts to each input within the same step, as our core does. The
// trace shows its inputs in the order in which it has seen them. For such a client, a pass proves that in this run:
//
//   - Every result that a caller got is that of the reply to its own request, and agrees with what the server
//     committed. No caller was told NotSent about a request that was sent, or Indeterminate about one that was not.
//   - No acquire was sent twice, and each asked for what its caller had asked for. The client released no lock that one
//     of its callers held. It released the grants that came too late, as far as its lane had room and time.
//   - In the step of a reply, a cancel or the end of a connection, the client returned the calls and closed the
//     connection as the rules require. It followed the leader hint, and paused after an error.
//   - It gave up a call, or closed a connection in use, only for a cause that the trace shows. Each declared timeout
//     fired neither early nor late, give or take a millisecond, and every call returned once.
//   - It wrote a request as soon as a working connection was idle, got past broken nodes within a bound, and got a
//     free lock once the faults had stopped.
//
// A client with slack has goroutines or threads, and gets the time [trace.Traits.Slack] for each reaction. The trace
// shows when an input reached it, but not when it looked at that input, nor what waits in its buffers. A pass proves
// the same with concessions, of which these are the chief ones:
//
//   - Each reaction and each timer may be late by the slack, and a timer may have started that much earlier.
//   - Inputs that came within one slack may have been handled in any order. If a grant and a cancel came 1 ms apart,
//     then both Granted and Indeterminate pass.
//   - While a write blocks, the client need not read that connection, and the timers of the requests behind the write
//     may already run.
//   - A request may have been handed to a connection before the trace shows it. So Indeterminate passes for a request
//     that was never written, if a connection that could have held it went down.
//
// # What a pass does not prove
//
//   - Anything about a situation that the run did not have. The [Score] says which invariants had an occasion.
//   - Anything that an exemption allows. Its method says what that is, and the Score counts how often it happened.
//   - That a call, dial, write or reply is given up in time, if the client declares no timeout for it.
//   - Anything after the server has broken an assumption, or about the calls and connections that were open during an
//     earlier violation. Nor that an outcome agrees with the server's commits if its reply may have been forged.
//   - That the history is linearizable, which package checker decides, or that the client's policy is good.
//   - That the vendor's server behaves as our model of it does.
//
// # From events to a violation
//
// The checker keeps facts about the calls, connections and requests that are under way. Each event updates those
// facts, and is checked against them. This is the trace of the package's example:
//
//	event             facts afterwards
//	AcquireCalled     call 1 is open, at the stage queued
//	DialStarted       connection 1 exists
//	FrameWritten      it carries a request with owner 1; call 1 is at the stage writing
//	FrameSent         the transport has accepted a byte; call 1 is sent, and at the stage awaiting
//	OutcomeReached    call 1 returns NotSent
//
// For the last event, checkOutcome calls checkNotSent, because NotSent claims that no byte has left. That is an
// occasion of the rule not-sent. The call is marked as sent, and the only exemption is for releases. So the checker
// reports a violation of not-sent, with the outcome and the earlier FrameSent as its evidence.
//
// A client can also break a rule by doing nothing. Had the last event been ConnEnded, the rule ends-sent would have
// imposed the obligation to return call 1. If the step, or the slack, then ends without an outcome, that is reported as
// an omission. A violation is always reported under the most specific invariant.
//
// # Terms
//
// Owner, token, leader hint and leader check are terms of the protocol. Replies are named by letters: A (granted), T
// (timed out), B (busy), R (released), N (not found), M (moved), L (notice of a leader) and E (error). An orphan is a
// grant that no caller will get, and the lane is the queue in which the client releases orphans.
//
//	step         the client handles one input: a call, a read, the end of a write, or its timer
//	call         an Acquire, Release or Close that has not returned
//	request      a frame that the client has written for a call or for itself, and that has no reply yet
//	name         what a reply has in common with its request: the side, the key, and the owner or token
//	stage        how far the latest request of a call has got: queued, writing, awaiting or answered
//	waiter       the client's own record of a request, with which it matches the reply
//	down         a connection is down once either side has closed it, and has ended once the client is told so
//	working      a connection that has answered a request which was written after the latest M, L or E
//	shared       a release of a grant that has another one, by a second caller or by the lane
//	stray        a reply that matched no request when it was delivered
//	forged       a reply that a faulty node has made up; the client cannot tell it from a real one
//	drain        to finish the releases that are owed during Close
//	reading      what the client's clock shows; it decides whether the client has acted too early
//	running time the same without pauses, jumps and late timers; it decides whether the client is too late
//	occasion     a situation in which an invariant requires something
//	obligation   a reaction that is required and still to come: to return a call, or to close a connection
//	tainted      open during a violation, and therefore no longer checked
//
// # Exemptions
//
// An exemption lifts what an occasion requires, because a correct client may act otherwise, or because the trace cannot
// tell. It is a method whose name starts with "exempt". It covers one call, connection or grant, or follows from a
// trait. Its comment gives a legal run, says when the exemption ends, and names a test trace. Tests disable each
// exemption in turn, and require that its trace then fails, and that the [Score] had counted the occasion as exempt.
//
// # Structure
//
// Each kind of event has a method that starts with "observe", which calls the others in the right order. Those that
// start with "record" store what the event shows (tracker.go), and those with "note" what one group of rules will need
// later. Those with "check" can report a violation, and those with "count" only add an occasion to the Score. A
// question that starts with "may" is answered with yes whenever the trace cannot rule that out.
//
// Each group of invariants has one file with their texts, their checks and their exemptions:
//
//	replies.go   match, no-fifo, register-first, values, busy, fatal, unmatched, committed
//	leader.go    moved, notice, backoff, paced
//	sending.go   ends-sent, close-proves-nothing, no-resend, not-sent, cancel
//	done.go      cancel, for a call whose context is done before it begins
//	orphans.go   orphan, lane, holder
//	requests.go  terms, prompt
//	limits.go    returns, stall, closes, recovers
//	causes.go    justified-failure, justified-close
//	room.go      whether the client is full, for prompt and justified-failure
//	results.go   of the above, the bound on a whole call, the details of its result, and what Close refuses
//	progress.go  progress
//	wire04.go    what differs on wire 0.4
//	server.go    the assumptions
//
// clock.go measures the client's time, obligation.go follows the obligations, and traits.go names the traits that
// could explain a violation.
package invariant
