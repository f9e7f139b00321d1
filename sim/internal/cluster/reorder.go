package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// The protocol lets replies come in any order. The faults in this file make use of that: a node commits requests out of
// order, or holds back a reply while later ones pass. Unlike most faults, they go on between bursts.

// maybeReorder may swap the oldest proposal of node n with a later one. A proposal is a request that the node has read
// and not yet committed, so the later request is committed and answered first.
func (s *servers) maybeReorder(n int16) {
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

// heldReplySlots returns how many slots of the event queue are needed to send held replies: one per connection. Every
// slot slows the queue down, so a run in which no reply can be held gets none.
func (s *servers) heldReplySlots() int {
	if s.p.Rates[fault.HoldReply] > 0 {
		return s.p.Net.Conns
	}
	return 0
}

// maybeHoldBack may hold back a reply on connection c, and reports whether it did. If so, the caller must not write the
// frame: sendHeld does that later, together with the other held replies of the connection.
func (s *servers) maybeHoldBack(c int32, frame []byte) bool {
	if !s.strikes(fault.HoldReply, s.atConn(c)) {
		return false
	}

	held := heldFrame{conn: c}
	held.size = copy(held.frame[:], frame)
	s.held = append(s.held, held)
	if slot := s.firstSlot[heldReply] + int(c); !s.queue.Armed(slot) {
		s.arm(slot, s.p.Server.HoldReply)
	}
	return true
}

// sendHeld writes all held replies of connection c, in an order that it draws.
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

// dropHeld discards the held replies of connection c, on which the node will write nothing more.
func (s *servers) dropHeld(c int32) {
	if s.heldReplySlots() > 0 {
		s.held = slices.DeleteFunc(s.held, func(h heldFrame) bool { return h.conn == c })
		s.queue.Clear(s.firstSlot[heldReply] + int(c))
	}
}
