package server

import (
	"ticketing/client/wire"
	"ticketing/sim/clock"
)

// commit executes a proposal on the leader, n. It reports whether it denied an acquire.
func (s *Server) commit(now clock.Time, n int16, p *Proposal) (denied bool) {
	switch {
	case p.Op == wire.OpRelease:
		s.commitRelease(now, n, p)
		return false
	case p.Refuse || s.Driver.Decide(AnswerBusy):
		s.Deny(n, wire.OpBusy, p.Key, p.Owner, p.Reply)
		return true
	}
	return s.commitAcquire(now, n, p)
}

func (s *Server) commitAcquire(now clock.Time, n int16, p *Proposal) (denied bool) {
	l := &s.Locks[p.Key]
	w := Waiter{Key: p.Key, Lease: p.Lease, Owner: p.Owner, Reply: p.Reply}
	switch {
	case !l.Held && l.Queued == 0, l.Held && s.Driver.Decide(GrantHeldLock):
		s.grant(now, n, &w)
	case p.Wait == 0 || s.Driver.Decide(TimeOutEarly):
		s.Deny(n, wire.OpTimedOut, p.Key, p.Owner, p.Reply)
		return true
	case int(l.Queued) >= s.opts.QueueMax || len(s.Waiters) >= s.opts.WaitersMax:
		s.Deny(n, wire.OpBusy, p.Key, p.Owner, p.Reply)
		return true
	default:
		s.emit(Event{Kind: EventQueued, Node: n, Key: p.Key, Owner: p.Owner})
		w.Ends = s.local(n, now) + clock.Time(p.Wait)*clock.Millisecond
		s.Enqueue(&w)
	}
	return false
}

func (s *Server) commitRelease(now clock.Time, n int16, p *Proposal) {
	l := &s.Locks[p.Key]
	s.key = s.Driver.AppendKey(s.key[:0], p.Key)
	if !l.Held || l.Token != p.Token || s.Driver.Decide(DenyHeldGrant) {
		s.emit(Event{Kind: EventNotFound, Node: n, Key: p.Key, Token: p.Token})
		s.Reply(n, p.Reply, wire.AppendNotFound(s.frame[:0], s.key, p.Token))
		return
	}

	s.Free(n, p.Key, true)
	s.Reply(n, p.Reply, wire.AppendReleased(s.frame[:0], s.key, p.Token))
	s.grantNext(now, n, p.Key)
}

func (s *Server) grant(now clock.Time, n int16, w *Waiter) {
	s.Token += 1 + s.Driver.TokenGap()
	lease := min(w.Lease, s.opts.LeaseCap)
	ends := s.Driver.LeaseTime(s.Token, clock.Time(lease)*clock.Millisecond)
	if ends != clock.Never {
		ends += s.local(n, now)
	}

	l := &s.Locks[w.Key]
	l.Held = true
	l.Lease = lease
	l.Owner = w.Owner
	l.Token = s.Token
	l.Began = now
	l.Ends = ends

	frame := s.GrantedFrame(w.Key, w.Owner, s.Token, lease)
	s.emit(Event{Kind: EventGranted, Node: n, Key: w.Key, Owner: w.Owner, Lease: lease, Token: s.Token})
	s.Reply(n, w.Reply, frame)
}

// GrantedFrame encodes the A reply for a grant of lease milliseconds. The result is valid until the server encodes
// another frame.
func (s *Server) GrantedFrame(key int32, owner Owner, token uint64, lease uint32) []byte {
	s.key = s.Driver.AppendKey(s.key[:0], key)
	s.owner = s.Driver.AppendOwner(s.owner[:0], owner)
	s.frame = wire.AppendGranted(s.frame[:0], s.key, s.owner, token, lease)
	return s.frame
}

// Deny makes node n reject an acquire. op is the reply: wire.OpTimedOut or wire.OpBusy.
func (s *Server) Deny(n int16, op wire.Op, key int32, owner Owner, reply ReplyTo) {
	s.key = s.Driver.AppendKey(s.key[:0], key)
	s.owner = s.Driver.AppendOwner(s.owner[:0], owner)
	s.emit(Event{Kind: EventDenied, Node: n, Key: key, Owner: owner, Op: op})

	frame := s.frame[:0]
	if op == wire.OpBusy {
		frame = wire.AppendBusy(frame, s.key, s.owner)
	} else {
		frame = wire.AppendTimedOut(frame, s.key, s.owner)
	}
	s.Reply(n, reply, frame)
}

// Free ends the current grant of key, without granting the lock to a waiter. released distinguishes a release from an
// expiry in the resulting event.
func (s *Server) Free(n int16, key int32, released bool) {
	l := &s.Locks[key]
	token := l.Token
	*l = Lock{Queued: l.Queued}
	s.emit(Event{Kind: EventFreed, Node: n, Key: key, Token: token, Released: released})
}

// grantNext grants a free lock to its oldest waiter, if any.
func (s *Server) grantNext(now clock.Time, n int16, key int32) {
	if s.Locks[key].Queued == 0 {
		return
	}

	first := 0
	for s.Waiters[first].Key != key {
		first++
	}
	w := s.dequeue(first)
	s.grant(now, n, &w)
}

// Enqueue appends a copy of w to the queue, without checking any limit.
func (s *Server) Enqueue(w *Waiter) {
	s.Waiters = append(s.Waiters, *w)
	s.Locks[w.Key].Queued++
}

func (s *Server) dequeue(i int) Waiter {
	w := s.Waiters[i]
	s.Waiters = append(s.Waiters[:i], s.Waiters[i+1:]...)
	s.Locks[w.Key].Queued--
	return w
}
