package clients

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/cluster/frames"
)

// received delivers a copy of the incoming bytes to client c, which must not modify or retain it. To enforce this, we
// check the copy for changes after the step and then overwrite it with garbage. Copying protects the network's buffers.
func (cs *Clients) received(c int, k *connection, offset uint64, data []byte, last bool) {
	cs.readReplies(c, k, offset, data)

	p := &cs.all[c].process
	p.read = append(p.read[:0], data...)
	lent := slices.Clip(p.read)
	cs.Step(c, &adapter.Input{Kind: adapter.Received, Conn: k.id, Data: lent, Last: last})

	if !bytes.Equal(lent, data) {
		Breach("the client overwrites Input.Data, which is read-only")
	}
	if cs.keepReads {
		p.read = nil // The next read gets a new buffer, so this one stays intact.
		return
	}
	for i := range lent {
		lent[i] = poison
	}
}

// poison is the byte used to overwrite a read buffer after the client's step. No valid frame starts with it.
const poison = 0xdb

// KeepReads controls whether received bytes remain valid after the client has processed them. By default the read
// buffer is overwritten after each step, to catch clients that keep a reference to it.
func (cs *Clients) KeepReads(keep bool) { cs.keepReads = keep }

// readReplies records that client c has received data. It emits BytesReceived, followed by ReplyRead for each frame
// that is now complete. We stop parsing once the client closes the connection or reads a fatal frame, because the
// client must ignore any further bytes.
func (cs *Clients) readReplies(c int, k *connection, offset uint64, data []byte) {
	at := frames.Position{Dialer: cs.env.DialerOf(k.conn), Offset: k.replyOffset}
	r := frames.Replies{Data: cs.replies[:0], Position: at}
	if !k.closed && !k.final {
		r.Data = append(append(r.Data, k.partialReply...), data...)
	}
	cs.replies = r.Data

	e := cs.Begin(trace.BytesReceived, c)
	e.Conn = k.id
	e.Offset = offset
	e.Data = data
	e.Partial = cs.env.Tracing() && cs.env.Frames.EndsInsideFrame(r)
	cs.env.Emit()

	m := &cs.frame
	for !k.final && len(r.Data) > 0 {
		n, err := cs.env.Frames.NextReply(&r, m)
		if n == 0 && err == nil {
			cs.hitSplitProbes(r)
			break
		}

		e := cs.Begin(trace.ReplyRead, c)
		e.Conn = k.id
		e.Offset = r.Offset - uint64(n)
		e.Size = n
		e.Buffered = cs.p.Traits.Slack > 0
		cs.env.Frames.Describe(e, m)
		switch m.Op {
		case wire.OpChallenge:
			k.digest = cs.env.Frames.Digest(cs.env.SecretOf(c), m)
		case wire.OpNone: // The frame is invalid.
			e.Word = r.Data
			k.final = true
		case wire.OpMoved, wire.OpError, wire.OpRefused:
			k.final = !frames.HasRequestID(m) // A frame with an ID fails only that request, not the connection.
		default: // Keep parsing.
		}
		cs.hitReplyProbes(m, n)
		cs.env.Emit()
	}

	k.replyOffset = r.Offset
	k.partialReply = append(k.partialReply[:0], r.Data...)
}
