package trace

import (
	"fmt"
)

// An OpID identifies a pending operation within a client. IDs are reused after the operation returns. Zero means no
// operation.
type OpID uint64

// A caller works in rounds. Each round consists of up to NumParts operations, or parts: an acquire and its releases.
const (
	PartAcquire = iota
	PartRelease // the first release; concurrent releases are numbered after it
	NumParts    = PartRelease + 1 + JoinsMax
)

// JoinsMax is the maximum number of additional releases a caller starts while its first release is pending.
const JoinsMax = 3

// CloseOp is the ID of a client's Close.
const CloseOp OpID = 1 << 16

// OpOf returns the operation ID for the given caller and part. Each client numbers its callers from 0.
func OpOf(caller, part int) OpID { return OpID(1 + caller*NumParts + part) }

// CallerOf is the inverse of [OpOf]; op must not be 0 or CloseOp. The result is not validated, so it may refer to a
// nonexistent caller if op is a bogus ID from a faulty client.
func CallerOf(op OpID) (caller, part int) {
	return int((op - 1) / NumParts), int((op - 1) % NumParts)
}

// The extra releases have letters, not ordinals, because a later release reuses the part of one that has returned.
var partNames = [NumParts]string{"acquire", "release", "extra release A", "extra release B", "extra release C"}

// PartText returns the name of op's part: "acquire", "release", "extra release A" and so on.
func PartText(op OpID) string {
	_, part := CallerOf(op)
	return partNames[part]
}

// CallerText describes op's caller, such as "caller 2 of client 0". For CloseOp it returns just the client.
func CallerText(client int16, op OpID) string {
	if op == CloseOp {
		return fmt.Sprintf("client %d", client)
	}
	caller, _ := CallerOf(op)
	return fmt.Sprintf("caller %d%s", caller, ofClient(client))
}

// OperationText describes op, such as "acquire by caller 2 of client 0".
func OperationText(client int16, op OpID) string {
	if op == CloseOp {
		return "Close call on " + CallerText(client, op)
	}
	return PartText(op) + " by " + CallerText(client, op)
}
