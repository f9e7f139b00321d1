package cluster

import (
	"ticketing/model/trace"
)

// An ownerTable interns the owners that clients have written, so that the server can store handles and still echo the
// original bytes. It never interprets the bytes.
//
// The table is not part of the state encoding: a handle determines its bytes, and the operation of a pending acquire is
// in the state of the core.
type ownerTable struct {
	entries []ownerEntry
	names   []byte // the bytes of all owners, concatenated
}

type ownerEntry struct {
	handle     trace.Owner
	op         trace.OpID // the acquire for which the owner was last written, according to the core
	start, end int        // position in ownerTable.names
}

// find returns the entry whose handle has the hash n, or nil. Recent owners are the likeliest, so it scans backwards.
func (t *ownerTable) find(n uint64) *ownerEntry {
	for i := len(t.entries) - 1; i >= 0; i-- {
		if t.entries[i].handle.N == n {
			return &t.entries[i]
		}
	}
	return nil
}

// intern returns the entry of an owner that client wrote, adding it if necessary.
func (t *ownerTable) intern(client int16, name []byte) *ownerEntry {
	handle := trace.OwnerOf(client, name)
	if entry := t.find(handle.N); entry != nil {
		return entry
	}

	start := len(t.names)
	t.names = append(t.names, name...)
	t.entries = append(t.entries, ownerEntry{handle: handle, start: start, end: len(t.names)})
	return &t.entries[len(t.entries)-1]
}

// handle returns the handle of an owner in a reply to client. If nobody has written the owner, that is the handle it
// will get if client writes it: a forged reply can anticipate a request.
func (t *ownerTable) handle(client int16, name []byte) trace.Owner {
	handle := trace.OwnerOf(client, name)
	if entry := t.find(handle.N); entry != nil {
		return entry.handle
	}
	return handle
}

// name returns the bytes of the interned owner whose handle has the hash n.
func (t *ownerTable) name(n uint64) []byte {
	entry := t.find(n)
	return t.names[entry.start:entry.end]
}

// describe sets the owner and the operation of e.
func (t *ownerTable) describe(e *trace.Event, entry *ownerEntry) {
	e.Owner = entry.handle
	e.OwnerName = t.names[entry.start:entry.end]
	e.Op = entry.op
}

func (t *ownerTable) copyFrom(src *ownerTable) {
	t.entries = append(t.entries[:0], src.entries...)
	t.names = append(t.names[:0], src.names...)
}
