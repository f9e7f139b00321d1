package cluster

import (
	"slices"
	"unicode/utf8"

	"ticketing/client/wire"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/engine/clock"
)

// Coverage probes for events that overlap with unfinished earlier work. Some client bugs appear only in these cases.
var (
	// A client dials while two older connections have yet to end.
	probeDial = probe.New("overlap.dial")

	// A connection opens, receives bytes, completes a write or ends after the client has closed and replaced it.
	probeOpened   = probe.New("overlap.opened")
	probeReceived = probe.New("overlap.received")
	probeWrote    = probe.New("overlap.wrote")
	probeEnded    = probe.New("overlap.ended")

	// A timer fires at least one second late.
	probeLateTimer = probe.New("overlap.late-timer")
	// A reply is overdue while a partition blocks traffic from the node.
	probeCutOff = probe.New("overlap.cut-off")
	// A grant arrives at the exact instant an earlier lease expires.
	probeLeaseEnd = probe.New("overlap.lease-end")
	// A token that two callers received is granted again after one of them released it.
	probeSharedToken = probe.New("overlap.shared-token")
)

// Coverage probes for wire format edge cases. Faults are not listed here because each already has its own probe.
var (
	// A line feed terminates a wire 0.3 frame, but the same byte can also appear in the binary header. These probes
	// count line feeds in a grant's owner or token and in an acquire's wait or lease.
	probeOwnerLF = probe.New("wire.lf-in-owner")
	probeTokenLF = probe.New("wire.lf-in-token")
	probeWaitLF  = probe.New("wire.lf-in-wait")
	probeLeaseLF = probe.New("wire.lf-in-lease")

	// A client's read ends inside a header, right after a line feed in a header, or inside a challenge.
	probeSplitHeader    = probe.New("wire.split-header")
	probeSplitAtLF      = probe.New("wire.split-at-lf")
	probeSplitChallenge = probe.New("wire.split-challenge")

	// A client reads a keep-alive, a maximum-length frame or key, or a non-ASCII key.
	probeKeepAlive   = probe.New("wire.keep-alive")
	probeMaxFrame    = probe.New("wire.max-frame")
	probeMaxKey      = probe.New("wire.max-key")
	probeNonASCIIKey = probe.New("wire.non-ascii-key")

	// This probe counts grants made while the server's Regrant option is on. With that option, the server answers a
	// duplicate acquire by repeating the grant. A probe for the repeats themselves would never be hit, because a
	// correct client never resends an acquire (rule no-resend).
	probeRegranting = probe.New("server.regranting")
)

// overlapProbes maps each kind of network event on a closed connection to its probe.
var overlapProbes = [...]probe.Probe{
	network.EventOpened:   probeOpened,
	network.EventReceived: probeReceived,
	network.EventWrote:    probeWrote,
	network.EventClosed:   probeEnded,
}

// hitDialProbe counts dials made while the client still has at least two earlier connections. Call it before adding the
// new connection.
func (cs *clients) hitDialProbe(c int) {
	cs.hitIf(cs.connsAfter(c, 0) >= 2, probeDial)
}

// hitClosedConnProbe counts network events that arrive on the closed connection k while client c has a newer
// connection. Each kind of event has its own probe.
func (cs *clients) hitClosedConnProbe(c int, k *clientConn, kind network.EventKind) {
	cs.hitIf(cs.connsAfter(c, k.id) > 0, overlapProbes[kind])
}

// connsAfter counts client c's remaining connections that are newer than id. IDs are positive, so passing 0 counts them
// all.
func (cs *clients) connsAfter(c int, id trace.ConnID) int {
	n := 0
	for i := range cs.all[c].conns {
		if cs.all[c].conns[i].id > id {
			n++
		}
	}
	return n
}

// hitGrantProbes hits probeLeaseEnd if v receives its grant just as one of the client's earlier leases expires. It also
// records when the new lease expires.
func (w *workload) hitGrantProbes(v *caller) {
	now := w.clients.local(v.client)
	for k := range w.perClient {
		if w.of(v.client, k).until == now {
			w.probes.Hit(probeLeaseEnd)
		}
	}
	v.until = now + clock.Time(v.lease)*clock.Millisecond
}

// pickSharedGrant picks a grant for a Byzantine node to resend. It looks for two of client c's callers that received
// the same grant and returns one of them, or nil if there is no such pair. It hits probeSharedToken if either caller no
// longer holds the lock.
func (w *workload) pickSharedGrant(c int) *caller {
	for k := range w.perClient {
		for other := range k {
			v := w.of(c, k)
			peer := w.of(c, other)
			if v.token == 0 || v.token != peer.token || v.key != peer.key {
				continue
			}
			if v.state != holding || peer.state != holding {
				w.probes.Hit(probeSharedToken)
			}
			return v
		}
	}
	return nil
}

// hitIf increments probe p if hit is true.
func (cs *clients) hitIf(hit bool, p probe.Probe) {
	if hit {
		cs.probes.Hit(p)
	}
}

// hasLF reports whether any byte of n is a line feed.
func hasLF(n uint64) bool {
	for n != 0 && byte(n) != lineFeed {
		n >>= 8
	}
	return n != 0
}

// hitAcquireProbes updates the coverage probes for an outgoing acquire.
func (cs *clients) hitAcquireProbes(m *wire.Message) {
	cs.hitIf(hasLF(uint64(m.Wait)), probeWaitLF)
	cs.hitIf(hasLF(uint64(m.Lease)), probeLeaseLF)
}

// hitReplyProbes updates the coverage probes for an incoming frame of the given size.
func (cs *clients) hitReplyProbes(m *wire.Message, size int) {
	cs.hitIf(m.Op == wire.OpKeepAlive, probeKeepAlive)
	cs.hitIf(size == wire03.MaxFrame, probeMaxFrame)
	if m.Op == wire.OpGranted && len(m.Key) > 0 { // On wire 0.4, an unmatched grant has no key.
		cs.hitIf(hasLF(m.Owner), probeOwnerLF)
		cs.hitIf(hasLF(m.Token), probeTokenLF)
		cs.hitIf(len(m.Key) == wire03.MaxKey, probeMaxKey)
		cs.hitIf(slices.Max(m.Key) >= utf8.RuneSelf, probeNonASCIIKey)
	}
}

// hitSplitProbes updates the coverage probes for a read that ended mid-frame. r holds the partial frame.
func (cs *clients) hitSplitProbes(r replyStream) {
	if r.offset == 0 { // The first frame is the challenge.
		cs.probes.Hit(probeSplitChallenge)
		return
	}

	// Check whether the read ended inside the binary header, the only part of a frame where a line feed is not a
	// terminator. This frame is incomplete, so a trailing line feed must be in the header. Likewise, we are in the
	// header if appending a line feed leaves the frame incomplete.
	cs.hitIf(r.data[len(r.data)-1] == lineFeed, probeSplitAtLF)
	r.data = append(r.data, lineFeed)
	cs.hitIf(cs.endsInsideFrame(r), probeSplitHeader)
}
