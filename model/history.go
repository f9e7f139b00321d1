// Package model defines what the callers of a lock service observe, and what a correct lock may do.
//
// A [History] lists operations ([Op]), each with its call, its return and its [Outcome]. [Lock] is the sequential
// model of one key. A history is linearizable if every operation can take effect at one instant between its call and
// its return, in an order that the model accepts. Package [ticketing/checker] decides that, and package
// [ticketing/model/history] reads and writes history files.
package model

// A History is everything that the callers of a lock service observed.
type History struct {
	Header       Header
	Keys         []string // distinct lock names
	Ops          []Op     // in any order
	Taints       []Taint
	OpaqueTokens []string // with TokensUnordered, token n stands for OpaqueTokens[n-1]
	Source       Source   // optional; lets explanations use the names of the recorder
}

// A Header states what a checker may assume about the service and the recorder.
type Header struct {
	// DriftPPM bounds the drift of the service's clocks against the recorder's, in parts per million.
	DriftPPM uint32
	// UncertaintyNanos bounds the error of every Stamp.At. It is 0 if all stamps come from one clock.
	UncertaintyNanos int64
	// LaneRecorded reports whether the history includes lane releases (see Op.Lane). If it does not, the client may
	// have released any grant that arrived after its caller gave up.
	LaneRecorded bool
	// Tokens is TokensGlobal, TokensByKey or TokensUnordered.
	Tokens string
	// CheckTimeouts states that an acquire times out only while its key is held (assumption a-timeout), and that the
	// history has every acquire of its keys. If it is false, TimedOut is always linearizable.
	CheckTimeouts bool
}

// Values of Header.Tokens, which says how the service orders its tokens.
const (
	TokensGlobal    = ""          // tokens increase with every grant, across all keys
	TokensByKey     = "by-key"    // tokens increase with every grant of the same key
	TokensUnordered = "unordered" // tokens are opaque strings, or absent
)

// LeaseFloor returns the minimum duration of a lease on the recorder's clock, in nanoseconds, allowing for drift.
// It returns math.MaxInt64 for LeaseNone and 0 for LeaseUnknown.
func (h *Header) LeaseFloor(leaseMillis uint32) int64 {
	switch leaseMillis {
	case LeaseNone:
		return unending
	case LeaseUnknown:
		return 0
	}
	return int64(leaseMillis) * (1e6 - int64(h.DriftPPM)) // a millisecond is 1e6 ns, so no division is needed
}

// A Taint records that the server forged a reply on one key. Operations with that key and token count as Indeterminate,
// and so do all timeouts on the key.
type Taint struct {
	Token uint64 // 0 if the reply had no token
	Key   int32  // index into History.Keys
}

// A Source is where a history comes from, if that has words of its own for operations.
type Source interface {
	// Words returns the words for op, which it identifies by op.Call.
	Words(op *Op) Words
}

// Words name the parts of an operation for people. An empty one stands for the default.
type Words struct {
	Caller  string // such as "process 3"; the default is "client" and Op.Client
	Kind    string
	Outcome string // if it is set, tokens that are not ordered were made up for the checker, and are not shown
}
