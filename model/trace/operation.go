package trace

import (
	"fmt"
)

// An OpID identifies an operation of one client. Zero means none.
type OpID uint64

// An operation of a caller is numbered by the caller, from 0, and its part. The number is used again after the outcome.
const (
	PartAcquire = iota
	PartRelease // the first release; the others follow
	NumParts    = PartRelease + 1 + JoinsMax
)

// JoinsMax is how many releases may join a caller's first.
const JoinsMax = 3

// CloseOp is the operation of a client's Close.
const CloseOp OpID = 1 << 16

func OpOf(caller, part int) OpID { return OpID(1 + caller*NumParts + part) }

// CallerOf is the caller whose operation this is, and its part. The operation must not be 0 or CloseOp. A core can make
// up an operation; then there is no such caller.
func CallerOf(op OpID) (caller, part int) {
	return int((op - 1) / NumParts), int((op - 1) % NumParts)
}

var partNames = [NumParts]string{"acquire", "release", "second release", "third release", "fourth release"}

// PartText names the part of an operation of a caller: acquire, release, second release, …
func PartText(op OpID) string {
	_, part := CallerOf(op)
	return partNames[part]
}

// CallerText names the caller of an operation of a client.
func CallerText(client int16, op OpID) string {
	if op == CloseOp {
		return fmt.Sprintf("client %d", client)
	}
	caller, _ := CallerOf(op)
	return fmt.Sprintf("caller %d of client %d", caller, client)
}

// OperationText names an operation of a client.
func OperationText(client int16, op OpID) string {
	if op == CloseOp {
		return "Close of " + CallerText(client, op)
	}
	return PartText(op) + " of " + CallerText(client, op)
}
