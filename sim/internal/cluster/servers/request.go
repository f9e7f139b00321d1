package servers

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/frames"
)

// Dial makes a client's host dial node n on connection c, which must be the network's next connection.
func (s *Servers) Dial(from network.Host, n int16, c int32) {
	s.server.Begin(c, n)
	delay := clock.Never
	if s.broken[n] != frozenOnDial {
		delay = s.drawDialDelay(n, c)
	}
	s.env.Net.DialAfter(&s.env.Queue, s.env.Source, from, network.Host(n), delay)
	s.noteBrokenNode(c)
}

// Deliver passes a network event on the node's side of a connection to the server.
func (s *Servers) Deliver(e *network.Event) {
	c := int32(e.Conn)
	switch e.Kind {
	case network.EventAccepted:
		s.accepted(c)
	case network.EventReceived:
		if s.env.Tracing() {
			arrived := s.BeginOn(trace.BytesArrived, c)
			arrived.Offset = e.Offset
			arrived.Size = len(e.Data)
			s.env.EmitDetail()
		}
		if !s.deaf[c] {
			s.server.Receive(c, e.Data)
		}
	case network.EventClosed:
		s.server.Closed(c)
	}
}

// Resolve returns the index of m's key and emits RequestRead. The server calls Resolve before handling each request. On
// wire 0.4, Resolve also sets m.Owner, which identifies the request in later server events.
//
// Under the ByzantineFalseLeader fault, the node may answer a leader check immediately.
func (s host) Resolve(c int32, m *wire.Message) int32 {
	s.env.Frames.FillInOwner(m, s.readPosition(c))
	key := s.beginRequestRead(c, m).Key
	s.env.Emit()

	if wire03.IsLeaderCheck(m) && s.env.MaybeInject(fault.ByzantineFalseLeader, s.AtConn(c)) {
		s.forger.AnswerLeaderCheck(c, m)
	}
	return int32(key)
}

// beginRequestRead starts a RequestRead event for request m, which a node just read on connection c.
func (s *Servers) beginRequestRead(c int32, m *wire.Message) *trace.Event {
	e := s.BeginOn(trace.RequestRead, c)
	e.Offset = s.server.Sessions[c].Read
	s.env.Frames.Describe(e, m)
	return e
}

// readPosition returns the position of the request that the node is reading on connection c.
func (s *Servers) readPosition(c int32) frames.Position {
	return frames.Position{Dialer: s.env.DialerOf(network.Conn(c)), Offset: s.server.Sessions[c].Read}
}
