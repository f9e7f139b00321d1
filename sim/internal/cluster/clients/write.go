package clients

import (
	"bytes"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/cluster/frames"
)

// A request can span several writes, so outgoing bytes are buffered in connection.outgoing for parsing. Each request
// produces two events, both tied to the write that contains its last byte. FrameWritten is emitted when that write
// starts, and FrameSent or FrameUnsent when it ends.
//
// If the network accepts only part of a request, the request still counts as sent. When the client writes the
// remainder, the parser sees the same request again. We remember the request in connection.cutRequest to avoid
// reporting it twice.

// writable returns the connection that client c is about to write to. It ends the run if the write would violate the
// rules of adapter.Client.
func (cs *Clients) writable(c int, id trace.ConnID) *connection {
	k := cs.connOf(c, id)
	if k == nil || !k.opened || k.closed || k.writing {
		Breach("the client writes on a connection that is not open or has a write in flight")
	}
	return k
}

// write starts a write for client c. It emits an event for each request that ends in this write and hands the bytes to
// the network. In a later step, the network reports how many bytes it accepted; see [Clients.wrote].
func (cs *Clients) write(c int, e *adapter.Effect) {
	k := cs.writable(c, e.Conn)
	k.writing = true
	k.data = e.Data
	k.outgoing = append(k.outgoing, e.Data...)
	incomplete := cs.emitFramesWritten(c, k)

	v := cs.Begin(trace.WriteStarted, c)
	v.Conn = e.Conn
	v.Size = len(e.Data)
	v.Word = incomplete // If the write ends mid-request, show the partial request in the trace.
	cs.env.Emit()
	cs.checkFlood(c)
	cs.env.Net.Write(&cs.env.Queue, cs.env.Source, k.conn, network.Dialer, e.Data)
}

// wrote tells client c that its write on k has finished and the network accepted the first n bytes.
func (cs *Clients) wrote(c int, k *connection, n int, failed bool) {
	cs.endWrite(c, k, n)
	v := cs.Begin(trace.WriteEnded, c)
	v.Conn = k.id
	v.Size = n
	v.Failed = failed
	cs.env.Emit()
	cs.Step(c, &adapter.Input{Kind: adapter.Wrote, Conn: k.id, N: n, Failed: failed})
}

// endWrite completes the in-flight write on k, given the number of bytes the network accepted. It emits FrameSent or
// FrameUnsent for each request in the write and buffers any trailing partial request.
func (cs *Clients) endWrite(c int, k *connection, accepted int) {
	if k.data != nil && !bytes.Equal(k.data, k.outgoing[k.carried:]) {
		Breach("the client changes the bytes of a write in flight")
	}
	whole := cs.emitFramesSent(c, k, k.carried+accepted)
	k.keepOnly(whole, k.carried+accepted)
	k.writing = false
	k.data = nil
}

// keepOnly trims k.outgoing to the range [start, end). After a write, this range holds the partially sent request, if
// any. Earlier bytes belong to requests that were sent in full, and later bytes were not accepted by the network.
func (k *connection) keepOnly(start, end int) {
	k.outgoing = append(k.outgoing[:0], k.outgoing[start:end]...)
	k.carried = len(k.outgoing)
	k.outgoingOffset += uint64(start)
}

// emitFramesWritten emits FrameWritten for each request that ends in the write that client c is starting. It returns
// the trailing partial request, if any.
func (cs *Clients) emitFramesWritten(c int, k *connection) (incomplete []byte) {
	at := k.alreadyReported()
	for at < len(k.outgoing) {
		e := cs.beginRequest(trace.FrameWritten, c, k, at)
		request, size := cs.parseRequest(e, k, k.outgoing[at:])
		if size == 0 {
			break
		}
		if request != nil {
			cs.recordRequest(e, request)
			cs.describeRequest(e, request)
		}
		cs.env.Emit()
		at += size
	}
	return k.outgoing[at:]
}

// emitFramesSent emits an event for each request in a finished write: FrameSent if the network accepted any part of the
// request, and FrameUnsent otherwise. The accepted bytes are k.outgoing[:accepted].
//
// emitFramesSent saves any partially accepted request in k.cutRequest and returns the total length of the fully
// accepted requests.
func (cs *Clients) emitFramesSent(c int, k *connection, accepted int) (whole int) {
	at := k.alreadyReported()
	if at <= accepted {
		whole = at
	}

	var cut []byte
	for at < len(k.outgoing) {
		kind := trace.FrameUnsent
		if at < accepted {
			kind = trace.FrameSent
		}
		e := cs.beginRequest(kind, c, k, at)
		// A real process learns the result of a send immediately (see reserve), so it never has to assume one.
		e.Assumed = k.ending && !cs.p.Traits.Sockets
		request, size := cs.parseRequest(e, k, k.outgoing[at:])
		if size == 0 {
			break
		}
		if request != nil {
			cs.describeRequest(e, request)
		}
		cs.env.Emit()

		end := at + size
		if end <= accepted {
			whole = end
		} else if at < accepted {
			cut = k.outgoing[at:end]
		}
		at = end
	}

	// Keep a partially sent request until the transport has accepted all of it, which may take several more writes.
	if whole > 0 || cut != nil {
		k.cutRequest = append(k.cutRequest[:0], cut...)
	}
	return whole
}

// alreadyReported returns how many bytes to skip at the start of k.outgoing to avoid reporting a request twice. The
// result is nonzero only if a short write cut off a request and the client has now written the remainder.
func (k *connection) alreadyReported() int {
	if bytes.HasPrefix(k.outgoing, k.cutRequest) {
		return len(k.cutRequest)
	}
	return 0
}

// beginRequest starts an event for client c's request at k.outgoing[at].
func (cs *Clients) beginRequest(kind trace.Kind, c int, k *connection, at int) *trace.Event {
	e := cs.Begin(kind, c)
	e.Conn = k.id
	e.Offset = k.outgoingOffset + uint64(at)
	return e
}

// parseRequest parses the first frame in data and stores its size in the event. The event's Offset field must give the
// position of data in the connection's outgoing stream. There are three cases:
//
//   - For a valid frame, it returns the request, which may be used until the next frame is parsed.
//   - For an incomplete frame, it returns nil and 0.
//   - For an invalid frame or a wrong digest, it treats all of data as one invalid frame, stores the bytes in e.Word,
//     and returns nil and len(data).
func (cs *Clients) parseRequest(e *trace.Event, k *connection, data []byte) (request *wire.Message, size int) {
	request = &cs.frame
	size, err := cs.env.Frames.ParseRequest(e.Offset, data, request)
	if size == 0 && err == nil {
		return nil, 0
	}

	// Compare only a prefix, because wire 0.4 uses a shorter digest and k.digest is zero-padded.
	e.WrongDigest = request.Op == wire.OpDigest && !bytes.HasPrefix(k.digest[:], request.Text)
	if size == 0 || e.WrongDigest {
		e.Word = data
		e.Size = len(data)
		return nil, e.Size
	}
	e.Size = size
	return request, size
}

// recordRequest remembers an outgoing request, so that later events about it can be linked to the right owner and call.
// The given event identifies the client and the request's position in the stream.
func (cs *Clients) recordRequest(e *trace.Event, request *wire.Message) {
	if frames.HasRequestID(request) {
		cs.env.Frames.AddRequest(frames.PositionOf(e), *request)
	}
	if request.Op == wire.OpAcquire {
		cs.env.Frames.FillInOwner(request, frames.PositionOf(e))
		cs.recordOwner(e.Client, request)
		cs.hitAcquireProbes(request)
	}
}

// describeRequest copies the request's fields to e, along with the call it belongs to, if known.
func (cs *Clients) describeRequest(e *trace.Event, request *wire.Message) {
	cs.env.Frames.FillInOwner(request, frames.PositionOf(e))
	cs.env.Frames.Describe(e, request)
	if request.Op == wire.OpRelease && !e.LeaderCheck {
		e.Op = cs.callers.ReleaseOp(int(e.Client), e.Key, request.Token)
	}
}
