package cluster

import (
	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/network"
	"ticketing/sim/clock"
)

// The coverage probes of events that overlap something older. Some bugs of a client show only then.
var (
	probeDial        = probe.New("meeting.dial")         // a dial, and two older connections that have not ended
	probeOpened      = probe.New("meeting.opened")       // an older connection, which was closed, opens beside a newer one
	probeReceived    = probe.New("meeting.received")     // it receives bytes
	probeWrote       = probe.New("meeting.wrote")        // its write is answered
	probeEnded       = probe.New("meeting.ended")        // it ends
	probeLateTimer   = probe.New("meeting.late-timer")   // a timer fires a second late, or more
	probeCutOff      = probe.New("meeting.cut-off")      // a reply is missing, and a partition holds back what the node sends
	probeLeaseEnd    = probe.New("meeting.lease-end")    // a grant arrives in the instant in which the lease of an older one ends
	probeSharedToken = probe.New("meeting.shared-token") // a token that two callers got is sent again, after one of them released it
)

// oldEvents are the meetings of what an older connection reports.
var oldEvents = [...]probe.Probe{network.EventOpened: probeOpened, network.EventReceived: probeReceived,
	network.EventWrote: probeWrote, network.EventClosed: probeEnded}

// meet counts a meeting of client c if it has so many connections that were dialled after a generation.
func (d *clients) meet(m probe.Probe, c int, after demux.Generation, conns int) {
	for i := range d.all[c].conns {
		if d.all[c].conns[i].gen > after {
			conns--
		}
	}
	if conns <= 0 {
		d.probes.Hit(m)
	}
}

// meetGrant counts a grant with a lease of so many milliseconds.
func (a *workload) meetGrant(c int, v *caller, lease uint32) {
	now := a.clients.local(c)
	for k := range a.p.Callers {
		if a.of(c, k).until == now {
			a.clients.probes.Hit(probeLeaseEnd)
		}
	}
	v.until = now + demux.Time(lease)*demux.Time(clock.Millisecond)
}

// sharedToken returns a caller of client c whose token another one got too, or nil. That is about to be sent again.
func (a *workload) sharedToken(c int) *caller {
	for k := range a.p.Callers {
		for other := range k {
			v, w := a.of(c, k), a.of(c, other)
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
