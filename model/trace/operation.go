package trace

import (
	"fmt"

	"ticketing/client/demux"
)

// An operation of a caller is numbered by the caller, from 0, and its part. The number is used again after the outcome.
const (
	PartAcquire = iota
	PartRelease // the first release; the others follow
	NumParts    = PartRelease + 1 + JoinsMax
)

// JoinsMax is how many releases may join a caller's first.
const JoinsMax = 3

// CloseOp is the operation of a client's Close.
const CloseOp demux.OpID = 1 << 16

func OpOf(caller, part int) demux.OpID { return demux.OpID(1 + caller*NumParts + part) }

// CallerOf is the caller whose operation this is, and its part. The operation must not be 0 or CloseOp. A core can make
// up an operation; then there is no such caller.
func CallerOf(op demux.OpID) (caller, part int) {
	return int((op - 1) / NumParts), int((op - 1) % NumParts)
}

var partNames = [NumParts]string{"acquire", "release", "second release", "third release", "fourth release"}

// PartText names the part of an operation of a caller: acquire, release, second release, …
func PartText(op demux.OpID) string {
	_, part := CallerOf(op)
	return partNames[part]
}

// CallerText names the caller of an operation of a client.
func CallerText(client int16, op demux.OpID) string {
	if op == CloseOp {
		return fmt.Sprintf("client %d", client)
	}
	caller, _ := CallerOf(op)
	return fmt.Sprintf("caller %d of client %d", caller, client)
}

// OperationText names an operation of a client.
func OperationText(client int16, op demux.OpID) string {
	if op == CloseOp {
		return "Close of " + CallerText(client, op)
	}
	return PartText(op) + " of " + CallerText(client, op)
}

// OpForm says which numbers a core gets for the operations of callers. It must tell any numbers apart but 0.
type OpForm uint8

const (
	OpsSmall OpForm = iota
	OpsHigh         // they differ in their high bits only
	OpsClash        // the hash of the client's tables puts all of them into the last place
)

// hashFactor is that of the client's tables. clashFactor times it is -1.
const hashFactor, clashFactor = 0x9e3779b97f4a7c15, 0x0e217c1e66c88cc3

// ToCore is the number that a core gets.
func (f OpForm) ToCore(op demux.OpID) demux.OpID {
	switch f {
	case OpsHigh:
		return op << 47
	case OpsClash:
		return op * clashFactor
	}
	return op
}

// ToCaller is the inverse of ToCore.
func (f OpForm) ToCaller(op demux.OpID) demux.OpID {
	switch f {
	case OpsHigh:
		return op >> 47
	case OpsClash:
		return -(op * hashFactor)
	}
	return op
}
