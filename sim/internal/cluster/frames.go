package cluster

import (
	"bytes"
	"cmp"
	"slices"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/internal/reference"
)

// The clients of a world read the frames on their connections only if a listener needs frame events. They read with the
// reader of the specification, so that a mistake in client/wire shows.

// letters are the first letters of the frames, by reference.Op.
const letters = "\x00HARATBRNMLE"

// emitFrames emits an event for each frame of the last write: that it was written, or, once so many bytes were
// accepted, whether one of them was its own. accepted is -1 before.
func (d *clients) emitFrames(c int, k *driverConn, accepted int) {
	for at := 0; at < len(k.write); {
		e := d.begin(trace.FrameWritten, c)
		switch {
		case accepted > at:
			e.Kind = trace.FrameSent
		case accepted >= 0:
			e.Kind = trace.FrameUnsent
		}
		e.Conn, e.Offset = trace.ConnID(k.gen), k.sent+uint64(at)
		e.Size = d.readRequest(e, k.write[at:])
		at += e.Size
		d.emit()
	}
}

// readRequest reads the frame at the start of data into an event, and returns its length. If there is no frame, or an H
// with another credential, all of data counts as one malformed frame.
func (d *clients) readRequest(e *trace.Event, data []byte) int {
	r := &d.frame
	ok := r.ReadRequest(data)
	if !ok || r.Length == 0 || r.Op == reference.OpHello && string(r.Word) != d.p.Core.Credential {
		return len(data)
	}
	d.setFrame(e, r)
	switch r.Op {
	case reference.OpAcquire:
		entry := d.owners.intern(e.Client, r.Owner)
		if e.Kind == trace.FrameWritten {
			cl := &d.all[e.Client]
			cl.firstOwner = cmp.Or(cl.firstOwner, entry.handle.N)
			entry.op = d.traceOp(cl.core.AcquireOf(r.Owner))
		}
		d.owners.describe(e, entry)
	case reference.OpRelease:
		e.Op = d.callers.releaseOp(int(e.Client), e.Key, r.Token)
	}
	return r.Length
}

// setFrame sets the fields of an event that has a frame. It keeps a name that the world does not know as it is.
func (e *env) setFrame(v *trace.Event, r *reference.Frame) {
	v.Frame, v.Token, v.Wait, v.Lease, v.Size = letters[r.Op], r.Token, r.Wait, r.Lease, r.Length
	if r.Op != reference.OpHello { // whose word is the credential
		v.Word = r.Word
	}
	if len(r.Owner) > 0 && r.Op != reference.OpAcquire {
		v.Owner = e.owners.handle(v.Client, r.Owner)
		v.OwnerName = r.Owner
	}
	if len(r.Key) > 0 {
		if v.Key = e.keyOf(r.Key); v.Key == trace.None {
			v.Word = r.Key
		}
	}
}

// readReplies emits each reply that is complete now. What follows a frame that ends the connection is no reply.
func (d *clients) readReplies(c int, k *driverConn, data []byte) {
	k.partial = append(k.partial, data...)
	at := 0
	r := &d.frame
	for !k.final {
		ok := r.ReadReply(k.partial[at:])
		if ok && r.Length == 0 {
			break
		}
		e := d.begin(trace.ReplyRead, c)
		e.Conn, e.Offset = trace.ConnID(k.gen), k.read+uint64(at)
		if ok {
			d.setFrame(e, r)
		} else {
			e.Word = k.partial[at:]
		}
		k.final = !ok || r.Op == reference.OpMoved || r.Op == reference.OpError
		at += r.Length
		d.emit()
	}
	k.read += uint64(at)
	k.partial = k.partial[:copy(k.partial, k.partial[at:])]
}

// traceReplies shows the trace each frame that a node writes. What is no frame counts as one.
func (s *servers) traceReplies(c int32, data []byte) {
	var r reference.Frame
	for at := 0; at < len(data); {
		e := s.beginOn(trace.ReplyWritten, c)
		e.Offset, e.Size = s.written[c]+uint64(at), len(data)-at
		if r.ReadReply(data[at:]) && r.Length > 0 {
			s.setFrame(e, &r)
		} else if end := bytes.IndexByte(data[at:], '\n'); end >= 0 {
			e.Size = end + 1
		}
		at += e.Size
		s.emitDetail()
	}
}

// traceOrphans shows the trace which grants the client decided to release by itself in the last step of its core. A
// core can keep that to itself.
func (d *clients) traceOrphans(c int) {
	core, ok := d.all[c].core.(interface{ Entries(func(demux.Entry)) })
	if !ok {
		return
	}
	known := d.orphans[c]
	d.orphans[c] = nil
	core.Entries(func(o demux.Entry) {
		if o.Kind != demux.EntryOrphan {
			return
		}
		d.orphans[c] = append(d.orphans[c], o.Token)
		if !slices.Contains(known, o.Token) {
			e := d.begin(trace.GrantOrphaned, c)
			e.Key, e.Token = d.keyOf([]byte(o.Key)), o.Token
			d.emitDetail()
		}
	})
}
