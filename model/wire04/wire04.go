// Package wire04 encodes and parses Ticketing's wire protocol 0.4 (see README.md). Our server supports this version so
// that the vendor's current clients can be tested. The package uses the message types from package wire and follows the
// same conventions: it is stateless and does no I/O, [Append] does not validate, and the parsers are strict.
//
// A connection starts with three fixed-size messages: the server's challenge, the client's digest, and the server's
// verdict. Each subsequent frame consists of an op byte, the body length as a big-endian uint16, and the body.
//
// The fields of [wire.Message] are used differently than on wire 0.3:
//
//   - Requests and replies have an ID instead of an Owner. Replies have no Key. Only grant replies have a Token.
//   - A Wait of 0 is a try-lock.
//   - Challenges, redirects (M) and leader notices (L) identify a node by its Slot.
//   - The Text of an error (E) is one of seven codes.
//
// Key sets, which acquire or release several keys in one request, are not supported. Such requests are parsed just
// enough for a server to reject them.
package wire04

import (
	"fmt"

	"ticketing/client/wire"
)

// Sizes and inclusive bounds.
const (
	HeaderSize = 3                 // bytes before the body of a frame
	maxFrame   = HeaderSize + 2081 // bytes in the longest frame, a key set release
	MaxLease   = 250               // seconds in a lease
	minSecret  = 16                // bytes in a non-empty secret
)

// NoSlot is the slot value meaning "no node". It is the only valid slot in a single-node service.
const NoSlot = 255

// maxNodes is the maximum cluster size.
const maxNodes = 5

// Slot returns the slot for a node index in a cluster with the given number of nodes.
func Slot(node, nodes int) uint8 {
	if nodes == 1 {
		return NoSlot
	}
	return uint8(node)
}

// CheckCluster checks that the cluster has 1, 3 or 5 nodes and that the secret is empty or at least 16 bytes long.
func CheckCluster(nodes int, secret string) error {
	switch {
	case nodes != 1 && nodes != 3 && nodes != maxNodes:
		return fmt.Errorf("wire 0.4 needs 1, 3 or 5 nodes, not %d", nodes)
	case secret != "" && len(secret) < minSecret:
		return fmt.Errorf("wire 0.4 needs a secret of at least %d bytes, or none", minSecret)
	}
	return nil
}

// Error codes, in addition to wire.CodeNotActive and wire.CodeNoLeader. Every code means the request was not executed.
const (
	CodeBadKey        = "bad_key"        // the key is invalid
	CodeBadLease      = "bad_lease"      // the lease is out of range
	CodeBadKeySet     = "bad_key_set"    // the key set is invalid; our server returns this for every key set
	CodeGroupMismatch = "group_mismatch" // the keys in a release differ from the keys granted together
	CodeBadToken      = "bad_token"      // the release's token is invalid
)

// codes lists the error codes in numeric order, starting with code 1.
var codes = []string{
	CodeBadKey, CodeBadLease, wire.CodeNotActive, wire.CodeNoLeader, CodeBadKeySet, CodeGroupMismatch, CodeBadToken,
}

// layout describes which fields a post-handshake frame contains. They are encoded in the order declared here.
type layout struct {
	letter                       byte
	id, times, token, slot, code bool
	tail                         int // maximum number of bytes after the fixed fields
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
