// Package demux is the core of the Ticketing client: a pure state machine that makes every protocol decision. It
// matches replies to requests, decides when to open and close connections, and determines the outcome of each
// operation.
//
// The package does no I/O and never reads a clock. An I/O loop, in package client or in the simulator, feeds it inputs
// and performs the resulting effects. [Core] documents the loop's responsibilities.
//
// client/PROTOCOL.md defines the frames (identified by letter, such as A for a grant) and the rules every client must
// follow. client/POLICY.md defines the rules specific to this client. Comments cite rules by ID, and testdata/rules
// contains a worked example of each. See .github/CONTRIBUTING.md for a glossary.
//
// # States
//
//   - A request is a caller's acquire or release. It is "queued" until it is handed to the I/O loop in an
//     [EffectWrite], "writing" until the matching [InputWrote], and "sent" if the transport accepted at least one of
//     its bytes. It is "in flight" while writing or sent, and "settled" once its outcome is reported. Sending a
//     request on a connection counts as one attempt.
//   - A "kept waiter" is an acquire in flight whose call has returned. It stays in the table so that its reply can
//     still be matched. A "background release" is a caller's release that goes on after all its calls have returned.
//   - A reply is "overdue" once it is later than expected, which triggers a leader check. It is "missing" once the
//     client stops waiting for it, which closes the connection. In between, the connection is considered to be working
//     as long as other replies keep arriving.
//   - A connection is "ready" to carry requests once it passes a leader check. It stays ready until a leader notice (L)
//     names another configured node or a new check is due. It is "proven" once it delivers a reply to a request.
//   - A grant is "held" from the time a caller receives it until the caller asks to release it. The core tracks a
//     bounded number of held grants so that it never mistakes one for an orphan. The "high-water mark" is the highest
//     token the core has had to stop tracking.
//   - The client is "draining" from InputClose until it completes or abandons its remaining releases.
//
// # Steps
//
// Step advances the clock, handles the input and fires the timers that are due. It then dials if necessary and emits
// at most one write. Because the input comes before the timers, a reply that has arrived wins over a deadline that
// has passed (rule grant-wins). An input for a stale generation, or one that the current state does not allow, is
// ignored.
//
// Each request has one timer. While the request is queued, the timer limits the wait for a connection. Once the request
// is written, the timer fires when the reply becomes overdue and again when it is declared missing. An acquire's
// Input.Deadline overrides any of these times if it is earlier. Timers fire in chronological order. On a tie, the
// connection's timer fires first, followed by releases and then acquires, each in arrival order.
package demux
