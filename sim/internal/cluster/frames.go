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
// A client may divide its requests into writes as it likes. So they are parsed from clientConn.outgoing, which holds
// the write in flight, preceded by the start of an incomplete request if earlier writes have left one. Each request
// gets two events: FrameWritten when the write that completes it starts, and FrameSent or FrameUnsent when that write
// ends.
//
// A short write cuts a request if the transport accepts only the start of it. The request then counts as sent, and
// clientConn.cutRequest keeps a copy. If the client goes on to write the rest, the same request is complete in outgoing
// for a second time, and the copy serves to recognize it, so that it gets no further events.

// emitFramesWritten emits FrameWritten for each request that is completed by the write that client c is starting on k.
// It returns the incomplete request in which the write ends, which is empty if the write ends at a frame boundary.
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

// emitFramesSent emits the second event of each request when the write of client c on k has ended, and the transport
// has accepted so many bytes of k.outgoing. The event is FrameSent if those include any byte of the request, and
// FrameUnsent if not. emitFramesSent updates k.cutRequest, and returns the total length of the requests that were
// accepted in full.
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
		e.Assumed = k.ending && !cs.p.Traits.Sockets // A real process has had the result of its send.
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

	// A request that an earlier write has cut is remembered until the transport has accepted all of it, because the
	// client may need several writes for the rest.
	if whole > 0 || cut != nil {
		k.cutRequest = append(k.cutRequest[:0], cut...)
	}
	return whole
}

// alreadyReported returns how many bytes at the start of k.outgoing have had their events with an earlier write. That
// is the length of the cut request if the client has now written the rest of it, and 0 otherwise.
func (k *clientConn) alreadyReported() int {
	if bytes.HasPrefix(k.outgoing, k.cutRequest) {
		return len(k.cutRequest)
	}
	return 0
}

// beginRequest starts an event of client c for the request that begins at k.outgoing[at].
func (cs *clients) beginRequest(kind trace.Kind, c int, k *clientConn, at int) *trace.Event {
	e := cs.begin(kind, c)
	e.Conn = k.id
	e.Offset = k.outgoingOffset + uint64(at)
	return e
}

// parseRequest parses the first frame of data, which a client has written at offset e.Offset of connection k, and
// stores its size in e. There are three cases:
//
//   - The frame is valid. The request is returned, and may be used until the next frame is parsed.
//   - The frame is incomplete. The request is nil and the size is 0.
//   - The frame is invalid, or is the wrong digest. The request is nil, and all of data counts as one invalid frame,
//     whose bytes are put in e.Word.
func (cs *clients) parseRequest(e *trace.Event, k *clientConn, data []byte) (request *wire.Message, size int) {
	request = &cs.frame
	size, err := cs.dialect.parseRequest(e.Offset, data, request)
	if size == 0 && err == nil {
		return nil, 0
	}

	// Only a prefix is compared, because the digest of wire 0.4 is shorter than k.digest, which is padded with zeros.
	e.WrongDigest = request.Op == wire.OpDigest && !bytes.HasPrefix(k.digest[:], request.Text)
	if size == 0 || e.WrongDigest {
		e.Word = data
		e.Size = len(data)
		return nil, e.Size
	}
	e.Size = size
	return request, size
}

// recordRequest remembers a request that a client is writing, so that the later events about it, on the client and on
// the server, can name its owner and its call. The event e says which client writes it, and where.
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

// describeRequest copies the fields of a request to e, and adds the call for which the client has written it, if that
// is known.
func (cs *clients) describeRequest(e *trace.Event, request *wire.Message) {
	cs.fillInOwner(request, positionOf(e))
	cs.describeFrame(e, request)
	if request.Op == wire.OpRelease && !e.LeaderCheck {
		e.Op = cs.workload.releaseOp(int(e.Client), e.Key, request.Token)
	}
}

// hasRequestID reports whether m is a request of wire 0.4 or the reply to one. No frame of wire 0.3 has an ID.
func hasRequestID(m *wire.Message) bool { return m.ID != 0 }

// A framePosition identifies a frame in one direction of a connection.
type framePosition struct {
	dialer
	offset uint64
}

// positionOf returns the position of the frame that the event e describes.
func positionOf(e *trace.Event) framePosition {
	return framePosition{dialer{client: e.Client, incarnation: e.Incarnation, id: e.Conn}, e.Offset}
}

// fillInOwner gives a request of wire 0.4, which has no owner on the wire, the owner that the cluster made up when the
// client wrote it at the given position. It leaves a request of wire 0.3 alone.
func (e *env) fillInOwner(request *wire.Message, at framePosition) {
	if hasRequestID(request) {
		request.Owner = e.ownerAt(at)
	}
}

// describeFrame copies the fields of the frame m to event, whose Client must be set.
func (e *env) describeFrame(event *trace.Event, m *wire.Message) {
	event.Frame = m.Op
	switch m.Op {
	case wire.OpDigest:
		return // A digest is derived from the secret, so it stays out of the trace (rule redact).
	case wire.OpChallenge:
		event.Word = m.Text // The Key of a challenge names no lock, so only the nonce is copied.
		return
	default: // All fields of the other frames are copied below.
	}

	event.ID = m.ID
	event.Token = m.Token
	event.Wait = uint32(m.Wait) * 1000
	event.Lease = uint32(m.Lease) * 1000
	event.Word = m.Text
	event.LeaderCheck = wire03.IsLeaderCheck(m)

	// On wire 0.4, a reply gets the owner of the acquire with the same ID. If there is no such acquire, it has none.
	lacksOwner := hasRequestID(m) && m.Owner == 0
	if m.Op == wire.OpAcquire {
		e.owners.describeAcquire(event, m.Owner)
	} else if answersAcquire(m.Op) && !lacksOwner {
		e.owners.describeOwner(event, m.Owner)
	}

	if len(m.Key) > 0 && !event.LeaderCheck {
		event.Key = e.keyOf(m.Key)
		if event.Key == trace.None { // A key that the workload does not use has no index, so it is spelled out.
			event.Word = m.Key
		}
	}
}

// answersAcquire reports whether op is one of the replies that name the owner of an acquire: a grant, T or B.
func answersAcquire(op wire.Op) bool {
	return op == wire.OpGranted || op == wire.OpTimedOut || op == wire.OpBusy
}

// A replyStream is a part of the bytes from a node that starts at a frame boundary.
type replyStream struct {
	data          []byte
	framePosition // where data begins
}

// nextReply parses the first frame of r into m, removes it from r, and returns its length. It returns 0 and nil if the
// frame is incomplete, and 0 and an error if it is invalid. In both cases r is unchanged and m is the zero Message.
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

// readReplies emits the events for data that client c receives at an offset of connection k: BytesReceived, and then
// ReplyRead for each frame that the data completes. It parses nothing after a frame that is fatal to the connection,
// or once the client has closed the connection, because the client must ignore those bytes.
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
			k.final = !hasRequestID(m) // With an ID, the frame ends only the request that it names.
		default: // The stream goes on.
		}
		cs.hitReplyProbes(m, n)
		cs.emit()
	}

	k.replyOffset = r.offset
	k.partialReply = append(k.partialReply[:0], r.data...)
}

// describeReply consumes the next frame of r and describes it in event. If the frame is invalid or incomplete, the rest
// of r counts as one malformed frame.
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

// traceReplies emits ReplyWritten for each frame in the data that a node writes on connection c. Tracing must be on.
//
// If a fault has just made up or altered this write, the events also get the raw bytes of their frames, so that a
// report can show exactly what was sent. A malformed frame has its bytes in Word already, and all keep-alives are
// alike.
func (s *servers) traceReplies(c int32, data []byte) {
	altered := s.log.alteredStep == s.log.step
	s.log.alteredStep = 0 // A fault alters one write at most.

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

// TraceInFlight emits BytesInFlight for each direction of each connection that has any. Tracing must be on.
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

// traceOrphans emits GrantOrphaned for each orphan that client c has gained in its last step. It does nothing if the
// client does not expose its orphans. Tracing must be on.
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

// An orphan is a grant that a client is about to release because no caller has it.
type orphan struct {
	key   string
	token uint64
}
