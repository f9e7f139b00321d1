// Package demux is the core of the Ticketing client: a pure state machine that makes every protocol decision. It
// matches replies to requests, decides when to close a connection and when to dial the next, and determines the
// outcome of each operation.
//
// The package does no I/O and reads no clock. An I/O loop, either that of package client or a simulation, feeds it
// inputs and performs its effects; [Core] says what the loop must do.
//
// client/PROTOCOL.md has the frames, which comments name by their letters, and the rules that bind every client.
// client/POLICY.md has the choices of this client. Comments cite both by ID, and testdata/rules has a worked example of
// each rule. .github/CONTRIBUTING.md has the glossary.
//
// # States
//
//   - A request is a caller's acquire or release. It is queued until it is handed to the I/O loop in an [EffectWrite],
//     writing until the matching [InputWrote], and sent if the transport accepted at least one of its bytes. It is in
//     flight while it is writing or sent, and settled once its outcome has been reported. It uses one try for each
//     connection on which it is sent.
//   - A sent acquire whose call has returned is a kept waiter. It has no caller, but still matches a reply.
//   - A reply is overdue once it is later than expected, which causes a leader check. It is missing once the client has
//     waited for it as long as it will, which closes the connection. In between, the connection works for as long as it
//     delivers the replies to other requests.
//   - A connection is ready, and carries requests, from the answer to a leader check until an L names another
//     configured node or a new check is due. It is proven once it has delivered the reply to a request.
//   - A grant is held from when a caller receives it until that caller asks to release it. The core tracks a bounded
//     number of them, so that it never takes one for an orphan. Its high-water mark is the highest token among those
//     that it has had to stop tracking.
//   - The client is draining from InputClose until it has finished or given up its remaining releases.
//
// # Steps
//
// Step advances the clock, handles the input and fires the timers that are due. It then dials if necessary and emits
// at most one write. Because the input comes before the timers, a reply that has arrived wins over a deadline that
// has passed (rule grant-wins). An input for a stale generation, or one that the current state does not allow, is
// ignored.
//
// A request has one timer. While the request is queued, that is its limit for getting a connection. From its write on,
// it is the time when the reply is overdue, and after that the time when the reply is missing. An acquire's
// Input.Deadline replaces any of these if it is earlier. Timers fire in the order of their times. On a tie the
// connection's timer fires first, then those of releases, then those of acquires, each in arrival order.
package demux
