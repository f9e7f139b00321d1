package servers

import (
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/env"
)

// work makes node n process its oldest uncommitted request. The current leader commits the request. A deposed leader
// steps down instead, unless the GrantByOldLeader fault makes it grant the lock anyway.
func (s *Servers) work(n int16) {
	if s.server.Leader == n {
		s.commitNext(n)
	} else if granted := s.maybeGrantAsOldLeader(n); !granted {
		s.server.StepDown(n)
	}
	s.armNode(n)
}

// commitNext makes leader n commit its next request, normally the oldest. A faulty server may ignore a release, or deny
// an acquire and then queue it anyway.
func (s *Servers) commitNext(n int16) {
	s.maybeReorder(n)
	if ignored := s.maybeIgnoreRelease(n); ignored {
		return
	}
	if p, denied := s.server.CommitNext(s.env.Now(), n); denied {
		s.maybeQueueDenied(p.Key, p.Owner, p.Lease, p.Reply)
	}
	s.armTimer()
}

// armNode schedules node n to process its next proposal, or cancels the scheduled work if there are no proposals.
func (s *Servers) armNode(n int16) {
	if len(s.server.Nodes[n].Proposals) == 0 {
		s.env.Disarm(env.NodeWork, int(n))
		return
	}
	s.env.Arm(env.NodeWork, int(n), s.drawWorkTime(n))
}

// armTimer schedules the leader's timer for the next expiry of a lease or wait.
func (s *Servers) armTimer() {
	at := s.server.Deadline()
	if at == clock.Never {
		s.env.Disarm(env.LeaderTimer, 0)
		return
	}
	s.env.ArmAt(env.LeaderTimer, 0, at, at+s.p.Server.TimerLag)
}

// expire handles one lease or wait that has run out. If several are due, it picks one at random so that every order
// gets tested. An acquire whose wait has run out is denied, although the GrantAfterDenial fault may put it back in the
// queue.
func (s *Servers) expire() {
	now := s.env.Now()
	if due := s.server.Expired(now); due > 0 {
		waiter, denied := s.server.Expire(now, s.env.Choose("server.expire", due))
		if denied {
			s.maybeQueueDenied(waiter.Key, waiter.Owner, waiter.Lease, waiter.Reply)
		}
	}
	s.armTimer()
}

// SetBusy sets whether the leader replies B (busy) to every acquire.
func (s *Servers) SetBusy(busy bool) { s.busy = busy }
