// Package demux is the core of the Ticketing client: a pure state machine that makes every protocol decision. It
// matches replies to requests, decides when to close a connection and when to dial the next, and determines the
// outcome of each operation.
//
// The package does no I/O and reads no clock. An I/O loop, either that of package client or a simulation, feeds it
// inputs and performs its effects; [Core] says what the loop must do.
//
// Comments cite rules by ID. Those that bind every client are in client/PROTOCOL.md, and the choices of this client are
// in client/POLICY.md. The directory testdata/rules has a worked example of each rule.
//
// # Frames
//
// Single capital letters are the frame types of package wire. The client sends A to acquire the lock that a key names,
// and R to release it. Each acquire has an owner, a number that identifies it. Each grant has a token, and the
// service's tokens increase. The server sends:
//
//   - A (granted), T (timed out) or B (busy) in reply to an acquire, with its key and owner.
//   - R (released) or N (not found) in reply to a release, with its key and token.
//   - M (moved) to redirect the client to another node, and L (notice) to name a new leader.
//   - E (error) with a code, such as no_leader.
//
// A connection begins with a handshake. The server sends a challenge. The client answers with a digest of the challenge
// and its secret, and with a leader check: a release that frees nothing, which the leader answers with N and any other
// node with M or E. Later leader checks test a connection that is in doubt.
//
// # Terms
//
//   - A request is a caller's acquire or release. It is queued until it is handed to the I/O loop in an [EffectWrite],
//     writing until the matching [InputWrote], and sent if the transport accepted at least one of its bytes. It is in
//     flight while it is writing or sent, and settled once its outcome has been reported. It uses one try for each
//     connection on which it is sent.
//   - A reply is overdue once it is later than expected, which causes a leader check. It is missing once the client has
//     waited for it as long as it will, which closes the connection. In between, the connection works for as long as it
//     delivers the replies to other requests. The section Deadlines gives the times.
//   - A heartbeat is a leader check that is sent because a node has been silent while an acquire waits there.
//   - A connection is ready, and carries requests, from the answer to a leader check until an L names another
//     configured node or a new check is due. It is proven once it has delivered the reply to a request.
//   - A kept waiter is a sent acquire whose call has returned. It has no caller, but still matches a reply.
//   - An orphan is a grant that no caller is waiting for. The lane is the queue of releases for orphans.
//   - A held grant is one that a caller has received and not yet asked to release. The core tracks a bounded number of
//     them, so that it never takes one for an orphan. The high-water mark is the highest token among those that it has
//     had to stop tracking.
//   - The leader hint is the address named by the latest M or L frame. The next dial uses it up. The allowlist is
//     Options.Addrs: no other address becomes a hint.
//   - The client is draining from InputClose until it has finished or given up its remaining releases.
//
// # Steps
//
// Step advances the clock, handles the input and fires the timers that are due. It then dials if necessary and emits
// at most one write. Because the input comes before the timers, a reply that has arrived wins over a deadline that
// has passed (rule grant-wins). An input for a stale generation, or one that the current state does not allow, is
// ignored.
//
// The remaining sections describe policy: decisions that the protocol leaves open. The tests of this package pin them;
// the simulator does not.
//
// # Handshake and leader check
//
//   - The digest and the leader check make up the first write, at the end of the step that completes the challenge.
//     Other frames in that step are handled first, so they cannot answer the check. A keep-alive in place of the
//     challenge is fatal; later ones change nothing.
//   - R or N answers the check from its EffectWrite on, in preference to any release with the same key and token. A
//     second answer is unmatched. The answer leaves the leader hint alone.
//   - After an L has ended readiness, the new check is written, alone, as soon as a request or lane entry is queued
//     and no write is outstanding. After an overdue reply or for a heartbeat, it does not wait for a request.
//     Requests in flight are unaffected. An L on a connection that is not ready causes no new check. No L restores
//     readiness.
//   - The first check must be answered within the limit of the dial, or the connection is closed with ReasonDial. That
//     limit starts at DialTimeout, and doubles after each such close up to DialTimeoutMax. It starts over when a
//     request is answered. It also starts over at E no_leader, unless a dial to a leader hint has timed out since the
//     last answer: then it returns to its value just after the latest such timeout, which a slow leader may need.
//   - The answer to a later check can be overdue and missing like the reply to a release. WriteStall also applies to
//     the write of every check. If both limits are reached at the same instant, the close has the reason of the check.
//   - While a later check is in flight, releases are written all the same if the connection works (see Deadlines),
//     unless an L has named another node since a check was last answered. Acquires always wait for the answer.
//
// # Writes
//
//   - A write holds whole frames and at most MaxWrite bytes. A connection has at most one outstanding write.
//   - If an acquire is cancelled or its deadline passes during its write, its connection is closed at once, unless
//     that has ended already. The acquire loses its timer, keeps this first cause, and is settled at InputWrote.
//   - If a connection ends during a write, the requests in that write wait for InputWrote. An acquire is then
//     Indeterminate if any of its bytes were accepted; otherwise it is requeued in arrival order. An unexpired lane
//     entry is requeued as soon as the connection ends.
//   - If InputClosed arrives during a write, the whole write counts as accepted.
//
// # Deadlines
//
//   - Wait and lease are rounded up to whole seconds at the call, and a wait of 0 becomes one second. The grace of
//     a request is Options.Grace plus a thousandth of the wait in its frame.
//   - The wait in a frame is what is left of the call's wait, rounded up to whole seconds. It is at most the whole
//     seconds that, together with their grace, end by Input.Deadline, and at least one.
//   - A request has one timer. While the request is queued, even after a failed try, the timer is set to call +
//     max(wait, ConnectTimeout). From its EffectWrite on, it is set to the time when the reply is overdue: write time +
//     wait in the frame + grace. Once the reply is overdue, it is set to the time when the reply is missing, ReplyStall
//     later. A release has a wait of 0. An acquire's Input.Deadline replaces any of these times if it is earlier.
//   - A queued request that expires is NotSent with CauseDeadline, or Indeterminate if it has used a try.
//   - A sent acquire whose deadline passes or whose reply is overdue is Indeterminate, and becomes a kept waiter. If
//     the reply becomes overdue while the acquire is being written, that happens at InputWrote.
//   - A kept waiter counts toward MaxAcquires, but its OpID is free. T, B and the end of its connection remove it
//     without an effect.
//   - InputCancel for an acquire whose Input.Deadline has been reached is ignored: its timer fires in the same step.
//   - Once a reply on a connection has been overdue, each reply to a request shows for ReplyStall that the connection
//     works. An overdue reply is not missing during that time, up to ReplyStallMax after it became overdue. That does
//     not apply to a caller's request that is still being written.
//   - If a reply is missing, its connection is closed with ReasonDeadline. The request then ends or is retried like any
//     other on that connection.
//   - Timers fire in deadline order, once the clock has reached them. On a tie the connection's timer fires first,
//     then those of releases, then those of acquires, each in arrival order.
//
// # Connections
//
//   - A connection occupies one of MaxClosing slots from its dial until its InputClosed. Dialing needs a free slot.
//   - Of several reasons to close a connection, the first is reported. If the peer or the network ended it, the reason
//     is ReasonLost. A short or failed write is ReasonTorn.
//   - Each class in [Backoffs] counts its failures since a request was last answered. After the nth, the next dial
//     is delayed by d = min(Base * 2^(n-1), Cap). With Jitter the delay is d/2 + x mod (d/2+1), where x is output g of
//     SplitMix64 seeded with Jitter, and g is the generation of the next dial. Dials are always at least DialSpacing
//     apart.
//   - If a cancel closes a connection on which no reply has been overdue, the node is not to blame. The next dial is
//     delayed as after a failure, but no failure is counted, and the cursor (see Addresses) returns to that node.
//
// # Addresses
//
//   - Without a leader hint, a dial takes the address at a round-robin cursor and advances the cursor. A hinted dial
//     leaves the cursor alone. Proving a connection moves the cursor to its address.
//   - The hint is cleared by E no_leader, and when a hinted connection ends unproven, even if that connection supplied
//     a newer hint.
//   - M or L with an address outside the allowlist leaves the hint unchanged, as does an M that names its sender. An L
//     that names its sender clears the hint, because that node is now the leader.
//
// # Releases
//
//   - A release uses one try for each connection that accepted a byte of its R or delivered its reply.
//   - Calls that release the same key and token share one R, with the deadline of the first call. If one is cancelled
//     while others remain, it is settled immediately, or at InputWrote if the R is being written. Its outcome is
//     NotSent if no byte was ever accepted and Indeterminate otherwise. The connection stays open.
//   - Once all calls of an R that is being written are cancelled, its connection is closed with ReasonCancel, unless
//     that has ended already. The R keeps its timer, and is retried if another call joins it before InputWrote.
//   - Cancelling the last call of a release that is queued for a retry makes it Indeterminate and closes nothing.
//   - R and N replies match a caller's release in preference to a lane entry.
//
// # Orphans and held grants
//
//   - The nth acquire that is not rejected at the call has the owner OwnerBase + First + n, modulo 2^64. Exactly these
//     owners count as issued, whether or not they were sent.
//   - The A of a kept waiter leaves the connection open. It enters the lane unless the grant is held or its token is
//     being released. The high-water mark applies only to an unmatched A.
//   - A lane entry expires at receipt time + LaneTimeout. If it is queued then, it is dropped. If it is in
//     flight, it awaits its reply like any release, but is never requeued. The lane holds each token at most once.
//   - Held grants are kept in arrival order. Before one is added, the oldest is evicted for as long as its lease has
//     expired or the table is full. Each eviction raises the high-water mark. The first release call for a grant
//     counts toward MaxHeld in its place until that call is settled.
//
// # Shutdown
//
//   - InputClose settles queued acquires as NotSent, and makes sent ones kept waiters. An acquire that is being written
//     waits for InputWrote, which shows whether it is NotSent or a kept waiter. If its reply comes first, it is treated
//     as a kept waiter.
//   - Every backoff returns to its Base and stays there. A delay that has already begun is shortened to match.
//   - While a release or a lane entry is left, a connection is closed once it has been silent for [Options.CloseStall].
//     The end of its dial, its challenge, and the reply to a check or a request each end a silence. After any timeout,
//     the cursor moves on if it points at that connection's address.
//   - Everything else goes on until no request, lane entry or promised release (see Input.Promised) is left, or for
//     CloseGrace. Then the connection is closed with ReasonShut, and the remaining releases are settled as if they had
//     been cancelled, but with CauseClosed.
//   - A release that is called during that time is served like any other. If it is the only one, the silence of the
//     connection counts from the call. Later releases, and all acquires after InputClose, are NotSent with CauseClosed.
//   - InputClose completes as Closed when every request is settled and every connection has had its InputClosed. A
//     second InputClose is ignored.
//   - Effect.Undone counts the releases and orphans that were given up without a reply from InputClose on, and the
//     promised releases that were not called in time. Other calls that are refused with CauseClosed do not count.
package demux
