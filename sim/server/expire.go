package server

import (
	"ticketing/client/wire"
	"ticketing/sim/clock"
)

// ends returns the expiry time of timer i. The timers are the leases, by key, followed by the waits, in commit order.
func (s *Server) ends(i int) clock.Time {
	switch {
	case i >= len(s.Locks):
		return s.Waiters[i-len(s.Locks)].Ends
	case s.Locks[i].Held:
		return s.Locks[i].Ends
	}
	return clock.Never
}

// Deadline returns the global time at which the next lease or wait expires, or clock.Never. Nothing expires while there
// is no leader.
func (s *Server) Deadline() clock.Time {
	first := clock.Never
	for i := range len(s.Locks) + len(s.Waiters) {
		first = min(first, s.ends(i))
	}
	if s.Leader < 0 || first == clock.Never {
		return clock.Never
	}
	return s.Nodes[s.Leader].Clock.Global(first)
}

// Expired returns the number of leases and waits that are due to expire. It panics if there is no leader.
func (s *Server) Expired(now clock.Time) (n int) {
	local := s.local(s.Leader, now)
	for i := range len(s.Locks) + len(s.Waiters) {
		if s.ends(i) <= local {
			n++
		}
	}
	return n
}

// Expire ends the k-th lease or wait that is due, which lets the driver choose their order. It requires 0 <= k <
// Expired(now). If it ended a wait, it returns the waiter and true.
func (s *Server) Expire(now clock.Time, k int) (denied Waiter, wait bool) {
	n := s.Leader
	i := 0
	for local := s.local(n, now); k > 0 || s.ends(i) > local; i++ {
		if s.ends(i) <= local {
			k--
		}
	}

	if i < len(s.Locks) {
		s.Free(n, int32(i), false)
		s.grantNext(now, n, int32(i))
		return Waiter{}, false
	}

	w := s.dequeue(i - len(s.Locks))
	s.Deny(n, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
	return w, true
}
