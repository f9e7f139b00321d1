// Package wire is the codec of the Ticketing protocol. It appends frames to a buffer and parses one frame at a time
// from the start of a buffer. It does no I/O, keeps no state, and leaves the meaning of frames to its callers.
//
// A frame is one line of ASCII, at most [MaxFrame] bytes long including the final '\n'. Its fields are separated by
// exactly one space. The contract:
//
//  1. The Append functions do not validate their arguments; the Check functions do. Valid arguments yield a frame of
//     at most MaxFrame bytes that parses back to the same fields.
//  2. Pass the parsers all bytes received so far. An incomplete frame is not an error.
//  3. Parsing is strict: any line that the Append functions cannot produce is an [Error].
//
// Parsing never allocates, and appending allocates only to grow the buffer.
package wire

//go:generate go tool stringer -type=Op,Kind -linecomment -output=enum_string.go

// Inclusive upper bounds on frames and their fields.
const (
	MaxFrame      = 1024      // bytes in a frame, including its newline
	MaxName       = 200       // bytes in a key or an owner
	MaxAddr       = 255       // bytes in an address
	MaxCredential = 800       // bytes in a credential
	MaxWait       = 1<<31 - 1 // milliseconds that an acquire may wait
	MaxLease      = 1<<31 - 1 // milliseconds in a lease
)

// Version is the protocol version sent in the hello frame.
const Version = "1"

// Op is the type of a Request or Reply. The letters A and R occur in both directions and have an Op for each.
type Op uint8

// The frame types.
const (
	// OpNone is the zero Op. No frame has it.
	OpNone Op = iota // none
	// OpHello is request H, which opens every connection and carries the credential.
	OpHello // hello
	// OpAcquire is request A, which asks for a lock.
	OpAcquire // acquire
	// OpRelease is request R, which gives up a grant.
	OpRelease // release
	// OpGranted is reply A: the acquire succeeded.
	OpGranted // granted
	// OpTimedOut is reply T: the acquire's wait elapsed without a grant.
	OpTimedOut // timed-out
	// OpBusy is reply B: the server has no capacity to queue the acquire.
	OpBusy // busy
	// OpReleased is reply R: the release succeeded.
	OpReleased // released
	// OpNotFound is reply N: the grant named by the release does not exist.
	OpNotFound // not-found
	// OpMoved is reply M: this node is not the leader and redirects the client.
	OpMoved // moved
	// OpNotice is the unsolicited frame L, which announces a new leader.
	OpNotice // notice
	// OpError is reply E, which carries an error code and optional free text.
	OpError // error
)

// The error codes that the protocol defines. An OpError may also carry other codes.
const (
	CodeNoLeader   = "no_leader"   // the cluster currently has no leader
	CodeNotActive  = "not_active"  // the node is starting or draining
	CodeAuthFailed = "auth_failed" // the credential was rejected
)

// Reply is a frame from a server. Its slices alias the parsed buffer. Fields that its Op does not use are zero.
type Reply struct {
	Op    Op
	Key   []byte // set for OpGranted, OpTimedOut, OpBusy, OpReleased, OpNotFound
	Owner []byte // set for OpGranted, OpTimedOut, OpBusy
	Addr  []byte // set for OpMoved, OpNotice
	Code  []byte // set for OpError
	Text  []byte // set for OpError; free text, which no log may contain (rule redact)
	Token uint64 // set for OpGranted, OpReleased, OpNotFound; 1 or more
	Lease uint32 // set for OpGranted; milliseconds, 1 to MaxLease
}

// Request is a frame from a client. Its slices alias the parsed buffer. Fields that its Op does not use are zero.
type Request struct {
	Op         Op
	Key        []byte // set for OpAcquire, OpRelease
	Owner      []byte // set for OpAcquire
	Credential []byte // set for OpHello
	Token      uint64 // set for OpRelease; 1 or more
	Wait       uint32 // set for OpAcquire; milliseconds, 0 to MaxWait
	Lease      uint32 // set for OpAcquire; milliseconds, 1 to MaxLease
}
