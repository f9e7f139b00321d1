package timeline

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/trace"
)

// stream is one direction of a connection.
type stream struct {
	spans     []span
	messageAt map[uint64]int // the ID of the latest message that was written at each offset
	next      int            // index of the first span that has not arrived completely
	arrived   uint64         // bytes delivered so far
	inFlight  uint64         // bytes in flight at the end of the run
}

// span is the range of bytes that a message occupies in its stream.
type span struct {
	message    int
	start, end uint64
}

// stream returns one direction of c.
func (c *Connection) stream(toNode bool) *stream {
	if toNode {
		return &c.requests
	}
	return &c.replies
}

// trackMessage creates a Message for a write event, or updates the existing Message for a read event. It returns nil if
// e does not involve a known message. The argument n is e's event number.
func (r *Recorder) trackMessage(e *trace.Event, c *Connection, n int) *Message {
	t := &r.timeline
	s := c.stream(e.Kind != trace.ReplyWritten && e.Kind != trace.ReplyRead)
	switch e.Kind {
	case trace.FrameWritten, trace.ReplyWritten:
		m := Message{
			ID:         len(t.Messages) + 1,
			Connection: c.ID,
			From:       "client",
			Label:      e.Label(),
			Brief:      e.BriefLabel(),
			Sent:       n,
			Fate:       InFlight,
		}
		switch {
		case e.Kind == trace.ReplyWritten:
			m.From = "node"
			m.Origin = r.origin(e, c)
		case e.Op == 0:
			m.For = fmt.Sprintf("client %d itself", e.Client)
		default:
			m.For = trace.CallerText(e.Client, e.Op)
		}
		s.spans = append(s.spans, span{message: m.ID, start: e.Offset, end: e.Offset + uint64(e.Size)})
		if s.messageAt == nil {
			s.messageAt = map[uint64]int{}
		}
		s.messageAt[e.Offset] = m.ID
		t.Messages = append(t.Messages, m)
		return &t.Messages[m.ID-1]

	case trace.RequestRead, trace.ReplyRead, trace.FrameSent, trace.FrameUnsent, trace.MalformedRead:
		id := s.messageAt[e.Offset]
		if id == 0 {
			return nil
		}
		m := &t.Messages[id-1]
		if e.Kind == trace.FrameUnsent {
			m.Fate = Unsent
		} else if e.Kind != trace.FrameSent && m.Read == 0 {
			m.Fate = Read
			m.Read = n
		}
		return m
	}
	return nil
}

// commitKinds maps a reply to the server action that it reports.
var commitKinds = map[wire.Op]trace.Kind{
	wire.OpGranted:  trace.LockGranted,
	wire.OpTimedOut: trace.AcquireDenied,
	wire.OpBusy:     trace.AcquireDenied,
	wire.OpReleased: trace.LockFreed,
	wire.OpNotFound: trace.GrantNotFound,
}

// origin classifies reply e for Message.Origin by comparing it with what the server did in this step.
func (r *Recorder) origin(e *trace.Event, c *Connection) string {
	n := r.index.inStep(r.index.commit(e))
	// Releasing an unknown key leaves no commit in the trace, so the token's latest event is the server's read.
	if n == 0 || r.event(n).raw.Kind == trace.RequestRead {
		// The trace has no server action to compare this reply with, so we have to guess. Treat the reply as forged if
		// it is malformed or is the first reply after a Byzantine fault.
		last := r.index.inStep(c.lastFault)
		forged := last > 0 && r.event(last).raw.Fault.In(fault.Byzantine) && !r.replied[last]
		if e.Frame != wire.OpNone && !forged {
			return ""
		}
		r.replied[last] = true
		return "forged"
	}

	switch commit := &r.event(n).raw; {
	case commit.Kind == trace.AcquireRegranted && commit.Token == e.Token:
		return ""
	case commit.Kind != commitKinds[e.Frame] || commit.Key != e.Key || commit.Token != e.Token:
		return "forged"
	case r.replied[n]:
		return "sent twice"
	}
	r.replied[n] = true
	return ""
}

// trackArrival records that the bytes of e have reached one end of c.
func (r *Recorder) trackArrival(e *trace.Event, c *Connection) {
	switch {
	case e.Kind == trace.BytesArrived:
		r.deliver(&c.requests, e.Offset+uint64(e.Size), Ignored)
	case c.Closed > 0:
		r.deliver(&c.replies, e.Offset+uint64(len(e.Data)), Late)
	default:
		r.deliver(&c.replies, e.Offset+uint64(len(e.Data)), Ignored)
	}
}

// deliver records that the stream's bytes have arrived up to the given offset. It sets the Fate field of each message
// that has now arrived in full. If the receiver later reads the message, trackMessage changes the field to Read.
func (r *Recorder) deliver(s *stream, end uint64, fate Fate) {
	s.arrived = end
	for ; s.next < len(s.spans) && s.spans[s.next].end <= s.arrived; s.next++ {
		if m := &r.timeline.Messages[s.spans[s.next].message-1]; m.Fate == InFlight {
			m.Fate = fate
		}
	}
}

// fateNotes describes each way in which a message can go unread. The note is appended to the event that wrote it.
var fateNotes = map[Fate]string{
	Ignored:  "it arrives but is not read",
	Late:     "it arrives after the client has closed the connection",
	Lost:     "it never arrives",
	Cut:      "only part of it arrives",
	Unsent:   "none of it is sent",
	InFlight: "still in flight",
}

// finishMessages decides whether each undelivered message was lost, cut short or still in flight when the run ended.
// For every message that was not delivered normally, it adds a note to the event that wrote it.
//
// If the run crashed, we do not know which bytes were still in flight. In that case, a message counts as lost only if
// its connection ended or suffered a fault.
func (r *Recorder) finishMessages(crashed bool) {
	t := &r.timeline
	for _, c := range t.Connections {
		if crashed && c.lastFault == 0 && c.Ended == 0 {
			continue
		}
		for _, s := range []stream{c.requests, c.replies} {
			reach := s.arrived + s.inFlight
			for _, p := range s.spans[s.next:] {
				switch m := &t.Messages[p.message-1]; {
				case m.Fate != InFlight || p.end <= reach:
				case p.start < reach:
					m.Fate = Cut
				default:
					m.Fate = Lost
				}
			}
		}
	}

	for _, m := range t.Messages {
		for _, note := range []string{fateNotes[m.Fate], m.Origin} {
			if note != "" {
				sent := r.event(m.Sent)
				sent.Text += " (" + note + ")"
				sent.Brief += " (" + note + ")"
			}
		}
	}
}
