package server

import (
	"ticketing/client/wire"
	"ticketing/sim/engine/clock"
)

// A timer tracks the expiry of a lease or a wait.
type timer struct {
	key    int32
	waiter int        // index into the key's queue, or -1 for its lease
	ends   clock.Time // expiry on the leader's clock
}

// timers iterates over all leases and waits.
func (s *Server) timers(yield func(timer) bool) {
	for key := range s.Locks {
		l := &s.Locks[key]
		if l.Held && !yield(timer{key: int32(key), waiter: -1, ends: l.Ends}) {
			return
		}
		for i := range l.Queue {
			if !yield(timer{key: int32(key), waiter: i, ends: l.Queue[i].Ends}) {
				return
			}
		}
	}
}

// firstEnd returns the earliest expiry among l's lease and waits, on the leader's clock, or clock.Never.
func (l *Lock) firstEnd() clock.Time {
	first := clock.Never
	if l.Held {
		first = l.Ends
	}
	for i := range l.Queue {
		first = min(first, l.Queue[i].Ends)
	}
	return first
}

// Deadline returns the global time at which the next lease or wait expires, or clock.Never. Nothing expires while there
// is no leader.
func (s *Server) Deadline() clock.Time {
	first := clock.Never
	for i := range s.Locks {
		first = min(first, s.Locks[i].firstEnd())
	}
	if s.Leader < 0 || first == clock.Never {
		return clock.Never
	}
	return s.Nodes[s.Leader].Clock.Global(first)
}

// Expired returns the number of leases and waits that are due to expire. It panics if there is no leader.
func (s *Server) Expired(now clock.Time) (n int) {
	local := s.local(s.Leader, now)
	for t := range s.timers {
		if t.ends <= local {
			n++
		}
	}
	return n
}

// Expire expires the k-th lease or wait that is due, where 0 <= k < Expired(now). The host chooses k to control the
// order. If it expires a wait, Expire returns the waiter that timed out and true.
func (s *Server) Expire(now clock.Time, k int) (denied Waiter, wait bool) {
	n := s.Leader
	local := s.local(n, now)
	var t timer
	for t = range s.timers {
		if t.ends <= local {
			if k--; k < 0 {
				break
			}
		}
	}
	if k >= 0 {
		panic("server: Expire: no such lease or wait is due")
	}

	if t.waiter < 0 {
		s.expireLease(now, t.key)
		return Waiter{}, false
	}

	w := s.dequeue(t.key, t.waiter)
	s.Deny(n, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
	return w, true
}

// ExpireAll expires all due leases and then all due waits. It takes linear time, whereas calling Expire in a loop is
// quadratic. It panics if there is no leader.
func (s *Server) ExpireAll(now clock.Time) { s.expireKeys(now, 0, int32(len(s.Locks))) }

// ExpireKey is like ExpireAll for a single key. It returns when the key's next lease or wait expires, on the leader's
// clock, or clock.Never.
func (s *Server) ExpireKey(now clock.Time, key int32) clock.Time {
	s.expireKeys(now, key, key+1)
	return s.Locks[key].firstEnd()
}

func (s *Server) expireKeys(now clock.Time, from, to int32) {
	local := s.local(s.Leader, now)
	for key := from; key < to; key++ {
		if l := &s.Locks[key]; l.Held && l.Ends <= local {
			s.expireLease(now, key)
		}
	}

	// Collect the waiters first, because sending a reply may close a session and modify the queues.
	var due []Waiter
	s.dequeueFunc(s.Locks[from:to], func(w Waiter) bool {
		if w.Ends <= local {
			due = append(due, w)
		}
		return w.Ends <= local
	})
	for _, w := range due {
		s.Deny(s.Leader, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
	}
}

func (s *Server) expireLease(now clock.Time, key int32) {
	s.Free(s.Leader, key, false)
	s.grantNext(now, s.Leader, key)
}
