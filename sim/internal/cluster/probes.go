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
	probeDial = probe.New("meeting.dial")

	// A connection that the client has closed and replaced opens, receives bytes, completes a write, or ends.
	probeOpened   = probe.New("meeting.opened")
	probeReceived = probe.New("meeting.received")
	probeWrote    = probe.New("meeting.wrote")
	probeEnded    = probe.New("meeting.ended")

	// A timer fires at least one second late.
	probeLateTimer = probe.New("meeting.late-timer")
	// A reply is overdue while a partition holds back the node's bytes.
	probeCutOff = probe.New("meeting.cut-off")
	// A grant arrives at the instant when an earlier lease expires.
	probeLeaseEnd = probe.New("meeting.lease-end")
	// A token that two callers received is granted again after one of them released it.
	probeSharedToken = probe.New("meeting.shared-token")
)

// overlapProbes maps the network events of a closed connection to their probes.
var overlapProbes = [...]probe.Probe{
	network.EventOpened:   probeOpened,
	network.EventReceived: probeReceived,
	network.EventWrote:    probeWrote,
	network.EventClosed:   probeEnded,
}

// probeOverlap hits p if client c has at least conns connections that are newer than generation after.
func (d *clients) probeOverlap(p probe.Probe, c int, after demux.Generation, conns int) {
	for i := range d.all[c].conns {
		if d.all[c].conns[i].gen > after {
			conns--
		}
	}
	if conns <= 0 {
		d.probes.Hit(p)
	}
}

// probeGrant records that v received a lease, in milliseconds, and hits probeLeaseEnd if another lease expires right
// now.
func (a *workload) probeGrant(v *caller, lease uint32) {
	now := a.clients.local(v.client)
	for k := range a.p.Callers {
		if a.of(v.client, k).until == now {
			a.clients.probes.Hit(probeLeaseEnd)
		}
	}
	v.until = now + demux.Time(lease)*demux.Time(clock.Millisecond)
}

// sharedToken returns a caller of client c that received the same grant as another, or nil. It is called when that
// grant is about to be repeated.
func (a *workload) sharedToken(c int) *caller {
	for k := range a.p.Callers {
		for other := range k {
			v := a.of(c, k)
			w := a.of(c, other)
			if v.token == 0 || v.token != w.token || v.key != w.key {
				continue
			}
			if v.state != holding || w.state != holding {
				a.clients.probes.Hit(probeSharedToken)
			}
			return v
		}
	}
	return nil
}
