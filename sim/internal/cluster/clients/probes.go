package clients

import (
	"slices"
	"unicode/utf8"

	"ticketing/client/wire"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/internal/cluster/frames"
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
func (cs *Clients) hitDialProbe(c int) {
	cs.env.HitIf(cs.connsAfter(c, 0) >= 2, probeDial)
}

// hitClosedConnProbe counts network events that arrive on the closed connection k while client c has a newer
// connection. Each kind of event has its own probe.
func (cs *Clients) hitClosedConnProbe(c int, k *connection, kind network.EventKind) {
	cs.env.HitIf(cs.connsAfter(c, k.id) > 0, overlapProbes[kind])
}

// connsAfter counts client c's remaining connections that are newer than id. IDs are positive, so passing 0 counts them
// all.
func (cs *Clients) connsAfter(c int, id trace.ConnID) int {
	n := 0
	for i := range cs.all[c].conns {
		if cs.all[c].conns[i].id > id {
			n++
		}
	}
	return n
}

// hasLF reports whether any byte of n is a line feed.
func hasLF(n uint64) bool {
	for n != 0 && byte(n) != '\n' {
		n >>= 8
	}
	return n != 0
}

// hitAcquireProbes updates the coverage probes for an outgoing acquire.
func (cs *Clients) hitAcquireProbes(m *wire.Message) {
	cs.env.HitIf(hasLF(uint64(m.Wait)), probeWaitLF)
	cs.env.HitIf(hasLF(uint64(m.Lease)), probeLeaseLF)
}

// hitReplyProbes updates the coverage probes for an incoming frame of the given size.
func (cs *Clients) hitReplyProbes(m *wire.Message, size int) {
	cs.env.HitIf(m.Op == wire.OpKeepAlive, probeKeepAlive)
	cs.env.HitIf(size == wire03.MaxFrame, probeMaxFrame)
	if m.Op == wire.OpGranted && len(m.Key) > 0 { // On wire 0.4, an unmatched grant has no key.
		cs.env.HitIf(hasLF(m.Owner), probeOwnerLF)
		cs.env.HitIf(hasLF(m.Token), probeTokenLF)
		cs.env.HitIf(len(m.Key) == wire03.MaxKey, probeMaxKey)
		cs.env.HitIf(slices.Max(m.Key) >= utf8.RuneSelf, probeNonASCIIKey)
	}
}

// hitSplitProbes updates the coverage probes for a read that ended mid-frame. r holds the partial frame.
func (cs *Clients) hitSplitProbes(r frames.Replies) {
	if r.Offset == 0 { // The first frame is the challenge.
		cs.env.Probes.Hit(probeSplitChallenge)
		return
	}

	// Check whether the read ended inside the binary header, the only part of a frame where a line feed is not a
	// terminator. This frame is incomplete, so a trailing line feed must be in the header. Likewise, we are in the
	// header if appending a line feed leaves the frame incomplete.
	cs.env.HitIf(r.Data[len(r.Data)-1] == '\n', probeSplitAtLF)
	r.Data = append(r.Data, '\n')
	cs.env.HitIf(cs.env.Frames.EndsInsideFrame(r), probeSplitHeader)
}
