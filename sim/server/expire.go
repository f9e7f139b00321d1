package server

import (
	"ticketing/client/wire"
	"ticketing/sim/clock"
)

// ends returns when the i-th of all leases and waits ends: leases come first, by key, then waits in the order of their
// commits.
func (s *Server) ends(i int) clock.Time {
	switch {
	case i >= len(s.Locks):
		return s.Waiters[i-len(s.Locks)].Ends
	case s.Locks[i].Held:
		return s.Locks[i].Ends
	}
	return clock.Never
}

// Deadline returns the instant at which the first lease or wait ends, or clock.Never. Without a leader none ends.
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

// Expired returns how many leases and waits are over. There must be a leader.
func (s *Server) Expired(now clock.Time) (n int) {
	local := s.local(s.Leader, now)
	for i := range len(s.Locks) + len(s.Waiters) {
		if s.ends(i) <= local {
			n++
		}
	}
	return n
}

// Expire ends the k-th lease or wait that is over, k below Expired. If it was a wait, it returns the acquire that was
// denied.
func (s *Server) Expire(now clock.Time, k int) (denied Waiter, wait bool) {
	n, i := s.Leader, 0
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
	v := s.dequeue(i - len(s.Locks))
	s.Deny(n, wire.OpTimedOut, v.Key, v.Owner, v.Reply)
	return v, true
}
