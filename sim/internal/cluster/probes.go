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

// Coverage probes for events that overlap with unfinished earlier work. Some client bugs show only then.
var (
	// A client dials while two older connections have yet to end.
	probeDial = probe.New("overlap.dial")

	// A connection that the client has closed and replaced opens, receives bytes, completes a write, or ends.
	probeOpened   = probe.New("overlap.opened")
	probeReceived = probe.New("overlap.received")
	probeWrote    = probe.New("overlap.wrote")
	probeEnded    = probe.New("overlap.ended")

	// A timer fires at least one second late.
	probeLateTimer = probe.New("overlap.late-timer")
	// A reply is overdue while a partition holds back the node's bytes.
	probeCutOff = probe.New("overlap.cut-off")
	// A grant arrives at the instant when an earlier lease expires.
	probeLeaseEnd = probe.New("overlap.lease-end")
	// A token that two callers received is granted again after one of them released it.
	probeSharedToken = probe.New("overlap.shared-token")
)

// Coverage probes for the traps of the wire format. Each fault has a probe of its own.
var (
	// A frame of wire 0.3 ends with a line feed, but begins with a header of binary numbers, which can contain that
	// byte too. These probes count such a byte in the owner or token of a grant, and in the wait or lease of an
	// acquire.
	probeOwnerLF = probe.New("wire.lf-in-owner")
	probeTokenLF = probe.New("wire.lf-in-token")
	probeWaitLF  = probe.New("wire.lf-in-wait")
	probeLeaseLF = probe.New("wire.lf-in-lease")

	// A client's read ends inside a header, right after a line feed in a header, or inside a challenge.
	probeSplitHeader    = probe.New("wire.split-header")
	probeSplitAtLF      = probe.New("wire.split-at-lf")
	probeSplitChallenge = probe.New("wire.split-challenge")

	// A client reads a keep-alive, a frame or a key of the maximum length, or a key outside ASCII.
	probeKeepAlive   = probe.New("wire.keep-alive")
	probeMaxFrame    = probe.New("wire.max-frame")
	probeMaxKey      = probe.New("wire.max-key")
	probeNonASCIIKey = probe.New("wire.non-ascii-key")

	// A lock is granted by a server that has the option Regrant, and so would answer a repeated acquire with the same
	// grant again. The probe cannot count such answers, because a correct client repeats no acquire (rule no-resend).
	probeRegranting = probe.New("server.regranting")
)

// overlapProbes maps the network events of a closed connection to their probes.
var overlapProbes = [...]probe.Probe{
	network.EventOpened:   probeOpened,
	network.EventReceived: probeReceived,
	network.EventWrote:    probeWrote,
	network.EventClosed:   probeEnded,
}

// hitDialProbe is called when client c dials, before the new connection has an entry. It hits probeDial if at least two
// earlier connections of the client have not ended yet.
func (cs *clients) hitDialProbe(c int) {
	cs.hitIf(cs.connsAfter(c, 0) >= 2, probeDial)
}

// hitClosedConnProbe is called for a network event on a connection k that client c has closed. It hits the probe for
// that kind of event if the client has already replaced k with a newer connection.
func (cs *clients) hitClosedConnProbe(c int, k *clientConn, kind network.EventKind) {
	cs.hitIf(cs.connsAfter(c, k.id) > 0, overlapProbes[kind])
}

// connsAfter returns how many connections of client c have not ended, and were dialed after the one with the given ID.
// IDs are positive, so with 0 it counts all that have not ended.
func (cs *clients) connsAfter(c int, id trace.ConnID) int {
	n := 0
	for i := range cs.all[c].conns {
		if cs.all[c].conns[i].id > id {
			n++
		}
	}
	return n
}

// hitGrantProbes is called when v receives a grant. It hits probeLeaseEnd if the latest lease of any caller of the same
// client ends at this very instant, and then notes when the new lease ends.
func (w *workload) hitGrantProbes(v *caller) {
	now := w.clients.local(v.client)
	for k := range w.perClient {
		if w.of(v.client, k).until == now {
			w.probes.Hit(probeLeaseEnd)
		}
	}
	v.until = now + clock.Time(v.lease)*clock.Millisecond
}

// pickSharedGrant looks for a grant that a Byzantine node has given to two callers of client c, and returns one of
// those callers, or nil. The node is about to send that grant yet again. So pickSharedGrant also hits probeSharedToken
// if one of the two callers no longer holds the lock.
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

// hitIf counts a hit of the probe p if hit is true.
func (cs *clients) hitIf(hit bool, p probe.Probe) {
	if hit {
		cs.probes.Hit(p)
	}
}

// hasLF reports whether any of the bytes of n is a line feed.
func hasLF(n uint64) bool {
	for n != 0 && byte(n) != lineFeed {
		n >>= 8
	}
	return n != 0
}

// hitAcquireProbes hits the probes for an acquire that a client writes.
func (cs *clients) hitAcquireProbes(m *wire.Message) {
	cs.hitIf(hasLF(uint64(m.Wait)), probeWaitLF)
	cs.hitIf(hasLF(uint64(m.Lease)), probeLeaseLF)
}

// hitReplyProbes hits the probes for a frame of the given size that a client reads.
func (cs *clients) hitReplyProbes(m *wire.Message, size int) {
	cs.hitIf(m.Op == wire.OpKeepAlive, probeKeepAlive)
	cs.hitIf(size == wire03.MaxFrame, probeMaxFrame)
	if m.Op == wire.OpGranted && len(m.Key) > 0 { // On wire 0.4, a grant that answers no request has no key.
		cs.hitIf(hasLF(m.Owner), probeOwnerLF)
		cs.hitIf(hasLF(m.Token), probeTokenLF)
		cs.hitIf(len(m.Key) == wire03.MaxKey, probeMaxKey)
		cs.hitIf(slices.Max(m.Key) >= utf8.RuneSelf, probeNonASCIIKey)
	}
}

// hitSplitProbes hits the probes for the place at which a read has ended. r holds the start of the incomplete frame.
func (cs *clients) hitSplitProbes(r replyStream) {
	if r.offset == 0 { // The first frame is the challenge.
		cs.probes.Hit(probeSplitChallenge)
		return
	}

	// A line feed ends a frame unless it is in the header. So if the incomplete frame ends with one, that is in the
	// header. And if the frame is still incomplete with a line feed added, the read has ended inside the header.
	cs.hitIf(r.data[len(r.data)-1] == lineFeed, probeSplitAtLF)
	r.data = append(r.data, lineFeed)
	cs.hitIf(cs.endsInsideFrame(r), probeSplitHeader)
}
