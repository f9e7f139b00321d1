// Package model defines what the callers of Ticketing observe, and what a correct lock may do.
//
// A [History] lists operations ([Op]), each with its call, its return and its [Outcome]. [Lock] is the sequential
// model of one key. A history is linearizable if every operation can take effect at one instant between its call and
// its return, in an order that the model accepts. Package [ticketing/checker] decides that, and package
// [ticketing/model/history] reads and writes history files.
package model

// A History is everything that the callers of the lock service observed, on the clock of one recorder.
type History struct {
	Header Header
	Keys   []string // distinct lock names
	Ops    []Op     // in any order
	Taints []Taint

	// CallerName is optional. It returns the name that explanations give to the caller of op, which it identifies by
	// op.Call. Without it, or if the name is empty, they say "client" and op.Client.
	CallerName func(op *Op) string
}

// A Header states what a checker may assume about the service and the recorder.
type Header struct {
	// DriftPPM bounds the drift of the service's clocks against the recorder's, in parts per million.
	DriftPPM uint32
	// LaneRecorded reports whether the history includes lane releases (see Op.Lane). If it does not, the client may
	// have released any grant that arrived after its caller gave up.
	LaneRecorded bool
	// CheckTimeouts states that an acquire times out only while its key is held (assumption a-timeout), and that the
	// history has every acquire of its keys. If it is false, TimedOut is always linearizable.
	CheckTimeouts bool
}

// LeaseFloor returns the minimum duration of a lease on the recorder's clock, in nanoseconds, allowing for drift.
func (h *Header) LeaseFloor(leaseMillis uint32) int64 {
	return int64(leaseMillis) * (1e6 - int64(h.DriftPPM)) // a millisecond is 1e6 ns, so no division is needed
}

// A Taint records that the server forged a reply on one key. Operations with that key and token count as Indeterminate,
// and so do all timeouts on the key.
type Taint struct {
	Token uint64 // 0 if the reply had no token
	Key   int32  // index into History.Keys
}
