package model

//go:generate go tool -modfile=../.ci/go.mod stringer -type=Kind,Outcome -linecomment -output=op_string.go

// An Op is one operation as its caller saw it. Release calls that shared one request count as one Op.
type Op struct {
	Kind     Kind
	Outcome  Outcome
	Attempts uint8  // releases only: how many times the request was at least partly written
	Lane     bool   // releases only: initiated by the client, usually to free a grant that arrived too late
	Client   int32  // the calling client or process
	Key      int32  // index into History.Keys
	Line     int32  // line number in the history file, or 0 if there is no file
	Call     Stamp  // when the operation was invoked
	Return   Stamp  // when the outcome, or a late grant, arrived
	Token    uint64 // fencing token that was granted, or is being released; 0 if unknown
	Lease    uint32 // acquires only: lease in milliseconds, at least as long as requested; 0 without a token
	Wait     uint32 // acquires only: requested wait in milliseconds

	// The remaining fields are optional, and apply only to an acquire with a token. A lease cannot begin before its
	// request is written, so a caller may count it from then (rule terms in client/PROTOCOL.md).

	WriteDelay int64  // nanoseconds from the call until the request was first written
	Validity   uint32 // how long the client said the grant is valid, in milliseconds from that write on its own clock
}

// Kind is the type of an operation.
type Kind uint8

// The kinds of operation.
const (
	Acquire Kind = iota + 1 // acquire
	Release                 // release
)

// Outcome is how an operation ended (client/PROTOCOL.md, Outcomes).
type Outcome uint8

// The outcomes. NotSent and Indeterminate apply to both kinds of operation.
const (
	// Granted means that an acquire obtained the lock.
	Granted Outcome = iota + 1 // granted
	// TimedOut means that an acquire's wait expired without a grant.
	TimedOut // timed-out
	// Busy means that the server refused to queue an acquire.
	Busy // busy
	// NotSent means that the request is guaranteed to have had no effect.
	NotSent // not-sent
	// Indeterminate means that the request may take effect at any time after its call, or never.
	Indeterminate // indeterminate
	// Released means that a release freed the lock.
	Released // released
	// NotFound means that the token being released no longer held the lock.
	NotFound // not-found
)
