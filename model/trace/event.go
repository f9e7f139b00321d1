// Package trace defines the typed events of a simulation and formats them for people.
//
// A simulation advances in steps, and each step emits events in the order in which they happen: calls and outcomes,
// frames and bytes, commits, and faults. The invariant checkers, the history recorder and the reports all consume this
// one stream. The events describe what can be observed of any Ticketing client; they depend on no implementation.
//
// All events share the type [Event]. Its [Kind] determines which fields are set.
package trace

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
)

//go:generate go tool -modfile=../../.ci/go.mod stringer -type=Kind -linecomment

// None is the index of an absent client or node, and of an absent or unknown key.
const None = -1

// Upper bounds on the size of a simulation.
const (
	MaxNodes        = 5
	MaxClients      = 4
	MaxKeys         = 2048
	MaxIncarnations = 8 // per client
)

// A ConnID identifies a connection of one client incarnation. Zero means none.
type ConnID uint64

// An Owner identifies an acquire.
type Owner struct {
	// Client is the client that wrote the owner or, if no client did, the client to which it was sent. It is None in an
	// event without an owner.
	Client int16
	// N is the owner on the wire. It is opaque, and 0 is valid. Wire 0.4 has no owners, so there the simulator numbers
	// the acquire frames, and gives a reply the key, and the owner or token, of the request with its ID.
	N uint64
}

// A Kind is the type of an event.
type Kind uint8

// The kinds of events, each with the fields that it sets besides Kind, Step and At. "The frame" stands for Frame,
// Offset, and whichever of ID, Op, Key, LeaderCheck, Owner, Token, Wait, Lease and Word apply. Challenges, digests and
// keep-alives are frames too. Of the bytes that a client sends, events have only those that are no valid frame, and so
// no event of a correct handshake has the digest (rule redact). A new kind must be added to its group in kind.go.
const (
	Nothing Kind = iota // nothing

	// Events of callers also set Client, Incarnation and Op.

	// A caller calls Acquire: Key, Wait, Lease, Deadline, Recovery. The times are not yet rounded (rule seconds).
	AcquireCalled // acquire-called
	// A caller calls Release: Key, Token.
	ReleaseCalled // release-called
	// A caller cancels Op.
	CancelCalled // cancel-called
	// Close is called for the first time.
	CloseCalled // close-called
	// Close is called again.
	CloseRepeated // close-repeated
	// Op returns: Outcome, Cause, Token, Lease, Deadline, Tries.
	OutcomeReached // outcome-reached

	// Events of clients also set Client and Incarnation.

	// The client dials: Conn, Node, Word. Node is None if the address is not configured.
	DialStarted // dial-started
	// The following WriteStarted contains a frame, or its end: Conn, the frame. If a short write has cut the frame off,
	// its rest gets no further events.
	FrameWritten // frame-written
	// The client starts a write: Conn, Size. If the write ends inside a frame, Word has that frame so far.
	WriteStarted // write-started
	// The client closes a connection: Conn, Reason.
	ConnClosed // conn-closed
	// A dial succeeds: Conn.
	ConnOpened // conn-opened
	// The transport accepted at least one byte of a frame: Conn, the frame.
	FrameSent // frame-sent
	// The transport accepted no byte of a frame: Conn, the frame.
	FrameUnsent // frame-unsent
	// A write returns: Conn, Size, Failed.
	WriteEnded // write-ended
	// A read returns: Conn, Offset, Data, Partial.
	BytesReceived // bytes-received
	// A complete reply is delivered, and no earlier frame was fatal to the connection: Conn, the frame.
	ReplyRead // reply-read
	// A real process takes what has arrived out of its socket, while one of its threads is preempted in a send: Conn.
	ReadWhilePreempted // read-while-preempted
	// A connection is gone, or its dial failed: Conn, Failed.
	ConnEnded // conn-ended
	// The client's timer fires.
	TimerFired // timer-fired
	// The client has handled an input: Timer.
	StepEnded // step-ended

	// Events of the server also set Node. "The connection" stands for Client, Incarnation and Conn.

	// A node reads a request: the connection, the frame, Unfinished.
	RequestRead // request-read
	// A node reads a malformed frame: the connection, Offset.
	MalformedRead // malformed-read
	// A node writes: the connection, Data, Offset.
	BytesWritten // bytes-written
	// A node forges a reply: the connection, the frame. The reply that it replaces gets such an event too.
	ReplyForged // reply-forged
	// An acquire starts to wait for a lock: Op, Key, Owner.
	AcquireQueued // acquire-queued
	// A grant is committed: Op, Key, Owner, Token, Lease.
	LockGranted // lock-granted
	// A repeated acquire gets the grant that its owner already has (assumption a-owner): Op, Key, Owner, Token.
	AcquireRegranted // acquire-regranted
	// A grant is released or expires: Key, Token, Released.
	LockFreed // lock-freed
	// An acquire is denied for good: Op, Key, Owner, Frame (wire.OpTimedOut or wire.OpBusy).
	AcquireDenied // acquire-denied
	// A release matches no grant: Key, Token. A leader check has no such event.
	GrantNotFound // grant-not-found
	// Node becomes the leader. If it is None, there is no leader.
	LeaderChanged // leader-changed
	// A node learns that it is no longer the leader.
	NodeSteppedDown // node-stepped-down
	// A node crashes.
	NodeCrashed // node-crashed
	// A crashed node restarts.
	NodeRestarted // node-restarted

	// A client crashes and restarts without its state: Client, the old Incarnation.
	ClientCrashed // client-crashed
	// A client that cannot be closed exits, because its callers are done: Client, Incarnation. This is no fault.
	ClientStopped // client-stopped
	// A process is suspended: Client or Node, Pause.
	ProcessPaused // process-paused
	// The pause ends: Client or Node.
	ProcessResumed // process-resumed
	// A clock jumps: Client or Node, Jump.
	ClockJumped // clock-jumped
	// A fault without a kind of event of its own occurs: Fault, the node, client or connection if it affects just
	// one, and perhaps Pause or Jump. With fault.Switch, Word is printable, and names the place in the client's code.
	FaultInjected // fault-injected
	// The last bytes sent in one direction will never arrive: the connection, Size, ToNode.
	BytesLost // bytes-lost
	// A burst of faults begins.
	FaultsBegan // faults-began
	// The burst ends.
	FaultsEnded // faults-ended
	// The simulation is quiescent.
	RunEnded // run-ended

	// The remaining kinds only serve reports; see [Kind.ForReports].

	// A client decides to release a grant that no caller received: Client, Key, Token.
	GrantOrphaned // grant-orphaned
	// The preceding BytesWritten contains a frame: Node, the connection, the frame. Data has its bytes if it is
	// well-formed and a fault has made up or altered the write, unless it is a keep-alive.
	ReplyWritten // reply-written
	// The preceding fault holds back the traffic in one direction: Client, Node, ToNode.
	PartitionBegan // partition-began
	// The traffic flows again: Client, Node, ToNode.
	PartitionEnded // partition-ended
	// Bytes reach a node: Node, the connection, Offset, Size.
	BytesArrived // bytes-arrived
	// A client has printed a line in this step, before its effects: Client, Incarnation, Data. See [LogLine].
	ClientLogged // client-logged
	// The run has stopped with bytes in flight in one direction: the connection, Size, ToNode.
	BytesInFlight // bytes-in-flight
)

// NumKinds is the length of an array indexed by Kind.
const NumKinds = int(BytesInFlight) + 1

// OfFrame reports whether events of kind k describe one frame of the bytes that a client writes or reads.
func (k Kind) OfFrame() bool {
	return k == FrameWritten || k == FrameSent || k == FrameUnsent || k == ReplyRead
}

// An Event is one occurrence in a simulation. The emitter reuses the event and its slices, so an observer must copy
// what it wants to keep.
type Event struct {
	Step int64 // number of the simulation step, from 1; 0 during setup
	At   Time
	Kind Kind

	Local Time // what the clock of Client shows, in the events of callers and clients, and at its exit or clock jump

	Incarnation uint8 // how many times Client has restarted
	Client      int16 // index, or None
	Node        int16 // index, or None
	Key         int16 // index, or None
	Conn        ConnID

	Op       OpID  // 0 in a release frame means that the client releases an orphan
	Deadline Time  // time until the caller's own deadline, or for which a grant is said to be valid; 0 means none
	Recovery uint8 // attempts left to get a free lock after the faults, including this one; 0 in other calls
	Outcome  Outcome
	Cause    Cause
	Tries    uint8 // how many times the release was sent, at least in part

	Unfinished  bool // the request was executed although its frame was cut off
	Released    bool // the lock was freed by a release rather than by lease expiry
	LeaderCheck bool // the event is about the leader check or a reply that names it; Key is then None
	WrongDigest bool // the frame is a digest, but not that of the challenge and the secret; Frame is then wire.OpNone

	// HalfClose says that the client has only shut down its sending side, which counts as a close. It is not hashed.
	HalfClose bool
	// Buffered says of ReplyRead that the client has slack. The frame has then only arrived in its socket, and the
	// trace does not show when the client takes it from there. It is not hashed.
	Buffered bool
	// Assumed says of FrameSent that the connection has ended without a result of the write. It is not hashed.
	Assumed bool

	Frame  wire.Op // type of the frame; wire.OpNone if it is malformed
	ID     uint64  // the request ID of a frame on wire 0.4, otherwise 0
	Owner  Owner
	Token  uint64 // fencing token
	Wait   uint32 // milliseconds
	Lease  uint32 // milliseconds
	Word   []byte // an address, a nonce, the code in E, an unknown key, or the bytes from an invalid frame on
	Offset uint64 // position in the sender's byte stream

	Data    []byte // raw bytes from a node, or a line of a log
	Partial bool   // the received bytes end inside a frame; set only while tracing
	Size    int    // number of bytes, or the length of the frame
	Failed  bool   // the write returned an error, the dial was refused, or the connection was reset
	ToNode  bool   // the bytes were sent by the client
	Reason  Reason
	Timer   Time // when the client wants to wake up, on its own clock, or Never
	Pause   Time // length of the pause
	Jump    Time // how far the clock jumps; negative means backwards

	// Fault is the fault that the event reports, or fault.None. Besides FaultInjected, the events of callers, crashes,
	// pauses and clock jumps can have one.
	Fault fault.Fault
}
