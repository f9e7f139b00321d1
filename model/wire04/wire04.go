// Package wire04 is the codec of Ticketing's wire protocol 0.4 (see README.md), which our server speaks so that
// current clients can be tested. It uses the messages of package wire, and has the same contract: no I/O, no state,
// [Append] does not validate, and the parsers are strict.
//
// A connection starts with three messages of fixed size: the server's challenge, the client's digest, and the server's
// verdict. Every later frame is an op byte, the length of the body as a big-endian uint16, and the body.
//
// A [wire.Message] is used differently than on wire 0.3:
//
//   - Requests and replies have an ID, and no Owner. A reply has no Key, and only a grant has a Token.
//   - A Wait of 0 is a try-lock.
//   - A challenge, M and L name a node by its Slot.
//   - The Text of an E is one of seven codes.
//
// Key sets are not supported. Their requests are parsed only as far as a server needs to refuse them.
package wire04

import (
	"fmt"

	"ticketing/client/wire"
)

// Sizes and inclusive bounds.
const (
	HeaderSize = 3                 // bytes before the body of a frame
	maxFrame   = HeaderSize + 2081 // bytes in the longest frame, the release of a key set
	maxLease   = 250               // seconds in a lease
	minSecret  = 16                // bytes in a secret that is not empty
)

// NoSlot names no node. It is the only valid slot if there is a single node.
const NoSlot = 255

// maxNodes is the size of the largest cluster.
const maxNodes = 5

// Slot returns the slot of the node with the given index among so many nodes.
func Slot(node, nodes int) uint8 {
	if nodes == 1 {
		return NoSlot
	}
	return uint8(node)
}

// CheckCluster returns an error unless there are 1, 3 or 5 nodes, and the secret is empty or has at least 16 bytes.
func CheckCluster(nodes int, secret string) error {
	switch {
	case nodes != 1 && nodes != 3 && nodes != maxNodes:
		return fmt.Errorf("wire 0.4 needs 1, 3 or 5 nodes, not %d", nodes)
	case secret != "" && len(secret) < minSecret:
		return fmt.Errorf("wire 0.4 needs a secret of at least %d bytes, or none", minSecret)
	}
	return nil
}

// The codes of an E, beside wire.CodeNotActive and wire.CodeNoLeader. All mean that the request was not executed.
const (
	CodeBadKey        = "bad_key"        // the key is invalid
	CodeBadLease      = "bad_lease"      // the lease is out of range
	CodeBadKeySet     = "bad_key_set"    // the key set is invalid; our server refuses all with it
	CodeGroupMismatch = "group_mismatch" // a release names other keys than were granted together
	CodeBadToken      = "bad_token"      // the token of a release is invalid
)

// codes lists the codes in the order of their numbers, which start at 1.
var codes = []string{
	CodeBadKey, CodeBadLease, wire.CodeNotActive, wire.CodeNoLeader, CodeBadKeySet, CodeGroupMismatch, CodeBadToken,
}

// layout describes a frame after the handshake. The body has its fields in the order in which they are declared.
type layout struct {
	letter                       byte
	id, times, token, slot, code bool
	tail                         int // the most bytes that may follow those fields
}

var layouts = [...]layout{
	wire.OpAcquire:       {letter: 'A', id: true, times: true, tail: wire.MaxKey},
	wire.OpRelease:       {letter: 'R', id: true, token: true, tail: wire.MaxKey},
	wire.OpKeySet:        {letter: 'S', id: true, tail: maxFrame - HeaderSize - 8},
	wire.OpGranted:       {letter: 'A', id: true, token: true},
	wire.OpTimedOut:      {letter: 'T', id: true},
	wire.OpBusy:          {letter: 'B', id: true},
	wire.OpReleased:      {letter: 'R', id: true},
	wire.OpNotFound:      {letter: 'N', id: true},
	wire.OpIndeterminate: {letter: 'I', id: true},
	wire.OpMoved:         {letter: 'M', id: true, slot: true},
	wire.OpError:         {letter: 'E', id: true, code: true},
	wire.OpNotice:        {letter: 'L', slot: true},
}

// size returns the length of the body without its tail.
func (l layout) size() (n int) {
	if l.id {
		n += 8
	}
	if l.times {
		n += 2
	}
	if l.token {
		n += 8
	}
	if l.slot || l.code {
		n++
	}
	return n
}
