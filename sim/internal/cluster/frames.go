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

// This file turns bytes into frame events.

// emitFrames emits an event for each frame that the write in flight completes. When the write starts, accepted is -1
// and the events are FrameWritten. When it ends, accepted counts bytes of k.write, and they are FrameSent or
// FrameUnsent. It returns the length of the frames that were accepted in full, and the incomplete frame in which
// the write ends, if any.
func (cs *clients) emitFrames(c int, k *clientConn, accepted int) (whole int, incomplete []byte) {
	at := 0
	if len(k.cut) > 0 && bytes.HasPrefix(k.write, k.cut) { // this frame has had its events
		at = len(k.cut)
	}
	if at <= accepted {
		whole = at
	}

	var cut []byte
	for at < len(k.write) {
		e := cs.begin(trace.FrameWritten, c)
		switch {
		case accepted > at:
			e.Kind = trace.FrameSent
		case accepted >= 0:
			e.Kind = trace.FrameUnsent
		}
		e.Conn = k.id
		e.Offset = k.sent + uint64(at)
		e.Size = cs.readRequest(e, k, k.write[at:])
		if e.Size == 0 {
			break
		}

		end := at + e.Size
		if end <= accepted {
			whole = end
		} else if at < accepted {
			cut = k.write[at:end]
		}
		at = end
		cs.emit()
	}

	if whole > 0 || cut != nil {
		k.cut = append(k.cut[:0], cut...)
	}
	return whole, k.write[at:]
}

// readRequest parses the first frame of data, which is at e.Offset of connection k, into e and returns its length, or
// 0 if it is incomplete. If it is invalid or the wrong digest, all of data counts as one invalid frame.
func (cs *clients) readRequest(e *trace.Event, k *clientConn, data []byte) int {
	m := &cs.frame
	n, err := cs.dialect.parseRequest(e.Offset, data, m)
	if n == 0 && err == nil {
		return 0
	}
	e.WrongDigest = n > 0 && m.Op == wire.OpDigest && !bytes.HasPrefix(k.digest[:], m.Text)
	if n == 0 || e.WrongDigest {
		e.Word = data
		return len(data)
	}

	if m.ID != 0 {
		if e.Kind == trace.FrameWritten {
			cs.addRequest(positionOf(e), *m)
		}
		m.Owner = cs.ownerAt(positionOf(e))
	}
	if m.Op == wire.OpAcquire && e.Kind == trace.FrameWritten {
		cs.wroteOwner(e.Client, m)
		cs.probeAcquire(m)
	}
	cs.setFrame(e, m)
	if m.Op == wire.OpRelease && !e.LeaderCheck {
		e.Op = cs.workload.releaseOp(int(e.Client), e.Key, m.Token)
	}
	return n
}

// setFrame copies the fields of m to v, whose Client must be set. It omits digests.
func (e *env) setFrame(v *trace.Event, m *wire.Message) {
	v.Frame = m.Op
	if m.Op == wire.OpDigest {
		return
	}
	if m.Op == wire.OpChallenge { // its Key is no lock
		v.Word = m.Text
		return
	}

	v.ID = m.ID
	v.Token = m.Token
	v.Wait = uint32(m.Wait) * 1000
	v.Lease = uint32(m.Lease) * 1000
	v.Word = m.Text
	v.LeaderCheck = wire03.IsLeaderCheck(m)
	if m.Op == wire.OpAcquire {
		v.Op = e.owners.describe(v, m.Owner)
	} else if answersAcquire(m.Op) && (m.ID == 0 || m.Owner != 0) {
		e.owners.describe(v, m.Owner)
	}
	if len(m.Key) > 0 && !v.LeaderCheck {
		if v.Key = e.keyOf(m.Key); v.Key == trace.None {
			v.Word = m.Key
		}
	}
}

func answersAcquire(op wire.Op) bool {
	return op == wire.OpGranted || op == wire.OpTimedOut || op == wire.OpBusy
}

// A replyStream is a part of the bytes from a node that starts at a frame boundary.
type replyStream struct {
	data          []byte
	framePosition // of data
}

// nextReply parses and consumes one frame of r. Its results are those of a wire.Parser.
func (e *env) nextReply(r *replyStream, m *wire.Message) (n int, err error) {
	n, err = e.dialect.parseReply(e, r.framePosition, r.data, m)
	r.data = r.data[n:]
	r.offset += uint64(n)
	return n, err
}

// endsInsideFrame reports whether r consists of valid frames and an incomplete one.
func (e *env) endsInsideFrame(r replyStream) bool {
	for len(r.data) > 0 {
		if n, err := e.nextReply(&r, &e.parsed); n == 0 {
			return err == nil
		}
	}
	return false
}

// readReplies emits BytesReceived, and then ReplyRead for each frame that data completes, up to the first that is fatal
// to the connection.
func (cs *clients) readReplies(c int, k *clientConn, offset uint64, data []byte) {
	r := replyStream{data: cs.replies[:0], framePosition: framePosition{cs.dialers[k.conn], k.read}}
	if !k.closed && !k.final {
		r.data = append(append(r.data, k.partial...), data...)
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
			cs.probeSplit(r)
			break
		}

		e := cs.begin(trace.ReplyRead, c)
		e.Conn = k.id
		e.Offset = r.offset - uint64(n)
		e.Size = n
		cs.setFrame(e, m)
		switch m.Op {
		case wire.OpChallenge:
			k.digest = cs.dialect.digest(cs.secretOf(c), m)
		case wire.OpNone:
			e.Word = r.data
			k.final = true
		case wire.OpMoved, wire.OpError, wire.OpRefused:
			k.final = m.ID == 0 // with an ID, it ends only one request
		}
		cs.probeReply(m, n)
		cs.emit()
	}

	k.read = r.offset
	k.partial = append(k.partial[:0], r.data...)
}

// describeReply consumes the next frame of r and describes it in v. If the frame is invalid or incomplete, the rest of
// r counts as one malformed frame.
func (e *env) describeReply(v *trace.Event, r *replyStream) {
	v.Offset = r.offset
	v.Size, _ = e.nextReply(r, &e.parsed)
	e.setFrame(v, &e.parsed)
	if v.Size == 0 {
		v.Size = len(r.data)
		v.Word = r.data
		r.data = nil
	}
}

// traceReplies emits ReplyWritten for each frame that a node writes.
func (s *servers) traceReplies(c int32, data []byte) {
	altered := s.log.altered == s.log.step
	s.log.altered = 0 // A fault alters one write at most.
	for r := (replyStream{data: data, framePosition: s.position(c)}); len(r.data) > 0; {
		v := s.beginOn(trace.ReplyWritten, c)
		frame := r.data
		s.describeReply(v, &r)
		if altered && v.Frame != wire.OpNone && v.Frame != wire.OpKeepAlive {
			v.Data = frame[:v.Size]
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

// traceOrphans emits GrantOrphaned for each orphan that client c gained in its last step, if it exposes its state.
func (cs *clients) traceOrphans(c int) {
	inspector, ok := cs.all[c].process.Client.(adapter.Inspector)
	if !ok {
		return
	}

	var now []orphan
	cs.enter()
	inspector.Orphans(func(key string, token uint64) { now = append(now, orphan{key, token}) })
	cs.leave()

	for _, o := range now {
		if !slices.Contains(cs.orphans[c], o) {
			e := cs.begin(trace.GrantOrphaned, c)
			e.Key = cs.keyOf([]byte(o.key))
			e.Token = o.token
			cs.emitDetail()
		}
	}
	cs.orphans[c] = now
}

// An orphan is a grant that a client is about to release because no caller has it.
type orphan struct {
	key   string
	token uint64
}

// wholeSeconds rounds milliseconds up to whole seconds, and at least one (rule seconds). It returns milliseconds.
func wholeSeconds(millis uint32) uint32 { return max(1, (millis+999)/1000) * 1000 }

// wireWait is wholeSeconds for a wait. On wire 0.4, a wait of 0 is a try-lock.
func wireWait(w trace.Wire, millis uint32) uint32 {
	if w == trace.Wire04 && millis == 0 {
		return 0
	}
	return wholeSeconds(millis)
}
