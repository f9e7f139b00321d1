package frames

import "ticketing/model/trace"

// An ownerTable maps each owner ID to the client and acquire that used it. It treats owner IDs as opaque.
//
// The table is left out of the state encoding because it is redundant: clients use distinct owners, and each client's
// state already identifies its pending acquires.
type ownerTable map[uint64]ownerEntry

type ownerEntry struct {
	client int16
	op     trace.OpID // the most recent acquire to use this owner
}

// RecordOwner records that a client wrote an acquire with the given owner for the call op, which is 0 if unknown.
func (d *Decoder) RecordOwner(owner uint64, client int16, op trace.OpID) {
	d.owners[owner] = ownerEntry{client: client, op: op}
}

// IsOwnerOf reports whether the given client's call op was the most recent acquire to use owner.
func (d *Decoder) IsOwnerOf(owner uint64, client int16, op trace.OpID) bool {
	return d.owners[owner] == ownerEntry{client: client, op: op}
}

// lookUp returns the entry for an owner ID, attributing unknown IDs to the given client. A forged reply can guess an ID
// that the client is about to use, and the trace must show the same client for the reply and the later request.
func (t ownerTable) lookUp(owner uint64, client int16) ownerEntry {
	if entry, written := t[owner]; written {
		return entry
	}
	return ownerEntry{client: client}
}

// describeOwner sets e.Owner to the given owner ID and the client that used it.
func (d *Decoder) describeOwner(e *trace.Event, owner uint64) {
	e.Owner = trace.Owner{Client: d.owners.lookUp(owner, e.Client).client, N: owner}
}

// DescribeAcquire sets e.Owner to the given owner ID and the client that used it. It also sets e.Op to the most
// recent acquire that used the owner, or 0 if there is none.
func (d *Decoder) DescribeAcquire(e *trace.Event, owner uint64) {
	entry := d.owners.lookUp(owner, e.Client)
	e.Owner = trace.Owner{Client: entry.client, N: owner}
	e.Op = entry.op
}
