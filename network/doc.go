// Package network simulates TCP-like byte streams between hosts, with fault injection. It is independent of the
// application protocol.
//
// A [Net] has a fixed number of connections, each of which uses a few slots in a [clock.Queue]. The caller runs the
// event loop: it takes a slot from the queue, passes it to [Net.Take], and delivers the resulting [Event] to its host.
//
// A Net guarantees the following:
//
//  1. A connection has a dialer and an acceptor. The dialer receives at most one EventOpened and then exactly one
//     EventClosed; a failed dial produces only EventClosed. The acceptor receives one EventAccepted and then one
//     EventClosed, or no events at all. A crashed host receives no more events for its old connections.
//  2. Each write by the dialer completes with one EventWrote, which reports how many bytes the transport accepted.
//     EventWrote precedes EventClosed but may arrive long after Close. If the connection ends during the write,
//     EventWrote may never arrive. Writes by the acceptor have no completion event.
//  3. The transport sends bytes as soon as it accepts them, so a reply can arrive before EventWrote.
//  4. Each side receives a prefix of the bytes accepted from its peer, in order, split or coalesced arbitrarily.
//  5. Close shuts down both directions. Bytes already accepted still arrive, possibly much later, unless a fault drops
//     them. The closing side may still receive bytes until its EventClosed.
//  6. EventClosed has Failed set after a reset. A close or crash that drops bytes counts as a reset.
//  7. A connection number is reused only after both sides have closed.
//
// Whenever a fault could occur, the Net asks its [Injector] whether to inject it. Package fault defines the faults.
package network
