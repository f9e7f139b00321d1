package cluster

import (
	"bytes"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/network"
	"ticketing/sim/adapter"
)

// The network carries bytes, but the checkers reason about frames. The functions in this file parse both byte streams
// of a connection and emit an event for each frame.
//
// A request can span several writes, so outgoing bytes are buffered in clientConn.outgoing for parsing. Each request
// produces two events, both tied to the write that contains its last byte. FrameWritten is emitted when that write
// starts, and FrameSent or FrameUnsent when it ends.
//
// If the network accepts only part of a request, the request still counts as sent. When the client writes the
// remainder, the parser sees the same request again. We remember the request in clientConn.cutRequest to avoid
// reporting it twice.

// emitFramesWritten emits FrameWritten for each request that ends in the write that client c is starting. It returns
// the trailing partial request, if any.
func (cs *clients) emitFramesWritten(c int, k *clientConn) (incomplete []byte) {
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
		cs.emit()
		at += size
	}
	return k.outgoing[at:]
}

// emitFramesSent emits an event for each request in a finished write: FrameSent if the network accepted any part of the
// request, and FrameUnsent otherwise. The accepted bytes are k.outgoing[:accepted].
//
// emitFramesSent saves any partially accepted request in k.cutRequest and returns the total length of the fully
// accepted requests.
func (cs *clients) emitFramesSent(c int, k *clientConn, accepted int) (whole int) {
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
		cs.emit()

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
func (k *clientConn) alreadyReported() int {
	if bytes.HasPrefix(k.outgoing, k.cutRequest) {
		return len(k.cutRequest)
	}
	return 0
}

// beginRequest starts an event for client c's request at k.outgoing[at].
func (cs *clients) beginRequest(kind trace.Kind, c int, k *clientConn, at int) *trace.Event {
	e := cs.begin(kind, c)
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
func (cs *clients) parseRequest(e *trace.Event, k *clientConn, data []byte) (request *wire.Message, size int) {
	request = &cs.frame
	size, err := cs.dialect.parseRequest(e.Offset, data, request)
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
func (cs *clients) recordRequest(e *trace.Event, request *wire.Message) {
	if hasRequestID(request) {
		cs.addRequest(positionOf(e), *request)
	}
	if request.Op == wire.OpAcquire {
		cs.fillInOwner(request, positionOf(e))
		cs.recordOwner(e.Client, request)
		cs.hitAcquireProbes(request)
	}
}

// describeRequest copies the request's fields to e, along with the call it belongs to, if known.
func (cs *clients) describeRequest(e *trace.Event, request *wire.Message) {
	cs.fillInOwner(request, positionOf(e))
	cs.describeFrame(e, request)
	if request.Op == wire.OpRelease && !e.LeaderCheck {
		e.Op = cs.workload.releaseOp(int(e.Client), e.Key, request.Token)
	}
}

// hasRequestID reports whether m carries a request ID. Only wire 0.4 requests and their replies do.
func hasRequestID(m *wire.Message) bool { return m.ID != 0 }

// A framePosition identifies a frame in one direction of a connection.
type framePosition struct {
	dialer
	offset uint64
}

// positionOf returns the position of the frame described by e.
func positionOf(e *trace.Event) framePosition {
	return framePosition{dialer{client: e.Client, incarnation: e.Incarnation, id: e.Conn}, e.Offset}
}

// fillInOwner sets request.Owner for wire 0.4, whose frames have no owner field. It looks up the synthetic owner that
// addRequest assigned to the frame at the given position. Wire 0.3 requests are left unchanged.
func (e *env) fillInOwner(request *wire.Message, at framePosition) {
	if hasRequestID(request) {
		request.Owner = e.ownerAt(at)
	}
}

// describeFrame copies m's fields to event. event.Client must already be set.
func (e *env) describeFrame(event *trace.Event, m *wire.Message) {
	event.Frame = m.Op
	switch m.Op {
	case wire.OpDigest:
		return // The digest is derived from the secret, so keep it out of the trace (rule redact).
	case wire.OpChallenge:
		event.Word = m.Text // Copy only the nonce; a challenge's Key is not a lock name.
		return
	default: // Other frames are copied in full below.
	}

	event.ID = m.ID
	event.Token = m.Token
	event.Wait = uint32(m.Wait) * 1000
	event.Lease = uint32(m.Lease) * 1000
	event.Word = m.Text
	event.LeaderCheck = wire03.IsLeaderCheck(m)

	// A wire 0.4 reply inherits its owner from the acquire with the same ID, so an unmatched reply has no owner.
	lacksOwner := hasRequestID(m) && m.Owner == 0
	if m.Op == wire.OpAcquire {
		e.owners.describeAcquire(event, m.Owner)
	} else if answersAcquire(m.Op) && !lacksOwner {
		e.owners.describeOwner(event, m.Owner)
	}

	if len(m.Key) > 0 && !event.LeaderCheck {
		event.Key = e.keyOf(m.Key)
		if event.Key == trace.None { // Keys outside the workload have no index, so record the key itself.
			event.Word = m.Key
		}
	}
}

// answersAcquire reports whether op is a reply to an acquire that carries its owner: granted, timed out or busy.
func answersAcquire(op wire.Op) bool {
	return op == wire.OpGranted || op == wire.OpTimedOut || op == wire.OpBusy
}

// A replyStream is a portion of a node's output, starting at a frame boundary.
type replyStream struct {
	data          []byte
	framePosition // where data begins
}

// nextReply consumes the next frame of the stream, parses it into m, and returns its length. It returns (0, nil) for an
// incomplete frame and an error for an invalid one. In both of those cases, nothing is consumed and m is zeroed.
func (e *env) nextReply(r *replyStream, m *wire.Message) (n int, err error) {
	n, err = e.dialect.parseReply(e, r.framePosition, r.data, m)
	r.data = r.data[n:]
	r.offset += uint64(n)
	return n, err
}

// endsInsideFrame reports whether r consists of valid frames followed by an incomplete one.
func (e *env) endsInsideFrame(r replyStream) bool {
	for len(r.data) > 0 {
		if n, err := e.nextReply(&r, &e.parsed); n == 0 {
			return err == nil
		}
	}
	return false
}

// readReplies records that client c has received data. It emits BytesReceived, followed by ReplyRead for each frame
// that is now complete. We stop parsing once the client closes the connection or reads a fatal frame, because the
// client must ignore any further bytes.
func (cs *clients) readReplies(c int, k *clientConn, offset uint64, data []byte) {
	r := replyStream{data: cs.replies[:0], framePosition: framePosition{cs.dialers[k.conn], k.replyOffset}}
	if !k.closed && !k.final {
		r.data = append(append(r.data, k.partialReply...), data...)
	}
	cs.replies = r.data

	e := cs.begin(trace.BytesReceived, c)
	e.Conn = k.id
	e.Offset = offset
	e.Data = data
	e.Partial = cs.log.trace != nil && cs.endsInsideFrame(r)
	cs.emit()

	m := &cs.frame
	for !k.final && len(r.data) > 0 {
		n, err := cs.nextReply(&r, m)
		if n == 0 && err == nil {
			cs.hitSplitProbes(r)
			break
		}

		e := cs.begin(trace.ReplyRead, c)
		e.Conn = k.id
		e.Offset = r.offset - uint64(n)
		e.Size = n
		e.Buffered = cs.p.Traits.Slack > 0
		cs.describeFrame(e, m)
		switch m.Op {
		case wire.OpChallenge:
			k.digest = cs.dialect.digest(cs.secretOf(c), m)
		case wire.OpNone: // The frame is invalid.
			e.Word = r.data
			k.final = true
		case wire.OpMoved, wire.OpError, wire.OpRefused:
			k.final = !hasRequestID(m) // A frame with an ID fails only that request, not the connection.
		default: // Keep parsing.
		}
		cs.hitReplyProbes(m, n)
		cs.emit()
	}

	k.replyOffset = r.offset
	k.partialReply = append(k.partialReply[:0], r.data...)
}

// describeReply consumes the next frame of the stream and copies its fields to the event. If the frame is invalid or
// incomplete, all remaining bytes are treated as a single malformed frame.
func (e *env) describeReply(event *trace.Event, r *replyStream) {
	event.Offset = r.offset
	event.Size, _ = e.nextReply(r, &e.parsed)
	e.describeFrame(event, &e.parsed)
	if event.Size == 0 {
		event.Size = len(r.data)
		event.Word = r.data
		r.data = nil
	}
}

// traceReplies emits ReplyWritten for each frame a node writes on connection c. Tracing must be enabled.
//
// If a fault forged or altered this write, we store the raw bytes in each event's Data field, so that a report can show
// exactly what was sent. The exceptions are keep-alives, which never vary, and malformed frames, whose bytes are
// already in Word.
func (s *servers) traceReplies(c int32, data []byte) {
	altered := s.log.alteredStep == s.log.step
	s.log.alteredStep = 0 // The fault altered only this write, so do not mark later writes in the same step.

	r := replyStream{data: data, framePosition: s.position(c)}
	for len(r.data) > 0 {
		e := s.beginOn(trace.ReplyWritten, c)
		rest := r.data
		s.describeReply(e, &r)
		if altered && e.Frame != wire.OpNone && e.Frame != wire.OpKeepAlive {
			e.Data = rest[:e.Size]
		}
		s.emitDetail()
	}
}

// TraceInFlight emits a BytesInFlight event for each connection and direction with undelivered bytes. Tracing must be
// enabled.
func (c *Cluster) TraceInFlight() {
	for i, d := range c.clients.dialers {
		for _, side := range [...]network.Side{network.Dialer, network.Acceptor} {
			if n := c.net.InFlight(network.Conn(i), side); n > 0 {
				e := c.env.begin(trace.BytesInFlight)
				d.describe(e)
				e.Size = n
				e.ToNode = side == network.Dialer
				c.env.emitDetail()
			}
		}
	}
}

// traceOrphans emits GrantOrphaned for each grant that became an orphan in client c's last step. It does nothing if the
// client does not expose its orphans. Tracing must be enabled.
func (cs *clients) traceOrphans(c int) {
	inspector, ok := cs.all[c].process.Client.(adapter.Inspector)
	if !ok {
		return
	}

	var current []orphan
	cs.enter()
	inspector.Orphans(func(key string, token uint64) { current = append(current, orphan{key, token}) })
	cs.leave()

	for _, o := range current {
		if !slices.Contains(cs.orphans[c], o) {
			e := cs.begin(trace.GrantOrphaned, c)
			e.Key = cs.keyOf([]byte(o.key))
			e.Token = o.token
			cs.emitDetail()
		}
	}
	cs.orphans[c] = current
}

// An orphan is a grant that no caller will receive, so the client releases it on its own.
type orphan struct {
	key   string
	token uint64
}
