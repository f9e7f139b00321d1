// Package network simulates TCP-like byte streams between hosts, with fault injection. It knows nothing about the
// protocol that they carry.
//
// A [Net] has a fixed number of connections, each of which uses a few slots of a [clock.Queue]. The caller runs the
// event loop: it takes a slot from the queue, passes it to [Net.Take], and hands the resulting [Event] to its host.
//
// A Net guarantees the following:
//
//  1. A connection has a dialer and an acceptor. The dialer gets at most one EventOpened and then exactly one
//     EventClosed; a failed dial gets only EventClosed. The acceptor gets either nothing, or one EventAccepted and then
//     exactly one EventClosed. A crashed host gets no more events for the connections it had.
//  2. Each write by the dialer completes with one EventWrote, which reports how many bytes the transport accepted. It
//     precedes EventClosed, but may come long after Close. It can be missing only if the connection ends first. Writes
//     by the acceptor have no completion event.
//  3. Accepted bytes are in flight immediately, so a reply to them can arrive before EventWrote.
//  4. Each side receives a prefix of the bytes accepted from its peer, in order, split or coalesced arbitrarily.
//  5. Close shuts down both directions. Bytes already accepted still arrive, possibly much later, unless a fault drops
//     them. The closing side may still receive bytes until its EventClosed.
//  6. EventClosed has Failed set after a reset, which includes a close or a crash that drops bytes.
//  7. A connection number is reused only after both sides have closed.
//
// At each moment at which a fault could occur, a Net asks its [Injector]. The faults are rows of package fault.
package network
