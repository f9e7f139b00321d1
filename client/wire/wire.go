// Package wire encodes and decodes version 0.3 of the Ticketing wire protocol (client/PROTOCOL.md). It is the only part
// of the client that knows the byte format. It does no I/O and keeps no state. The simulator checks it against an
// independent codec, model/wire03.
//
// A connection starts with a handshake: the server sends a challenge, and the client answers with a digest. Every
// later frame is an op byte, a fixed header of big-endian integers, a tail, and a line feed. The header may itself
// contain line feeds, so only a parser can tell where a frame ends.
//
// To encode a message, use [Append]. It does no validation, so check the fields first with [CheckKey] and [CheckAddr].
// Encoding and then parsing a valid message yields the same message.
//
// To decode a frame, pass a [Parser] all the bytes received so far. An incomplete frame is not an error. Parsing is
// strict: any frame that is not the encoding of a valid message results in an [Error].
//
// Parsing never allocates, and appending allocates only to grow the buffer.
//
// A [Message] can also represent a wire 0.4 frame, which only the server supports. See package wire04 for that codec.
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

// Message types. Each comment lists the [Message] fields the type uses.
const (
	// OpNone is the zero Op. It never appears in a frame.
	OpNone Op = iota // none
	// OpChallenge is the server's first message. Key is a name that clients ignore, and Text is the nonce.
	OpChallenge // challenge
	// OpDigest is the client's first message. Text is the result of [Digest].
	OpDigest // digest
	// OpKeepAlive is a no-op. Either side may send it after its first message.
	OpKeepAlive // keep-alive

	// OpAcquire (request A) asks for a lock. It uses Key, Owner, Wait and Lease.
	OpAcquire // acquire
	// OpRelease (request R) releases a grant. It uses Key and Token.
	OpRelease // release

	// OpGranted (reply A) reports that an acquire succeeded. It uses Key, Owner and Token.
	OpGranted // granted
	// OpTimedOut (reply T) reports that an acquire's wait elapsed. It uses Key and Owner.
	OpTimedOut // timed-out
	// OpBusy (reply B) reports that the server cannot queue an acquire. It uses Key and Owner.
	OpBusy // busy
	// OpReleased (reply R) reports that a release succeeded. It uses Key and Token.
	OpReleased // released
	// OpNotFound (reply N) reports that a release matched no current grant. It uses Key and Token.
	OpNotFound // not-found
	// OpMoved (reply M) reports that this node is not the leader. Text is the presumed leader's address.
	OpMoved // moved
	// OpNotice (unsolicited frame L) announces a new leader. Text is the leader's address.
	OpNotice // notice
	// OpError (reply E) reports an error. Text is the reason.
	OpError // error

	// OpIndeterminate (reply I, wire 0.4) reports that the server cannot tell whether the request took effect.
	OpIndeterminate // indeterminate
	// OpAccepted ends a successful handshake on wire 0.4.
	OpAccepted // accepted
	// OpRefused ends a failed handshake on wire 0.4.
	OpRefused // refused
	// OpKeySet (request S or G, wire 0.4) acquires or releases several keys.
	OpKeySet // key-set
)

// OpError reasons that clients treat specially. A server may send others.
const (
	CodeNoLeader   = "no_leader"   // the cluster currently has no leader
	CodeNotActive  = "not_active"  // the node is starting or draining
	CodeAuthFailed = "auth_failed" // the digest was rejected
)

// To check whether a node is the leader, a client sends a release for this key and token. The token is never granted,
// so the release has no effect. The leader replies with OpNotFound, whereas other nodes send a redirect or an error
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

// IsLeaderCheck reports whether m is a leader check or a reply to one.
func (m *Message) IsLeaderCheck() bool {
	return m.Token == LeaderCheckToken && m.Op != OpGranted && string(m.Key) == LeaderCheckKey
}

// layout describes the format of a frame sent after the handshake: its op byte and which header fields are present. The
// fields are always encoded in the same order: wait, lease, token, owner. The times flag covers both wait and lease.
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

// hasKey reports whether the frame's tail holds Message.Key rather than Message.Text.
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
