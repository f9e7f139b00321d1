// Package demux is the core of the Ticketing client: a pure state machine that makes every protocol decision. It
// matches replies to requests, decides when to close a connection and when to dial the next, and determines the
// outcome of each operation.
//
// The package does no I/O and reads no clock. A driver, either the I/O loop of package client or a simulation, feeds
// it inputs and performs its effects; [Core] lists the driver's duties. Comments cite the rules of client/PROTOCOL.md
// by ID, and testdata/rules has a worked example of each rule.
//
// # Terms
//
//   - A request is queued until it is handed to the driver in an [EffectWrite], writing until the matching
//     [InputWrote], and sent if the transport accepted at least one of its bytes. It is settled once its outcome has
//     been reported.
//   - A connection is proven once a reply on it has matched a request. Until then it is on probation and carries only
//     one acquire.
//   - An orphan is a grant that matches no request. The lane is the queue of releases for orphans.
//   - The leader hint is the address named by the latest M or L frame. Single capital letters are the frame types of
//     package wire.
//
// # Steps
//
// Step advances the clock, handles the input and fires the timers that are due. It then dials if necessary and emits
// at most one write. Because the input comes before the timers, a reply that has arrived wins over a deadline that
// has passed (rule grant-wins). An input for a stale generation, or one that the current state does not allow, is
// ignored.
//
// The remaining sections describe policy: decisions that the protocol leaves open. The reference model makes the same
// decisions.
//
// # Writes
//
//   - H is written as soon as a connection opens, along with any frames that are ready. A write holds whole frames
//     and at most MaxWrite bytes. A connection has at most one outstanding write.
//   - If a connection ends during a write, the requests in that write wait for InputWrote. An acquire is then
//     Indeterminate if any of its bytes were accepted; otherwise it is requeued in arrival order. An unexpired lane
//     entry is requeued as soon as the connection ends.
//   - If InputClosed arrives during a write, the whole write counts as accepted.
//
// # Deadlines
//
//   - An acquire's grace period is Options.Grace plus a thousandth of its wait. The wait is shortened, to zero if
//     need be, so that wait and grace end by the caller's deadline. The frame carries the remaining wait, rounded down
//     to milliseconds.
//   - A written acquire expires at write time + wait in the frame + grace, and a queued one at call time + wait +
//     grace. A release expires at call time + Options.Grace.
//   - Timers fire in deadline order, once the clock has reached them. On a tie the connection's timer fires first,
//     then those of releases, then those of acquires, each in arrival order.
//
// # Connections
//
//   - A connection occupies one of MaxClosing slots from its dial until its InputClosed. Dialing needs a free slot.
//   - Of several reasons to close a connection, the first is reported. If the peer or the network ended it, the reason
//     is ReasonLost. A short or failed write is ReasonTorn, even if it also held a cancelled request.
//   - Each class in [Backoffs] counts its failures since a connection was last proven. After the nth, the next dial
//     is delayed by d = min(Base * 2^(n-1), Cap). With Jitter the delay is d/2 + x mod (d/2+1), where x is output g of
//     SplitMix64 seeded with Jitter, and g is the generation of the next dial. Dials are always at least DialSpacing
//     apart.
//   - Probation also ends Options.Probe after the connection's first acquire was written. L does not affect it.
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
//   - Cancelling the last call of a release that is queued for a retry makes it Indeterminate and closes nothing.
//   - R and N replies match a caller's release in preference to a lane entry.
//
// # Orphans and held grants
//
//   - An owner belongs to this client if it begins with Options.Prefix.
//   - A lane entry expires at receipt time + lease + LaneSlack. If it is queued then, it is dropped. If it is in
//     flight, it waits for its reply but is never requeued. The lane holds each token at most once.
//   - Held grants are kept in arrival order. Before one is added, the oldest is evicted for as long as its lease has
//     expired or the table is full. Each eviction raises the high-water mark. The first release call for a grant
//     takes over its slot until that call is settled.
//
// # Shutdown
//
//   - InputClose settles queued requests as NotSent, except that a release with an earlier try is Indeterminate. Sent
//     requests are Indeterminate. Requests being written wait for their InputWrote.
//   - The current connection is closed immediately, unless it is open and lane entries are queued or being written.
//     In that case it is closed once they are written, or after CloseGrace.
//   - InputClose completes as Closed when every request is settled and every connection has had its InputClosed. A
//     second InputClose is ignored. Later requests are NotSent with CauseClosed.
package demux
