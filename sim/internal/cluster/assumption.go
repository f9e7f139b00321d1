package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// AssumptionFault is a way in which a service violates an assumption of the protocol on purpose (PROTOCOL.md, What
// the client assumes of the service). The client is not at fault for the effects.
type AssumptionFault uint8

// The faults. Beside each: the assumption.
const (
	NoAssumptionFault  AssumptionFault = iota
	TokenFromBackup                    // a-token: a new leader continues from a backup, below tokens that were granted
	LeaseEndsEarly                     // a-lease: the leader's clock jumps ahead
	LeaseNeverEnds                     // a-lease
	GrantByOldLeader                   // a-lease: an old leader grants what its successor grants too
	GrantsLost                         // a-lease: a new leader does not know committed grants
	GrantAfterDenial                   // a-final: an acquire is queued although it was answered T or B
	DenialTooEarly                     // a-final: T before the wait is over
	HeldGrantNotFound                  // a-final: N for a grant that is held, and stays so
	DenialByOldLeader                  // a-final: an old leader answers T to acquires that its successor has queued
	UnfinishedExecuted                 // a-line: a line that the end of a connection cut off is executed
)

// violates decides whether the service violates its assumption here, if it has this fault.
func (s *servers) violates(f AssumptionFault) bool {
	p := &s.p.Server
	return p.AssumptionFault == f && !s.healed && s.fault(choice.Server, "assumption.violate", p.ViolateProb)
}

// restoreBackup sets the last token back to one that a backup may have.
func (s *servers) restoreBackup() {
	if s.service.Token > s.p.Server.FirstToken && s.violates(TokenFromBackup) {
		s.service.Token -= 1 + uint64(s.choose(choice.Server, "assumption.backup", s.recentTokens()))
	}
}

// recentTokens is how many of the last tokens a fault can go back to.
func (s *servers) recentTokens() int {
	step := s.p.Server.TokenStep
	return int(min((s.service.Token-s.p.Server.FirstToken+step)/(1+step), 8))
}

// loseGrants frees locks although their leases have not ended.
func (s *servers) loseGrants(n int16) {
	for key := range s.service.Locks {
		if s.service.Locks[key].Held && s.violates(GrantsLost) {
			s.service.Free(n, int32(key), false)
		}
	}
}

// jumpLeaderClock moves the clock of the leader ahead, far more than clocks drift.
func (s *servers) jumpLeaderClock() {
	n := s.service.Leader
	if n < 0 || !s.violates(LeaseEndsEarly) {
		return
	}
	by := clock.Time(1+s.choose(choice.Server, "assumption.clock-jump", 4)) * clock.Second
	s.service.Nodes[n].Clock.Jump(s.queue.Now(), by)
	s.begin(trace.ClockJumped, n).Jump = by
	s.emit()
	s.armTimer()
}

func (s *servers) queueDenied(n int16, key int32, owner server.Owner, lease uint32, reply server.ReplyTo) {
	if int(s.service.Locks[key].Queued) >= s.p.Server.QueueMax || !s.violates(GrantAfterDenial) {
		return
	}
	until := s.service.Nodes[n].Clock.Local(s.queue.Now()) + clock.Time(s.p.Workload.WaitsMax)*clock.Millisecond
	s.service.Enqueue(&server.Waiter{Key: key, Owner: owner, Lease: lease, Reply: reply, Ends: until})
}

// denyAsOldLeader makes old leaders, which do not know that n leads now, answer T to acquires that are queued.
func (s *servers) denyAsOldLeader(n int16) {
	if s.p.Server.AssumptionFault != DenialByOldLeader {
		return
	}
	for i := range s.service.Waiters {
		w := &s.service.Waiters[i]
		v := &s.service.Sessions[w.Reply.Conn]
		if v.Open && v.Incarnation == w.Reply.Incarnation && v.Node != n && s.service.Nodes[v.Node].Leads && !s.paused.node(v.Node) &&
			s.violates(DenialByOldLeader) {
			s.service.Deny(v.Node, wire.OpTimedOut, w.Key, w.Owner, w.Reply)
		}
	}
}

// grantAsOldLeader makes node n, which does not know that it no longer leads, grant the oldest acquire that it holds.
// It reports whether it did.
func (s *servers) grantAsOldLeader(n int16) bool {
	p := s.service.Nodes[n].Proposals[0]
	if p.Op != wire.OpAcquire || p.Refuse || !s.violates(GrantByOldLeader) {
		return false
	}
	s.service.TakeProposal(n)
	s.service.Token++
	lease := min(p.Lease, s.p.Server.LeaseCap)
	s.committed(&server.Event{Kind: server.EventGranted, Node: n, Key: p.Key, Owner: p.Owner,
		Token: s.service.Token, Lease: lease})
	s.service.Reply(n, p.Reply, s.service.GrantedFrame(p.Key, p.Owner, s.service.Token, lease))
	return true
}

// executeUnfinished executes the line that the end of connection c cut off, if it is a request so far.
func (s *servers) executeUnfinished(c int32, line []byte) {
	v := &s.service.Sessions[c]
	if s.p.Server.AssumptionFault != UnfinishedExecuted || !v.Hello || !s.service.Nodes[v.Node].Leads {
		return
	}
	var r wire.Request
	ended := append(append(s.line[:0], line...), '\n')
	s.line = ended
	n, err := wire.ParseRequest(ended, &r)
	if err != nil || n != len(ended) || r.Op == wire.OpHello || s.keyOf(r.Key) < 0 || !s.violates(UnfinishedExecuted) {
		return
	}
	e := s.beginRequest(c, &r)
	e.Unfinished = true
	s.emit()
	s.service.Propose(c, &server.Proposal{Op: r.Op, Key: int32(e.Key), Owner: server.Owner(e.Owner), Token: r.Token,
		Wait: r.Wait, Lease: r.Lease})
}
