package cluster

import (
	"ticketing/client/demux"
	"ticketing/network"
	"ticketing/sim/clock"
)

// Meeting is an event that meets something older which is not over. Some mistakes of a client show only then. Worlds
// count the meetings: one that never happens is a gap in what they test.
type Meeting uint8

const (
	MeetingDial        Meeting = iota // a dial, and two older connections that have not ended
	MeetingOpened                     // an older connection, which was closed, opens beside a newer one
	MeetingReceived                   // it receives bytes
	MeetingWrote                      // its write is answered
	MeetingEnded                      // it ends
	MeetingLateTimer                  // a timer fires a second late, or more
	MeetingCutOff                     // a reply is missing, and a partition holds back what the node sends
	MeetingLeaseEnd                   // a grant arrives in the instant in which the lease of an older one ends
	MeetingSharedToken                // a token that two callers got is sent again, after one of them released it
	NumMeetings        = int(iota)
)

// Meetings says how often each happened since Reset. It is no part of the state.
type Meetings [NumMeetings]uint64

var meetingNames = [NumMeetings]string{"meeting.dial", "meeting.opened", "meeting.received", "meeting.wrote",
	"meeting.ended", "meeting.late-timer", "meeting.cut-off", "meeting.lease-end", "meeting.shared-token"}

func (m Meeting) String() string { return meetingNames[m] }

// oldEvents are the meetings of what an older connection reports.
var oldEvents = [...]Meeting{network.EventOpened: MeetingOpened, network.EventReceived: MeetingReceived,
	network.EventWrote: MeetingWrote, network.EventClosed: MeetingEnded}

// meet counts a meeting of client c if it has so many connections that were dialled after a generation.
func (d *clients) meet(m Meeting, c int, after demux.Generation, conns int) {
	for i := range d.all[c].conns {
		if d.all[c].conns[i].gen > after {
			conns--
		}
	}
	if conns <= 0 {
		d.meetings[m]++
	}
}

// meetGrant counts a grant with a lease of so many milliseconds.
func (a *workload) meetGrant(c int, v *caller, lease uint32) {
	now := a.clients.local(c)
	for k := range a.p.Callers {
		if a.of(c, k).until == now {
			a.clients.meetings[MeetingLeaseEnd]++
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
				a.clients.meetings[MeetingSharedToken]++
			}
			return v
		}
	}
	return nil
}
