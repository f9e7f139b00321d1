// Package wire is the codec of Ticketing's wire protocol 0.3 (client/PROTOCOL.md). It converts between bytes and typed
// messages, and is the only code of the client that knows the bytes. It does no I/O and keeps no state. The simulator
// checks it with a codec of its own, model/wire03.
//
// A connection starts with a handshake: the server sends a challenge, and the client answers with a digest. Every
// later frame is an op byte, a fixed header of big-endian integers, a tail, and a line feed. The header may itself
// contain line feeds, so only a parser can tell where a frame ends.
//
//  1. [Append] does not validate a message; the Check functions validate its fields. A valid message parses back to
//     itself.
//  2. Pass a [Parser] all the bytes received so far. An incomplete frame is not an error.
//  3. Parsing is strict: a frame that no valid message encodes to is an [Error].
//
// Parsing never allocates, and appending allocates only to grow the buffer.
//
// A [Message] can also hold a frame of wire 0.4, which only the server speaks. Its codec is package wire04.
package wire

import "math"

//go:generate go tool -modfile=../../.ci/go.mod stringer -type=Op,Error -linecomment -output=enum_string.go

// Inclusive upper bounds on frames and their fields.
const (
	MaxFrame   = 193            // bytes in a frame, including the final line feed
	MaxKey     = 128            // bytes in a key
	MaxAddr    = MaxFrame - 2   // bytes in an address or an error reason
	MaxSeconds = math.MaxUint16 // seconds in a wait or a lease
)

// Op is the type of a [Message].
type Op uint8

// The message types, each with the fields of [Message] that it uses.
const (
	// OpNone is the zero Op. No frame has it.
	OpNone Op = iota // none
	// OpChallenge is the server's first message. Key is a name that clients ignore, and Text is the nonce.
	OpChallenge // challenge
	// OpDigest is the client's first message. Text is the result of [Digest].
	OpDigest // digest
	// OpKeepAlive means nothing. Either side may send it after its first message.
	OpKeepAlive // keep-alive

	// OpAcquire is request A, which asks for a lock: Key, Owner, Wait, Lease.
	OpAcquire // acquire
	// OpRelease is request R, which gives up a grant: Key, Token.
	OpRelease // release

	// OpGranted is reply A, which says that an acquire succeeded: Key, Owner, Token.
	OpGranted // granted
	// OpTimedOut is reply T, which says that an acquire's wait elapsed: Key, Owner.
	OpTimedOut // timed-out
	// OpBusy is reply B, which says that the server cannot queue an acquire: Key, Owner.
	OpBusy // busy
	// OpReleased is reply R, which says that a release succeeded: Key, Token.
	OpReleased // released
	// OpNotFound is reply N, which says that a release named no current grant: Key, Token.
	OpNotFound // not-found
	// OpMoved is reply M, which says that this node is not the leader. Text is the address of a node that may be.
	OpMoved // moved
	// OpNotice is the unsolicited frame L. Text is the address of a new leader.
	OpNotice // notice
	// OpError is reply E. Text is the reason.
	OpError // error

	// OpIndeterminate is reply I of wire 0.4: the server cannot tell whether the request took effect.
	OpIndeterminate // indeterminate
	// OpAccepted ends a successful handshake on wire 0.4.
	OpAccepted // accepted
	// OpRefused ends a failed handshake on wire 0.4.
	OpRefused // refused
	// OpKeySet is request S or G of wire 0.4, which acquires or releases several keys.
	OpKeySet // key-set
)

// The reasons of an OpError that clients treat specially. A server may send others.
const (
	CodeNoLeader   = "no_leader"   // the cluster currently has no leader
	CodeNotActive  = "not_active"  // the node is starting or draining
	CodeAuthFailed = "auth_failed" // the digest was rejected
)

// The leader check is a release of this key and token, which frees nothing. Only a leader answers it with OpNotFound
// (rule handshake, assumption a-check).
const (
	LeaderCheckKey          = "ticketing/leader-check"
	LeaderCheckToken uint64 = math.MaxUint64
)

// A Message is a decoded frame. Fields that its Op does not use are zero. After parsing, Key and Text alias the buffer.
type Message struct {
	Op    Op
	Slot  uint8  // wire 0.4 only: the index of a node
	Wait  uint16 // seconds; 0 waits forever
	Lease uint16 // seconds; at least 1
	Owner uint64 // identifies one acquire attempt
	Token uint64 // fencing token; never 0 in a grant
	ID    uint64 // wire 0.4 only: identifies a request on its connection
	Key   []byte
	Text  []byte
}

// IsLeaderCheck reports whether m is the leader check or a reply that names it.
func (m *Message) IsLeaderCheck() bool {
	return m.Token == LeaderCheckToken && m.Op != OpGranted && string(m.Key) == LeaderCheckKey
}

// layout describes a frame after the handshake. The header has its fields in the order times, token, owner.
type layout struct {
	letter              byte
	times, token, owner bool
}

var layouts = [OpKeySet + 1]layout{
	OpAcquire:  {letter: 'A', times: true, owner: true},
	OpRelease:  {letter: 'R', token: true},
	OpGranted:  {letter: 'A', token: true, owner: true},
	OpTimedOut: {letter: 'T', owner: true},
	OpBusy:     {letter: 'B', owner: true},
	OpReleased: {letter: 'R', token: true},
	OpNotFound: {letter: 'N', token: true},
	OpMoved:    {letter: 'M'},
	OpNotice:   {letter: 'L'},
	OpError:    {letter: 'E'},
}

// hasKey reports whether the tail is the message's Key. Otherwise it is its Text.
func (l layout) hasKey() bool { return l.token || l.owner }

// HeaderSize returns the number of bytes between the op byte and the tail of a frame.
func (o Op) HeaderSize() int {
	l := layouts[o]
	size := 0
	if l.times {
		size += 4
	}
	if l.token {
		size += 8
	}
	if l.owner {
		size += 8
	}
	return size
}
