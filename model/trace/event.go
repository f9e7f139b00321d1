// Package trace defines simulation events and formats them for display.
//
// A simulation advances in steps. Each step emits events in order: calls and outcomes, frames and bytes, commits, and
// faults. The invariant checkers, the history recorder and the reports all consume the same event stream. Events
// describe only externally observable behavior, so they apply to any Ticketing client.
//
// All events share the type [Event]. Its [Kind] determines which fields are set.
package trace

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
)

//go:generate go tool -modfile=../../.ci/go.mod stringer -type=Kind -linecomment

// None is the index used when there is no client, node or key, or when the key is unknown.
const None = -1

// Upper bounds on the size of a simulation.
const (
	MaxNodes        = 5
	MaxClients      = 4
	MaxKeys         = 2048
	MaxIncarnations = 8 // per client
)

// A ConnID identifies a connection within one client incarnation. Zero means no connection.
type ConnID uint64

// An Owner identifies an acquire.
type Owner struct {
	// Client is the index of the client that used this owner in an acquire. If the owner appears only in a reply,
	// Client is the reply's recipient. Client is None if the event has no owner.
	Client int16
	// N is the opaque owner value on the wire; 0 is valid.
	//
	// Wire 0.4 has no owners, so the simulator numbers the acquire frames instead. A wire 0.4 reply identifies its
	// request only by ID. The simulator fills in the reply event's key, owner or token from the request.
	N uint64
}

// A Kind is the type of an event.
type Kind uint8

// Event kinds. Each comment lists the fields that the event sets in addition to Kind, Step and At. "Frame fields"
// means Frame, Offset, and whichever of ID, Op, Key, LeaderCheck, Owner, Token, Wait, Lease and Word apply. Challenges,
// digests and keep-alives also count as frames.
//
// Events omit the raw bytes of any valid frame that a client writes. This keeps the authentication digest out of traces
// (see rule redact in client/POLICY.md).
//
// When adding a kind, also add it to the appropriate group in kind.go.
const (
	Nothing Kind = iota // nothing

	// Caller events. All of these also set Client, Incarnation and Op.

	// A caller calls Acquire. Sets Key, Wait, Lease, Deadline, Recovery and Promised. Wait and Lease are the caller's
	// values, before rounding (see rule seconds in client/POLICY.md). Under fault.BadArgument, Word is the key that the
	// caller passed, which may be an invalid variation of Key.
	AcquireCalled // acquire-called
	// A caller calls Release. Sets Key, Token and Promised.
	ReleaseCalled // release-called
	// A caller cancels Op.
	CancelCalled // cancel-called
	// Close is called for the first time. Sets Deadline.
	CloseCalled // close-called
	// Close is called again.
	CloseRepeated // close-repeated
	// The call identified by Op returns. Sets Outcome, Cause, Token, Lease, Deadline and Attempts.
	OutcomeReached // outcome-reached

	// Client events. All of these also set Client and Incarnation.

	// The client dials. Sets Conn, Node and Word. Node is None if the address is not configured.
	DialStarted // dial-started
	// The client writes a frame, or the last part of one. The next WriteStarted event describes the write itself. A
	// frame is reported only once, even if a short write forces the client to write the remainder again. Sets Conn and
	// the frame fields.
	FrameWritten // frame-written
	// The client starts a write. Sets Conn and Size. If the write ends mid-frame, Word holds the partial frame.
	WriteStarted // write-started
	// The client closes a connection. Sets Conn and Reason.
	ConnClosed // conn-closed
	// Our core reports the end of a release that has outlived a call. Sets Key, Token, Outcome and Cause.
	ReleaseEnded // release-ended
	// A dial succeeds. Sets Conn.
	ConnOpened // conn-opened
	// The transport accepted at least one byte of a frame. Sets Conn and the frame fields.
	FrameSent // frame-sent
	// The transport did not accept any bytes of a frame. Sets Conn and the frame fields.
	FrameUnsent // frame-unsent
	// A write returns. Sets Conn, Size and Failed.
	WriteEnded // write-ended
	// A read returns. Sets Conn, Offset, Data and Partial.
	BytesReceived // bytes-received
	// A complete reply is delivered on a connection that has not seen a fatal frame. Sets Conn and the frame fields.
	ReplyRead // reply-read
	// A client process reads from its socket while one of its threads is preempted during a send. Sets Conn.
	ReadWhilePreempted // read-while-preempted
	// The thread of a client process that reads its calls blocks in a send, and cannot see a cancellation. Sets Conn.
	InputBlocked // input-blocked
	// A connection ends or a dial fails. Sets Conn and Failed.
	ConnEnded // conn-ended
	// The client's timer fires.
	TimerFired // timer-fired
	// The client finishes handling an input. Sets Timer.
	StepEnded // step-ended

	// Server events. All of these also set Node. "Connection fields" means Client, Incarnation and Conn.

	// A node reads a request. Sets Unfinished and the connection and frame fields.
	RequestRead // request-read
	// A node reads a malformed frame. Sets Offset and the connection fields.
	MalformedRead // malformed-read
	// A node writes bytes. Sets Data, Offset and the connection fields.
	BytesWritten // bytes-written
	// A node forges a reply. One event describes the forged reply, and another describes the genuine reply that it
	// replaces. Sets the connection and frame fields.
	ReplyForged // reply-forged
	// An acquire starts waiting for a lock. Sets Op, Key and Owner.
	AcquireQueued // acquire-queued
	// A grant is committed. Sets Op, Key, Owner, Token and Lease.
	LockGranted // lock-granted
	// A repeated acquire receives its owner's existing grant (assumption a-owner). Sets Op, Key, Owner and Token.
	AcquireRegranted // acquire-regranted
	// A grant is released or expires. Sets Key, Token and Released.
	LockFreed // lock-freed
	// An acquire is permanently denied. Sets Op, Key, Owner and Frame (wire.OpTimedOut or wire.OpBusy).
	AcquireDenied // acquire-denied
	// A release, other than a leader check, matches no grant. Sets Key and Token.
	GrantNotFound // grant-not-found
	// The leader changes. Node is the new leader, or None if there is no leader.
	LeaderChanged // leader-changed
	// A node learns that it is no longer the leader.
	NodeSteppedDown // node-stepped-down
	// A node crashes.
	NodeCrashed // node-crashed
	// A crashed node restarts.
	NodeRestarted // node-restarted

	// A client crashes and restarts, losing its state. Sets Client and the old Incarnation.
	ClientCrashed // client-crashed
	// A client that does not support Close exits normally after its callers finish. Sets Client and Incarnation.
	ClientStopped // client-stopped
	// A process is suspended. Sets Pause and either Client or Node.
	ProcessPaused // process-paused
	// A suspended process resumes. Sets Client or Node.
	ProcessResumed // process-resumed
	// A clock jumps. Sets Jump and either Client or Node.
	ClockJumped // clock-jumped
	// A fault is injected. This kind covers faults that have no event kind of their own. Sets Fault. May also set
	// Pause, Jump, and the affected node, client or connection. For fault.Switch, Word is a printable description of
	// where the client's goroutine was preempted.
	FaultInjected // fault-injected
	// The most recent bytes sent in one direction are lost. Sets Size, ToNode and the connection fields.
	BytesLost // bytes-lost
	// A fault burst begins.
	FaultsBegan // faults-began
	// A fault burst ends.
	FaultsEnded // faults-ended
	// The simulation is quiescent.
	RunEnded // run-ended

	// The remaining kinds are used only in reports; see [Kind.ForReports].

	// A client decides to release a grant that no caller received. Sets Client, Key and Token.
	GrantOrphaned // grant-orphaned
	// A node writes a frame. The preceding BytesWritten event describes the write itself. Sets Node and the connection
	// and frame fields. If a fault forged or altered the write, Data holds the frame's bytes. Data is never set for
	// keep-alives or malformed frames.
	ReplyWritten // reply-written
	// The preceding fault starts blocking traffic in one direction. Sets Client, Node and ToNode.
	PartitionBegan // partition-began
	// A partition ends and traffic flows again. Sets Client, Node and ToNode.
	PartitionEnded // partition-ended
	// Bytes reach a node. Sets Node, Offset, Size and the connection fields.
	BytesArrived // bytes-arrived
	// A client logs a line; see [LogLine]. Within a step, log events come before the events for the client's actions.
	// Sets Client, Incarnation and Data.
	ClientLogged // client-logged
	// The run stops with bytes still in flight in one direction. Sets Size, ToNode and the connection fields.
	BytesInFlight // bytes-in-flight
)

// NumKinds is the length of an array indexed by Kind.
const NumKinds = int(BytesInFlight) + 1

// OfFrame reports whether events of kind k describe a single frame written or read by a client.
func (k Kind) OfFrame() bool {
	return k == FrameWritten || k == FrameSent || k == FrameUnsent || k == ReplyRead
}

// An Event records one thing that happened in a simulation. The emitter reuses the event and its slices, so observers
// must copy anything they retain.
type Event struct {
	Step int64 // simulation step, starting at 1; 0 during setup
	At   Time
	Kind Kind

	Local Time // time on Client's clock; set for caller and client events, client exits and client clock jumps

	Incarnation uint8 // how many times Client has restarted
	Client      int16 // index, or None
	Node        int16 // index, or None
	Key         int16 // index, or None
	Conn        ConnID

	Op       OpID  // the call; 0 in a release frame means the client is releasing an orphan
	Deadline Time  // time until the caller's deadline; 0 means none
	Valid    Time  // a grant's remaining validity, according to the client; 0 if not reported
	Recovery uint8 // for recovery-phase acquires, the attempts remaining, including this one, up to 255; otherwise 0
	Outcome  Outcome
	Cause    Cause
	Attempts uint8 // how many times the release was sent, at least in part

	Promised    bool // the acquire promises to release its grant, or the release keeps that promise; see demux.Input
	Unfinished  bool // the request was executed even though its frame was truncated
	Released    bool // the lock was freed by a release rather than by lease expiry
	LeaderCheck bool // the frame is a leader check or a reply to one; Key is None
	WrongDigest bool // the frame is a digest that does not match the challenge and secret; Frame is wire.OpNone

	// HalfClose is true if the client shut down only its sending side, which counts as a close. Hash ignores it.
	HalfClose bool
	// Buffered is set on a ReplyRead event if the frame has reached the client's socket but may still be unread. It
	// applies to clients that can take time to react (see Traits.Slack). Hash ignores this field.
	Buffered bool
	// Assumed is set on a FrameSent event if the connection ended before the write returned. The client cannot tell
	// whether the write succeeded and must treat the frame as sent. Hash ignores this field.
	Assumed bool

	Frame  wire.Op // type of the frame; wire.OpNone if it is malformed
	ID     uint64  // the request ID of a frame on wire 0.4, otherwise 0
	Owner  Owner
	Token  uint64 // fencing token
	Wait   uint32 // milliseconds
	Lease  uint32 // milliseconds
	Word   []byte // an address, nonce, error code or unknown key, or the raw bytes starting at an invalid frame
	Offset uint64 // position in the sender's byte stream

	Data    []byte // raw bytes from a node, or a log line
	Partial bool   // the received bytes end mid-frame; set only while tracing
	Size    int    // number of bytes, or the length of the frame
	Failed  bool   // the write returned an error, the dial was refused, or the connection was reset
	ToNode  bool   // the bytes were sent by the client
	Reason  string // why the client closes the connection, in its own words; may be empty, and no check reads it
	Timer   Time   // when the client wants to wake up, on its own clock, or Never
	Pause   Time   // length of the pause
	Jump    Time   // how far the clock jumps; negative means backwards

	// Fault is the fault that caused the event, or fault.None. It is set for FaultInjected and may also be set for
	// caller events, crashes, pauses and clock jumps.
	Fault fault.Fault
}
