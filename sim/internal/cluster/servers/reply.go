package servers

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/internal/cluster/frames"
)

// Reply sends the reply to a committed request on connection c. The frame argument holds m in encoded form. A fault may
// drop, delay or tamper with the reply, or replace it with an "indeterminate" reply.
func (s host) Reply(c int32, m *wire.Message, frame []byte) {
	at := s.AtConn(c)
	if s.env.MaybeInject(fault.DropReply, at) {
		s.server.Close(c)
		return
	}
	if s.env.MaybeInject(fault.InDoubt, at) {
		s.server.Send(c, &wire.Message{Op: wire.OpIndeterminate, ID: m.ID})
		return
	}

	spared := s.p.Server.GrantsOnly && wire03.IsLeaderCheck(m)
	if !spared && s.env.MaybeInject(fault.Tamper, at) {
		// Flush delayed replies first. If tampering truncates this frame, the client will mistake the next reply for
		// the missing bytes. That could produce a bogus token that the checkers do not know about.
		s.sendDelayed(c)
		s.forger.TamperWith(c, frame)
		return
	}

	if delayed := s.maybeDelayReply(c, frame); !delayed {
		s.writeFrame(c, frame)
	}
	if m.Op == wire.OpGranted {
		s.forger.MaybeRepeatOldGrant(c)
	}
}

// Write sends a control frame, such as a challenge, redirect or error, on connection c. (Replies to committed requests
// go through Reply instead.) A client may stop reading after a control frame, so Write flushes any delayed replies
// first.
func (s host) Write(c int32, frame []byte) {
	s.sendDelayed(c)
	s.writeFrame(c, frame)
}

// writeFrame sends a well-formed frame on connection c, sometimes with keep-alives around it.
func (s *Servers) writeFrame(c int32, frame []byte) {
	if !s.env.MaybeInject(fault.KeepAlive, s.AtConn(c)) {
		s.WriteBytes(c, frame)
		return
	}

	s.scratch = s.scratch[:0]
	if s.written[c] > 0 { // Nothing may precede the challenge, which is the first frame.
		s.scratch = appendKeepAlive(s.scratch)
	}
	s.scratch = append(s.scratch, frame...)
	s.scratch = appendKeepAlive(s.scratch)
	s.WriteBytes(c, s.scratch)
}

// appendKeepAlive appends a keep-alive frame to dst.
func appendKeepAlive(dst []byte) []byte {
	return wire03.Append(dst, &wire.Message{Op: wire.OpKeepAlive})
}

// WritePosition returns the position of the next frame the node will write on connection c.
func (s *Servers) WritePosition(c int32) frames.Position {
	return frames.Position{Dialer: s.env.DialerOf(network.Conn(c)), Offset: s.written[c]}
}

// WriteBytes traces data and writes it to the node's end of connection c. All node output passes through here,
// including malformed frames.
func (s *Servers) WriteBytes(c int32, data []byte) {
	e := s.BeginOn(trace.BytesWritten, c)
	e.Data = data
	e.Offset = s.written[c]
	s.env.Emit()
	if s.env.Tracing() {
		s.traceReplies(c, data)
	}

	s.written[c] += uint64(len(data))
	s.env.Net.Write(&s.env.Queue, s.env.Source, network.Conn(c), network.Acceptor, data)
}

// traceReplies emits ReplyWritten for each frame a node writes on connection c. Tracing must be enabled.
//
// If a fault forged or altered this write, we store the raw bytes in each event's Data field, so that a report can show
// exactly what was sent. The exceptions are keep-alives, which never vary, and malformed frames, whose bytes are
// already in Word.
func (s *Servers) traceReplies(c int32, data []byte) {
	altered := s.env.TakeAltered()
	r := frames.Replies{Data: data, Position: s.WritePosition(c)}
	for len(r.Data) > 0 {
		e := s.BeginOn(trace.ReplyWritten, c)
		rest := r.Data
		s.env.Frames.DescribeReply(e, &r)
		if altered && e.Frame != wire.OpNone && e.Frame != wire.OpKeepAlive {
			e.Data = rest[:e.Size]
		}
		s.env.EmitDetail()
	}
}

// Close flushes any delayed replies and then closes the node's end of connection c.
func (s host) Close(c int32) {
	s.sendDelayed(c)
	s.env.Net.Close(&s.env.Queue, s.env.Source, network.Conn(c), network.Acceptor)
}

// Disconnect makes the node end its session on connection c.
func (s *Servers) Disconnect(c int32) { s.server.Close(c) }

// AppendFrame appends m to dst in the run's wire format.
func (s *Servers) AppendFrame(dst []byte, m *wire.Message) []byte { return s.server.Append(dst, m) }
