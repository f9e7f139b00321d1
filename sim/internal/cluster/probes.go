package cluster

import (
	"slices"
	"unicode/utf8"

	"ticketing/client/wire"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/clock"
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
	// A header field contains a line feed: the owner or token of a reply, or the wait or lease of a request.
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

	// A server that would regrant makes a grant. Only a faulty client gets an actual regrant (rule no-resend).
	probeRegranting = probe.New("server.regranting")
)

// overlapProbes maps the network events of a closed connection to their probes.
var overlapProbes = [...]probe.Probe{
	network.EventOpened:   probeOpened,
	network.EventReceived: probeReceived,
	network.EventWrote:    probeWrote,
	network.EventClosed:   probeEnded,
}

// probeOverlap hits p if client c has at least conns connections that are newer than connection after.
func (cs *clients) probeOverlap(p probe.Probe, c int, after trace.ConnID, conns int) {
	for i := range cs.all[c].conns {
		if cs.all[c].conns[i].id > after {
			conns--
		}
	}
	if conns <= 0 {
		cs.probes.Hit(p)
	}
}

// probeGrant records that v received a lease, in milliseconds, and hits probeLeaseEnd if another lease expires right
// now.
func (w *workload) probeGrant(v *caller, lease uint32) {
	now := w.clients.local(v.client)
	for k := range w.p.Callers {
		if w.of(v.client, k).until == now {
			w.probes.Hit(probeLeaseEnd)
		}
	}
	v.until = now + clock.Time(lease)*clock.Millisecond
}

// sharedToken returns a caller of client c that received the same grant as another, or nil. It is called when that
// grant is about to be repeated.
func (w *workload) sharedToken(c int) *caller {
	for k := range w.p.Callers {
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

func (cs *clients) hitIf(hit bool, p probe.Probe) {
	if hit {
		cs.probes.Hit(p)
	}
}

// hasLF reports whether a byte of n is a line feed.
func hasLF(n uint64) bool {
	for n != 0 && byte(n) != lineFeed {
		n >>= 8
	}
	return n != 0
}

// probeAcquire hits the probes for an acquire that a client writes.
func (cs *clients) probeAcquire(m *wire.Message) {
	cs.hitIf(hasLF(uint64(m.Wait)), probeWaitLF)
	cs.hitIf(hasLF(uint64(m.Lease)), probeLeaseLF)
}

// probeReply hits the probes for a frame of the given size that a client reads.
func (cs *clients) probeReply(m *wire.Message, size int) {
	cs.hitIf(m.Op == wire.OpKeepAlive, probeKeepAlive)
	cs.hitIf(size == wire03.MaxFrame, probeMaxFrame)
	if m.Op == wire.OpGranted && len(m.Key) > 0 {
		cs.hitIf(hasLF(m.Owner), probeOwnerLF)
		cs.hitIf(hasLF(m.Token), probeTokenLF)
		cs.hitIf(len(m.Key) == wire03.MaxKey, probeMaxKey)
		cs.hitIf(slices.Max(m.Key) >= utf8.RuneSelf, probeNonASCIIKey)
	}
}

// probeSplit hits the probes for a read that ends with the incomplete frame r.
func (cs *clients) probeSplit(r replyStream) {
	if r.offset == 0 {
		cs.probes.Hit(probeSplitChallenge)
		return
	}

	// Outside a header, a line feed would end the frame.
	cs.hitIf(r.data[len(r.data)-1] == lineFeed, probeSplitAtLF)
	r.data = append(r.data, lineFeed)
	cs.hitIf(cs.endsInsideFrame(r), probeSplitHeader)
}
