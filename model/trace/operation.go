package trace

import (
	"fmt"
)

// An OpID identifies a pending operation of one client. It is reused once the operation has returned. Zero means none.
type OpID uint64

// A caller works in rounds that consist of up to NumParts operations, called parts: an acquire and its releases.
const (
	PartAcquire = iota
	PartRelease // the first release; concurrent releases have the following numbers
	NumParts    = PartRelease + 1 + JoinsMax
)

// JoinsMax is the maximum number of releases that a caller starts while its first release is pending.
const JoinsMax = 3

// CloseOp is the ID of a client's Close.
const CloseOp OpID = 1 << 16

// OpOf returns the ID of a part of a caller's round. Callers are numbered from 0 within their client.
func OpOf(caller, part int) OpID { return OpID(1 + caller*NumParts + part) }

// CallerOf is the inverse of [OpOf]; op must not be 0 or CloseOp. If a faulty client invented op, the caller may not
// exist.
func CallerOf(op OpID) (caller, part int) {
	return int((op - 1) / NumParts), int((op - 1) % NumParts)
}

var partNames = [NumParts]string{"acquire", "release", "second release", "third release", "fourth release"}

// PartText names the part of op: "acquire", "release", "second release" and so on.
func PartText(op OpID) string {
	_, part := CallerOf(op)
	return partNames[part]
}

// CallerText names the caller of op, such as "caller 2 of client 0". For CloseOp it names the client.
func CallerText(client int16, op OpID) string {
	if op == CloseOp {
		return fmt.Sprintf("client %d", client)
	}
	caller, _ := CallerOf(op)
	return fmt.Sprintf("caller %d%s", caller, ofClient(client))
}

// OperationText names op, such as "acquire of caller 2 of client 0".
func OperationText(client int16, op OpID) string {
	if op == CloseOp {
		return "Close of " + CallerText(client, op)
	}
	return PartText(op) + " of " + CallerText(client, op)
}
