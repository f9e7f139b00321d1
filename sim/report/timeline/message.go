package timeline

import (
	"ticketing/model/trace"
	"ticketing/sim/internal/cluster"
)

// connStreams are the two directions of a connection: what the client writes, and what the node writes.
type connStreams [2]stream

const (
	fromClient = iota
	fromNode
)

// stream is one direction. Positions count its bytes.
type stream struct {
	sent    []sent
	next    int    // the first of them that has not arrived
	arrived uint64 // bytes
	onWay   uint64 // bytes that follow these, after the last step
}

// sent is a message on a stream.
type sent struct {
	message    int // its ID
	start, end uint64
}

// find returns the message that begins at a position, or 0.
func (s *stream) find(offset uint64) int {
	for i := len(s.sent) - 1; i >= 0; i-- {
		if s.sent[i].start == offset {
			return s.sent[i].message
		}
	}
	return 0
}

// follow follows messages through an event. It returns the one that is sent or read, or 0.
func (r *Recorder) follow(e *trace.Event, c *Connection, n int) int {
	if c == nil {
		return 0
	}
	streams := &r.streams[c.ID-1]
	switch e.Kind {
	case trace.FrameWritten, trace.ReplyWritten:
		if n > 0 {
			return r.send(e, c, n)
		}
	case trace.RequestRead, trace.ReplyRead, trace.FrameSent, trace.FrameUnsent, trace.MalformedRead:
		from := fromClient
		if e.Kind == trace.ReplyRead {
			from = fromNode
		}
		id := streams[from].find(e.Offset)
		if id == 0 || n == 0 {
			return 0
		}
		m := &r.s.Messages[id-1]
		switch {
		case e.Kind == trace.FrameUnsent:
			m.Fate = Unsent
		case e.Kind != trace.FrameSent && m.Read == 0:
			m.Read, m.Fate = n, Read
		}
		return id
	case trace.BytesArrived:
		r.arrive(&streams[fromClient], e.Size, false)
	case trace.BytesReceived:
		r.arrive(&streams[fromNode], len(e.Data), c.Closed > 0)
	}
	return 0
}

// send makes a message of a frame that is written.
func (r *Recorder) send(e *trace.Event, c *Connection, n int) int {
	id, from := len(r.s.Messages)+1, fromClient
	m := Message{ID: id, Connection: c.ID, From: "client", Label: e.Label(), Sent: n, Fate: UnderWay, For: forWhom(e)}
	if e.Kind == trace.ReplyWritten {
		m.From, from = "node", fromNode
	}
	r.s.Messages = append(r.s.Messages, m)
	s := &r.streams[c.ID-1][from]
	s.sent = append(s.sent, sent{id, e.Offset, e.Offset + uint64(e.Size)})
	return id
}

// arrive notes that bytes arrived. Whether they are read shows afterwards.
func (r *Recorder) arrive(s *stream, size int, late bool) {
	s.arrived += uint64(size)
	for ; s.next < len(s.sent) && s.sent[s.next].end <= s.arrived; s.next++ {
		if v := &r.s.Messages[s.sent[s.next].message-1]; v.Fate == UnderWay {
			v.Fate = Ignored
			if late {
				v.Fate = Late
			}
		}
	}
}

// seeOnWay notes what is on its way now.
func (r *Recorder) seeOnWay(w *cluster.Cluster) {
	for _, i := range r.busy { // a run can have 100,000 connections
		r.streams[i][fromClient].onWay, r.streams[i][fromNode].onWay = 0, 0
	}
	r.busy = r.busy[:0]
	w.InFlight(func(client int16, life uint8, conn trace.ConnID, toNode bool, bytes int) {
		from := fromNode
		if toNode {
			from = fromClient
		}
		if i, ok := r.conns[connName{client, life, conn}]; ok {
			r.streams[i][from].onWay = uint64(bytes)
			r.busy = append(r.busy, i)
		}
	})
}

// settle decides what became of the messages that did not arrive.
func (r *Recorder) settle() {
	for i := range r.streams {
		for k := range r.streams[i] {
			s := &r.streams[i][k]
			arrives := s.arrived + s.onWay
			for _, m := range s.sent[s.next:] {
				v := &r.s.Messages[m.message-1]
				switch {
				case v.Fate != UnderWay || m.end <= arrives:
				case m.start < arrives:
					v.Fate = Cut
				default:
					v.Fate = Lost
				}
			}
		}
	}
	for i := range r.s.Messages {
		m := &r.s.Messages[i]
		v := r.event(m.Sent)
		for _, note := range []string{notes[m.Fate], m.Origin} {
			if note != "" {
				v.Text += " (" + note + ")"
			}
		}
	}
}

// notes are what the sentence of a sending says about the fate of the message.
var notes = map[Fate]string{
	Ignored: "it arrives and is not read", Late: "it arrives after the client has closed the connection",
	Lost: "it never arrives", Cut: "only its beginning arrives", Unsent: "no byte of it is sent",
	UnderWay: "it is still under way at the end of the run",
}
