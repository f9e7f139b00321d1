package cluster

import (
	"bytes"
	"cmp"
	"slices"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/internal/reference"
)

// This file turns bytes into frame events. It uses the parser of the reference model, so that a bug in client/wire
// cannot hide itself.

// letters maps a reference.Op or wire.Op to its letter on the wire.
const letters = "\x00HARATBRNMLE"

// emitFrames emits an event for each frame of the write in flight. When the write starts, accepted is -1 and the events
// are FrameWritten. When it ends, accepted is its byte count and they are FrameSent or FrameUnsent.
func (cs *clients) emitFrames(c int, k *clientConn, accepted int) {
	for at := 0; at < len(k.write); {
		e := cs.begin(trace.FrameWritten, c)
		switch {
		case accepted > at:
			e.Kind = trace.FrameSent
		case accepted >= 0:
			e.Kind = trace.FrameUnsent
		}
		e.Conn = trace.ConnID(k.gen)
		e.Offset = k.sent + uint64(at)
		e.Size = cs.readRequest(e, k.write[at:])
		at += e.Size
		cs.emit()
	}
}

// readRequest parses the first frame of data into e and returns its length. If the frame is invalid, incomplete, or an
// H with the wrong credential, all of data counts as one malformed frame.
func (cs *clients) readRequest(e *trace.Event, data []byte) int {
	r := &cs.frame
	ok := r.ReadRequest(data)
	if !ok || r.Length == 0 || r.Op == reference.OpHello && string(r.Word) != cs.p.Core.Credential {
		return len(data)
	}

	cs.setFrame(e, r)
	switch r.Op {
	case reference.OpAcquire:
		entry := cs.owners.intern(e.Client, r.Owner)
		if e.Kind == trace.FrameWritten {
			cl := &cs.all[e.Client]
			cl.firstOwner = cmp.Or(cl.firstOwner, entry.handle.N)
			entry.op = cs.traceOp(cl.core.AcquireOf(r.Owner))
		}
		cs.owners.describe(e, entry)
	case reference.OpRelease:
		e.Op = cs.workload.releaseOp(int(e.Client), e.Key, r.Token)
	}
	return r.Length
}

// setFrame copies the fields of r to v.
func (e *env) setFrame(v *trace.Event, r *reference.Frame) {
	v.Frame = letters[r.Op]
	v.Token = r.Token
	v.Wait = r.Wait
	v.Lease = r.Lease
	v.Size = r.Length
	if r.Op != reference.OpHello { // the word of H is the credential
		v.Word = r.Word
	}
	if len(r.Owner) > 0 && r.Op != reference.OpAcquire { // readRequest interns the owner of a request
		v.Owner = e.owners.handle(v.Client, r.Owner)
		v.OwnerName = r.Owner
	}
	if len(r.Key) > 0 {
		if v.Key = e.keyOf(r.Key); v.Key == trace.None {
			v.Word = r.Key
		}
	}
}

// readReplies emits ReplyRead for each reply that data completes, up to the first that is fatal to the connection.
func (cs *clients) readReplies(c int, k *clientConn, data []byte) {
	k.partial = append(k.partial, data...)
	at := 0
	r := &cs.frame
	for !k.final {
		ok := r.ReadReply(k.partial[at:])
		if ok && r.Length == 0 {
			break
		}

		e := cs.begin(trace.ReplyRead, c)
		e.Conn = trace.ConnID(k.gen)
		e.Offset = k.read + uint64(at)
		if ok {
			cs.setFrame(e, r)
		} else {
			e.Word = k.partial[at:]
		}
		k.final = !ok || r.Op == reference.OpMoved || r.Op == reference.OpError
		at += r.Length
		cs.emit()
	}

	k.read += uint64(at)
	k.partial = k.partial[:copy(k.partial, k.partial[at:])]
}

// traceReplies emits ReplyWritten for each frame or malformed line that a node writes.
func (s *servers) traceReplies(c int32, data []byte) {
	var r reference.Frame
	for at := 0; at < len(data); {
		e := s.beginOn(trace.ReplyWritten, c)
		e.Offset = s.written[c] + uint64(at)
		e.Size = len(data) - at
		if r.ReadReply(data[at:]) && r.Length > 0 {
			s.setFrame(e, &r)
		} else if end := bytes.IndexByte(data[at:], '\n'); end >= 0 {
			e.Size = end + 1
		}
		at += e.Size
		s.emitDetail()
	}
}

// traceOrphans emits GrantOrphaned for each orphan that the core of client c gained in its last step, if the core
// exposes its state.
func (cs *clients) traceOrphans(c int) {
	core, ok := cs.all[c].core.(interface{ Entries(func(demux.Entry)) })
	if !ok {
		return
	}

	known := cs.orphans[c]
	cs.orphans[c] = nil
	core.Entries(func(o demux.Entry) {
		if o.Kind != demux.EntryOrphan {
			return
		}
		cs.orphans[c] = append(cs.orphans[c], o.Token)
		if !slices.Contains(known, o.Token) {
			e := cs.begin(trace.GrantOrphaned, c)
			e.Key = cs.keyOf([]byte(o.Key))
			e.Token = o.Token
			cs.emitDetail()
		}
	})
}
