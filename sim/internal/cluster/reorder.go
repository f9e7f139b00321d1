package cluster

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// The faults in this file reorder replies, as the protocol allows. A node may commit requests out of order, or delay
// one reply while sending later ones. Unlike most faults, these also occur between fault bursts.

// maybeReorder may swap node n's oldest uncommitted request with a later one, so that the later request is committed
// and answered first.
func (s *servers) maybeReorder(n int16) {
	pending := s.server.Nodes[n].Proposals
	if len(pending) < 2 || !s.maybeInject(fault.Reorder, atNode(n)) {
		return
	}
	i := 1 + s.choose("server.overtaker", len(pending)-1)
	pending[0], pending[i] = pending[i], pending[0]
}

// A heldFrame is a delayed reply: the node has committed the request but not yet written the frame.
type heldFrame struct {
	conn  int32
	size  int
	frame [wire03.MaxFrame]byte
}

func (h *heldFrame) bytes() []byte { return h.frame[:h.size] }

// heldReplySlots returns the number of event queue slots needed for delayed replies: one per connection, or none if the
// HoldReply fault is disabled. Unused slots would slow down the queue.
func (s *servers) heldReplySlots() int {
	if s.p.Rates[fault.HoldReply] > 0 {
		return s.p.Net.Conns
	}
	return 0
}

// maybeHoldBack may delay a reply on connection c, and reports whether it did. If so, the caller must not write the
// frame; sendHeld writes it later, along with the connection's other delayed replies.
func (s *servers) maybeHoldBack(c int32, frame []byte) bool {
	if !s.maybeInject(fault.HoldReply, s.atConn(c)) {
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

// sendHeld writes all of connection c's delayed replies in random order.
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

// dropHeld discards connection c's delayed replies. It is called when the node will never write to c again.
func (s *servers) dropHeld(c int32) {
	if s.heldReplySlots() > 0 {
		s.held = slices.DeleteFunc(s.held, func(h heldFrame) bool { return h.conn == c })
		s.queue.Clear(s.firstSlot[heldReply] + int(c))
	}
}
