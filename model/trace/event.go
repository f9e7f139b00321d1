// Package trace says what happens in a simulated world, as values, and renders them for people.
//
// A world takes one step after the other. During each it emits events, in the order in which things happen. All events
// have one type, whose fields mean the same for every kind. Beside each kind stand the fields that it sets.
package trace

// None stands for no client, no node, and a key that is none of the world's.
const None = -1

// Upper bounds on the size of a simulation.
const (
	MaxNodes        = 5
	MaxClients      = 4
	MaxIncarnations = 8 // per client
)

// A ConnID identifies a connection of one client incarnation. Zero means none.
type ConnID uint64

// Kind says what happened.
type Kind uint8

// The kinds. All events have Kind, Step and At; those of callers and clients also Client and Life.
const (
	Nothing Kind = iota

	// What callers do, and what they get.
	AcquireCalled  // Op, Key, Wait, Lease, Deadline
	ReleaseCalled  // Op, Key, Token
	CancelCalled   // Op: of the operation that is cancelled
	CloseCalled    // Op
	CloseRepeated  // Op: the client was closed before
	OutcomeReached // Op, Outcome, Cause, Token, Lease, Resent, Tries

	// What clients do with their connections, and what these report. A frame is Frame, Op, Key, Owner, Token, Wait,
	// Lease, Word and Offset, as far as it has them.
	DialStarted   // Conn, Node
	FrameWritten  // Conn, a frame: one of a write, in order
	WriteStarted  // Conn, Data: the whole write
	ConnClosed    // Conn, Reason: the client closes it
	ConnOpened    // Conn
	FrameSent     // Conn, a frame: a byte of it was accepted
	FrameUnsent   // Conn, a frame: no byte of it was accepted
	WriteEnded    // Conn, Size, Failed
	BytesReceived // Conn, Data
	ReplyRead     // Conn, a frame: it is complete, and no frame before it ended the connection
	ConnEnded     // Conn: nothing of it follows
	TimerFired    //
	StepEnded     // Timer: the client has handled an input

	// What nodes do. They have Node. Client, Life and Conn say which connection it is.
	RequestRead     // Client, Life, Conn, a frame, Unfinished
	MalformedRead   // Client, Life, Conn, Data
	BytesWritten    // Client, Life, Conn, Data, Offset
	ReplyForged     // Client, Life, Conn, Key, Owner, Token: of a false reply, or of the right one that it replaces
	AcquireQueued   // Op, Key, Owner
	LockGranted     // Op, Key, Owner, Token, Lease
	LockFreed       // Key, Token, Released
	AcquireDenied   // Key, Owner, Frame: it is never granted
	GrantNotFound   // Key, Token: a release found no such grant
	LeaderChanged   // Node leads; None: there is no leader
	NodeSteppedDown // it learned that it does not lead
	NodeCrashed     //
	NodeRestarted   //

	// What happens to processes and connections.
	ClientCrashed  // Client: a new process goes on, which knows nothing
	ProcessPaused  // Client or Node, Pause: it does nothing for so long
	ProcessResumed // Client or Node
	ClockJumped    // Client or Node, Jump
	FaultInjected  // Fault; Client, Life and Conn if it concerns one connection
	BytesLost      // Client, Life, Conn, Size, ToNode: the last bytes that were sent in this direction never arrive

	FaultsEnded //
	RunEnded    //

	// What only a trace gets, because no judge needs it. It is no part of the hash.
	GrantOrphaned // Key, Token: the client decides to release this grant by itself, for no caller has it
	ReplyWritten  // Node, Client, Life, Conn, a frame: one of a write, in order
	BytesArrived  // Node, Client, Life, Conn, Size: at the node
	NumKinds      = int(iota)
)

// kinds has the name of each kind, and a sentence that says what happened. Words in capitals stand for fields.
var kinds = [NumKinds]struct{ name, text string }{
	AcquireCalled:  {"acquire-called", "CALLER calls acquire: lock KEY, wait WAIT ms, lease LEASE ms"},
	ReleaseCalled:  {"release-called", "CALLER calls release: lock KEY, token TOKEN (its PART)"},
	CancelCalled:   {"cancel-called", "CALLER cancels its PART"},
	CloseCalled:    {"close-called", "CALLER is closed"},
	CloseRepeated:  {"close-repeated", "CALLER is closed again"},
	OutcomeReached: {"outcome-reached", "the OPERATION ends: OUTCOME"},

	DialStarted:   {"dial-started", "CLIENT dials NODE: CONN"},
	FrameWritten:  {"frame-written", "CLIENT writes FRAME on CONN"},
	WriteStarted:  {"write-started", "CLIENT starts a write of SIZE bytes on CONN: DATA"},
	ConnClosed:    {"conn-closed", "CLIENT closes CONN (REASON)"},
	ConnOpened:    {"conn-opened", "CONN of CLIENT is open"},
	FrameSent:     {"frame-sent", "CLIENT learns that a byte of FRAME was sent"},
	FrameUnsent:   {"frame-unsent", "CLIENT learns that no byte of FRAME was sent"},
	WriteEnded:    {"write-ended", "the write of CLIENT on CONN ends after SIZE bytes"},
	BytesReceived: {"bytes-received", "CLIENT receives DATA on CONN"},
	ReplyRead:     {"reply-read", "CLIENT reads FRAME on CONN"},
	ConnEnded:     {"conn-ended", "CONN of CLIENT has ended"},
	TimerFired:    {"timer-fired", "the timer of CLIENT fires"},
	StepEnded:     {"step-ended", "CLIENT sets its timer to TIMER s on its clock"},

	RequestRead:     {"request-read", "NODE reads FRAME on CONN of CLIENT"},
	MalformedRead:   {"malformed-read", "NODE reads a malformed line on CONN of CLIENT: DATA"},
	BytesWritten:    {"bytes-written", "NODE starts a write of SIZE bytes on CONN of CLIENT: DATA"},
	ReplyForged:     {"reply-forged", "NODE sends a false reply: lock KEY, owner OWNER, token TOKEN"},
	AcquireQueued:   {"acquire-queued", "NODE queues owner OWNER for lock KEY"},
	LockGranted:     {"lock-granted", "NODE grants lock KEY to owner OWNER: token TOKEN, lease LEASE ms"},
	LockFreed:       {"lock-freed", "NODE frees lock KEY: the lease of token TOKEN has ended"},
	AcquireDenied:   {"acquire-denied", "NODE denies lock KEY to owner OWNER: its wait is over"},
	GrantNotFound:   {"grant-not-found", "NODE finds no grant of lock KEY with token TOKEN"},
	LeaderChanged:   {"leader-changed", "NODE becomes the leader"},
	NodeSteppedDown: {"node-stepped-down", "NODE learns that it does not lead"},
	NodeCrashed:     {"node-crashed", "NODE crashes"},
	NodeRestarted:   {"node-restarted", "NODE restarts"},

	ClientCrashed:  {"client-crashed", "CLIENT crashes, and a new process goes on"},
	ProcessPaused:  {"process-paused", "CLIENT pauses for SPAN"},
	ProcessResumed: {"process-resumed", "CLIENT goes on after its pause"},
	ClockJumped:    {"clock-jumped", "the clock of CLIENT jumps by SPAN"},
	FaultInjected:  {"fault-injected", "fault on CONN of CLIENT: FAULT"},
	BytesLost:      {"bytes-lost", "CONN loses the last bytes to CLIENT (SIZE), and all that follow"},
	FaultsEnded:    {"faults-ended", "the faults end: network and service work from here on"},
	RunEnded:       {"world-ended", "nothing can happen any more"},

	GrantOrphaned: {"grant-orphaned",
		"CLIENT decides to release token TOKEN of lock KEY by itself: no caller has this grant"},
	ReplyWritten: {"reply-written", "NODE writes FRAME on CONN of CLIENT"},
	BytesArrived: {"bytes-arrived", "SIZE bytes of CONN of CLIENT arrive at NODE"},
}

func (k Kind) String() string { return kinds[k].name }

// OfFrame reports whether a kind repeats, frame by frame, what is in the bytes of another event.
func (k Kind) OfFrame() bool {
	return k == FrameWritten || k == FrameSent || k == FrameUnsent || k == ReplyRead
}

// Event is one thing that happened. It is only valid during the call that passes it on.
type Event struct {
	Kind Kind
	Step int64 // number of the step of the world, from 1
	At   Time  // when

	Client      int16
	Incarnation uint8  // of Client: how many processes it had before
	Conn        ConnID // the number that Client gave to the connection
	Node        int16

	Op      OpID // see CallerOf. 0 on a frame R: the client releases a grant that no caller has
	Outcome Outcome
	Cause   Cause
	Resent  bool  // more than one R was sent
	Tries   uint8 // R frames of which a byte was accepted
	// Deadline is how much time the caller has for an acquire beside its wait. 0: no limit.
	Deadline Time

	Frame     byte // the letter that the frame begins with. 0: it is malformed
	Key       int16
	Owner     Owner
	OwnerName []byte // the bytes that Owner stands for
	Token     uint64
	Wait      uint32 // milliseconds
	Lease     uint32 // milliseconds
	Word      []byte // the address of M and L, the code of E, a malformed line; else a name that the world has not
	Offset    uint64 // how many bytes its side had sent on the connection before
	// Unfinished: the request was executed although its line had no end.
	Unfinished bool
	Released   bool // the lock was freed by a release, not by the end of its lease

	Data   []byte
	Size   int  // bytes; of a frame: its length
	Failed bool // the write failed
	ToNode bool // the bytes were on their way to the node
	Reason Reason
	Timer  Time   // when the client wants to be woken, on its clock. Never: not at all
	Pause  Time   // how long
	Jump   Time   // how far a clock is set ahead; back, if it is negative
	Fault  string // its name
}
