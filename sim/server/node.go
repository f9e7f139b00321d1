package server

import (
	"ticketing/client/wire"
	"ticketing/sim/clock"
)

// Node is one server process: what it believes, and the requests that it holds.
//
//   - down: it has crashed and accepts no connection.
//   - follower: !Leads. It sends clients away.
//   - leader: Leads, and Service.Leader is this node.
//   - old leader: Leads, and Service.Leader is another node, or none. It does not know that yet: it takes requests and
//     commits none.
type Node struct {
	Up          bool
	Leads       bool
	KnownLeader int16 // the node that it believes to be the leader, or -1
	Clock       clock.Local
	Proposals   []Proposal
}

// Proposal is a request that a node holds until it can commit it.
type Proposal struct {
	Op     wire.Op
	Refuse bool // the node was full: answer B once it is sure that it leads (a-final)
	Key    int32
	Owner  Owner
	Token  uint64
	Wait   uint32
	Lease  uint32
	Reply  ReplyTo
}

// Propose makes the node of session c hold a request until it can commit it. It fills in Refuse and Reply.
func (s *Server) Propose(c int32, p *Proposal) {
	v := &s.Sessions[c]
	n := &s.Nodes[v.Node]
	// At twice the bound even B costs too much.
	if len(n.Proposals) >= 2*s.o.ProposalsMax && s.Driver.Decide(RejectOverload) {
		s.SendError(c, "overloaded")
		return
	}
	for int(p.Key) >= len(s.Locks) {
		s.Locks = append(s.Locks, Lock{})
	}
	full := len(n.Proposals) >= s.o.ProposalsMax
	n.Proposals = append(n.Proposals, *p)
	q := &n.Proposals[len(n.Proposals)-1]
	q.Refuse = p.Op == wire.OpAcquire && full
	q.Reply = ReplyTo{c, v.Incarnation}
	s.emit(Event{Kind: EventProposed, Node: v.Node})
}

func (s *Server) TakeProposal(n int16) Proposal {
	d := &s.Nodes[n]
	p := d.Proposals[0]
	d.Proposals = append(d.Proposals[:0], d.Proposals[1:]...)
	return p
}

// CommitNext commits the oldest proposal of node n, or makes the node step down if it does not lead. It returns the
// proposal, and whether it was an acquire that was denied.
func (s *Server) CommitNext(now clock.Time, n int16) (p Proposal, denied bool) {
	if s.Leader != n {
		s.StepDown(n)
		return Proposal{}, false
	}
	p = s.TakeProposal(n)
	return p, s.commit(now, n, &p)
}

// StepDown makes node n learn that it does not lead. The proposals that it holds were never committed.
func (s *Server) StepDown(n int16) {
	d := &s.Nodes[n]
	d.Leads, d.KnownLeader, d.Proposals = false, s.Leader, d.Proposals[:0]
	s.emit(Event{Kind: EventSteppedDown, Node: n})
	for c := range s.Sessions {
		if v := &s.Sessions[c]; v.Open && v.Node == n && !s.Driver.Decide(KeepSession) {
			s.redirect(int32(c))
		}
	}
}

func (s *Server) ClearLeader() { s.Leader = -1 }

// BecomeLeader makes n the leader. It knows what was committed, but not how much of each lease and wait has passed.
func (s *Server) BecomeLeader(now clock.Time, n int16) {
	s.Nodes[n].Leads, s.Nodes[n].KnownLeader = true, n
	s.Leader = n
	s.Changes++
	local := s.local(n, now)
	for i := range s.Locks {
		l := &s.Locks[i]
		if !l.Held || l.Ends == clock.Never {
			continue
		}
		full := clock.Time(l.Lease) * clock.Millisecond
		left := full
		if !s.o.LeaseRestarts {
			// No earlier than the lease on any clock within the bound: twice the drift for two clocks.
			left = max(0, full+full/1_000_000*clock.Time(2*s.o.DriftPPM)-(now-l.Began))
		}
		l.Ends = local + left
	}
	for s.o.QueueLost && len(s.Waiters) > 0 {
		v := s.dequeue(0)
		s.emit(Event{Kind: EventLost, Key: v.Key, Owner: v.Owner})
	}
	for i := range s.Waiters {
		s.Waiters[i].Ends = local + clock.Time(s.o.WaitRestart)*clock.Millisecond
	}
}

// SendNotices makes node n send L to its clients. It returns to how many.
func (s *Server) SendNotices(n, leader int16) int {
	sent := 0
	for c := range s.Sessions {
		if v := &s.Sessions[c]; v.Open && v.Hello && v.Node == n {
			sent++
			s.write(int32(c), wire.AppendNotice(s.frame[:0], s.o.Addrs[leader]))
		}
	}
	return sent
}

// redirect sends a client away from a node that does not lead.
func (s *Server) redirect(c int32) {
	n := s.Sessions[c].Node
	leader := s.Nodes[n].KnownLeader
	switch {
	case s.Driver.Decide(HideLeader):
		s.SendError(c, wire.CodeNotActive)
		return
	case leader < 0 || leader == n:
		s.SendError(c, wire.CodeNoLeader)
		return
	case s.Driver.Decide(NoticeFirst):
		s.write(c, wire.AppendNotice(s.frame[:0], s.o.Addrs[leader]))
	}
	s.write(c, wire.AppendMoved(s.frame[:0], s.o.Addrs[leader]))
	s.Close(c)
}
