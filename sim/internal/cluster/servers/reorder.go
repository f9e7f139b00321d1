package servers

import (
	"slices"

	"ticketing/model/fault"
	"ticketing/model/wire03"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
)

// The faults in this file reorder replies, as the protocol allows. A node may commit requests out of order, or delay
// one reply while sending later ones. Unlike most faults, these also occur between fault bursts.

// maybeReorder may swap node n's oldest uncommitted request with a later one, so that the later request is committed
// and answered first.
func (s *Servers) maybeReorder(n int16) {
	pending := s.server.Nodes[n].Proposals
	if len(pending) < 2 || !s.env.MaybeInject(fault.Reorder, env.AtNode(n)) {
		return
	}
	i := 1 + s.env.Choose("server.overtaker", len(pending)-1)
	pending[0], pending[i] = pending[i], pending[0]
}

// A delayedFrame is a delayed reply: the node has committed the request but not yet written the frame.
type delayedFrame struct {
	conn  int32
	size  int
	frame [wire03.MaxFrame]byte
}

func (d *delayedFrame) bytes() []byte { return d.frame[:d.size] }

// delayedReplySlots returns the number of event queue slots needed for delayed replies: one per connection, or none if
// the HoldReply fault is disabled. Unused slots would slow down the queue.
func delayedReplySlots(p *config.Params) int {
	if p.Rates[fault.HoldReply] > 0 {
		return p.Net.Conns
	}
	return 0
}

// maybeDelayReply may delay a reply on connection c, and reports whether it did. If so, the caller must not write the
// frame; sendDelayed writes it later, along with the connection's other delayed replies.
func (s *Servers) maybeDelayReply(c int32, frame []byte) bool {
	if !s.env.MaybeInject(fault.HoldReply, s.AtConn(c)) {
		return false
	}

	d := delayedFrame{conn: c}
	d.size = copy(d.frame[:], frame)
	s.delayed = append(s.delayed, d)
	if !s.env.Armed(env.DelayedReply, int(c)) {
		s.env.Arm(env.DelayedReply, int(c), s.p.Server.HoldReply)
	}
	return true
}

// sendDelayed writes all of connection c's delayed replies in random order.
func (s *Servers) sendDelayed(c int32) {
	for {
		i := s.env.ChooseWhere("server.which-held", len(s.delayed), func(i int) bool { return s.delayed[i].conn == c })
		if i < 0 {
			return
		}
		s.writeFrame(c, s.delayed[i].bytes())
		s.delayed = slices.Delete(s.delayed, i, i+1)
	}
}

// dropDelayed discards connection c's delayed replies. It is called when the node will never write to c again.
func (s *Servers) dropDelayed(c int32) {
	if delayedReplySlots(s.p) > 0 {
		s.delayed = slices.DeleteFunc(s.delayed, func(d delayedFrame) bool { return d.conn == c })
		s.env.Disarm(env.DelayedReply, int(c))
	}
}
