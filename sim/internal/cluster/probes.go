package cluster

import (
	"ticketing/client/demux"
	"ticketing/model/probe"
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

// overlapProbes maps the network events of a closed connection to their probes.
var overlapProbes = [...]probe.Probe{
	network.EventOpened:   probeOpened,
	network.EventReceived: probeReceived,
	network.EventWrote:    probeWrote,
	network.EventClosed:   probeEnded,
}

// probeOverlap hits p if client c has at least conns connections that are newer than generation after.
func (cs *clients) probeOverlap(p probe.Probe, c int, after demux.Generation, conns int) {
	for i := range cs.all[c].conns {
		if cs.all[c].conns[i].gen > after {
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
			w.clients.probes.Hit(probeLeaseEnd)
		}
	}
	v.until = now + demux.Time(lease)*demux.Time(clock.Millisecond)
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
				w.clients.probes.Hit(probeSharedToken)
			}
			return v
		}
	}
	return nil
}
