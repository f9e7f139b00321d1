package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// The protocol lets replies come in any order. So unlike other faults, those in this file go on between bursts.

// reorder may swap the oldest proposal of node n with a later one, whose reply then overtakes.
func (s *servers) reorder(n int16) {
	pending := s.server.Nodes[n].Proposals
	if len(pending) < 2 || !s.strikes(fault.Reorder, atNode(n)) {
		return
	}
	i := 1 + s.choose("server.overtaker", len(pending)-1)
	pending[0], pending[i] = pending[i], pending[0]
}

// A heldFrame is a reply to a committed request that its node has not written yet.
type heldFrame struct {
	conn  int32
	size  int
	frame [wire03.MaxFrame]byte
}

func (h *heldFrame) bytes() []byte { return h.frame[:h.size] }

// heldReplySlots returns how many slots held replies need. Every slot slows the queue down.
func (s *servers) heldReplySlots() int {
	if s.p.Rates[fault.HoldReply] > 0 {
		return s.p.Net.Conns
	}
	return 0
}

// hold may hold back a reply on connection c, and reports whether it did.
func (s *servers) hold(c int32, frame []byte) bool {
	if !s.strikes(fault.HoldReply, s.atConn(c)) {
		return false
	}

	held := heldFrame{conn: c}
	held.size = copy(held.frame[:], frame)
	s.held = append(s.held, held)
	if slot := s.slot[heldReply] + int(c); !s.queue.Armed(slot) {
		s.arm(slot, s.p.Server.HoldReply)
	}
	return true
}

// sendHeld writes all held replies of connection c, in any order.
func (s *servers) sendHeld(c int32) {
	for {
		i := s.chooseWhere("server.which-held", len(s.held), func(i int) bool { return s.held[i].conn == c })
		if i < 0 {
			return
		}
		s.writeFrame(c, s.held[i].bytes())
		s.held = slices.Delete(s.held, i, i+1)
	}
}

// dropHeld forgets the held replies of a connection that has ended.
func (s *servers) dropHeld(c int32) {
	if s.heldReplySlots() > 0 {
		s.held = slices.DeleteFunc(s.held, func(h heldFrame) bool { return h.conn == c })
		s.queue.Clear(s.slot[heldReply] + int(c))
	}
}
