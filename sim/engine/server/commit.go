package server

import (
	"ticketing/client/wire"
	"ticketing/sim/engine/clock"
)

// commit executes a proposal on leader n and reports whether the proposal was a denied acquire.
func (s *Server) commit(now clock.Time, n int16, p *Proposal) (denied bool) {
	switch {
	case p.Key == NoKey:
		s.emit(Event{Kind: EventLeaderChecked, Node: n})
		s.Reply(n, p.Reply, NoKey, wire.Message{Op: wire.OpNotFound, Token: p.Token})
		return false
	case p.Op == wire.OpRelease:
		s.commitRelease(now, n, p)
		return false
	case s.opts.Regrant && !s.opts.Wire04 && s.regrant(now, n, p):
		return false
	case p.Refuse || s.Host.Decide(AnswerBusy):
		s.Deny(n, wire.OpBusy, p.Key, p.Owner, p.Reply)
		return true
	}
	return s.commitAcquire(now, n, p)
}

// regrant reports whether p repeats an earlier acquire and, if so, handles it. If p's owner holds the lock, it gets the
// same token again, with no lease extension. If the owner is waiting, it keeps its position in the queue and will get
// its reply on p's connection.
func (s *Server) regrant(now clock.Time, n int16, p *Proposal) bool {
	l := &s.Locks[p.Key]
	if l.Held && l.Owner == p.Owner {
		s.emit(Event{Kind: EventRegranted, Node: n, Key: p.Key, Owner: p.Owner, Token: l.Token})
		s.Reply(n, p.Reply, p.Key, wire.Message{Op: wire.OpGranted, Owner: p.Owner, Token: l.Token})
		return true
	}

	for i := range l.Queue {
		if w := &l.Queue[i]; w.Owner == p.Owner {
			w.Reply = p.Reply
			w.Ends = max(w.Ends, s.waitEnds(now, n, p.Wait))
			return true
		}
	}
	return false
}

// waitEnds returns the time on node n's clock when a wait, given in milliseconds, expires. A wait of 0 never expires.
func (s *Server) waitEnds(now clock.Time, n int16, wait uint32) clock.Time {
	if wait == 0 {
		return clock.Never
	}
	return s.local(n, now) + clock.Time(wait)*clock.Millisecond
}

func (s *Server) commitAcquire(now clock.Time, n int16, p *Proposal) (denied bool) {
	l := &s.Locks[p.Key]
	w := Waiter{Key: p.Key, Lease: p.Lease, Owner: p.Owner, Reply: p.Reply}
	switch {
	case !l.Held && len(l.Queue) == 0, l.Held && s.Host.Decide(GrantHeldLock):
		s.grant(now, n, &w)
	case s.opts.Wire04 && p.Wait == 0, s.Host.Decide(TimeOutEarly):
		s.Deny(n, wire.OpTimedOut, p.Key, p.Owner, p.Reply)
		return true
	case len(l.Queue) >= s.opts.QueueMax || s.Queued >= s.opts.WaitersMax:
		s.Deny(n, wire.OpBusy, p.Key, p.Owner, p.Reply)
		return true
	default:
		w.Ends = s.waitEnds(now, n, p.Wait)
		w.excess = p.Wait - min(p.Wait, s.opts.WaitRestart)
		s.emit(Event{Kind: EventQueued, Node: n, Key: p.Key, Owner: p.Owner, Ends: w.Ends})
		s.Enqueue(&w)
	}
	return false
}

func (s *Server) commitRelease(now clock.Time, n int16, p *Proposal) {
	l := &s.Locks[p.Key]
	if !l.Held || l.Token != p.Token || s.Host.Decide(DenyHeldGrant) {
		s.emit(Event{Kind: EventNotFound, Node: n, Key: p.Key, Token: p.Token})
		s.Reply(n, p.Reply, p.Key, wire.Message{Op: wire.OpNotFound, Token: p.Token})
		return
	}

	s.Free(n, p.Key, true)
	s.Reply(n, p.Reply, p.Key, wire.Message{Op: wire.OpReleased, Token: p.Token})
	s.grantNext(now, n, p.Key)
}

func (s *Server) grant(now clock.Time, n int16, w *Waiter) {
	s.Token += 1 + s.Host.TokenGap()
	ends := s.Host.LeaseTime(s.Token, clock.Time(w.Lease)*clock.Millisecond)
	if ends != clock.Never {
		ends += s.local(n, now)
	}

	l := &s.Locks[w.Key]
	l.Held = true
	l.Lease = w.Lease
	l.Owner = w.Owner
	l.Token = s.Token
	l.Began = now
	l.Ends = ends

	s.emit(Event{Kind: EventGranted, Node: n, Key: w.Key, Owner: w.Owner, Lease: w.Lease, Token: s.Token, Ends: ends})
	s.Reply(n, w.Reply, w.Key, wire.Message{Op: wire.OpGranted, Owner: w.Owner, Token: s.Token})
}

// Deny makes node n reject an acquire. op is the reply: wire.OpTimedOut or wire.OpBusy.
func (s *Server) Deny(n int16, op wire.Op, key int32, owner uint64, reply ReplyTo) {
	s.emit(Event{Kind: EventDenied, Node: n, Key: key, Owner: owner, Op: op})
	s.Reply(n, reply, key, wire.Message{Op: op, Owner: owner})
}

// Free frees the lock with the given key, without granting it to the next waiter. The released argument is reported in
// EventFreed: it is true for a release and false for an expired lease.
func (s *Server) Free(n int16, key int32, released bool) {
	l := &s.Locks[key]
	token := l.Token
	*l = Lock{Queue: l.Queue}
	s.emit(Event{Kind: EventFreed, Node: n, Key: key, Token: token, Released: released})
}

// grantNext grants a free lock to its oldest waiter, if any.
func (s *Server) grantNext(now clock.Time, n int16, key int32) {
	if len(s.Locks[key].Queue) > 0 {
		w := s.dequeue(key, 0)
		s.grant(now, n, &w)
	}
}
