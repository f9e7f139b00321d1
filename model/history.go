// Package model defines operation histories and the lock model used to check them for linearizability.
//
// A [History] lists the operations ([Op]) that Ticketing's callers observed, each with a call time, a return time and
// an [Outcome]. [Lock] is the sequential model of one key. A history is linearizable if every operation can take effect
// at a single instant between its call and its return, in an order that the model accepts.
//
// Use package [ticketing/checker] to check a history and package [ticketing/model/history] to read and write history
// files.
package model

// A History records everything the lock service's callers observed. All timestamps come from a single recorder's clock.
type History struct {
	Header Header
	Keys   []string // distinct lock names
	Ops    []Op     // in any order
	Taints []Taint

	// CallerName, if non-nil, returns the display name of op's caller. It identifies the operation by op.Call. If
	// CallerName is nil or returns "", reports use "client N", where N is op.Client.
	CallerName func(op *Op) string
}

// A Header states what a checker may assume about the service and the recorder.
type Header struct {
	// DriftPPM is the maximum drift of the service's clocks relative to the recorder's, in parts per million.
	DriftPPM uint32
	// LaneRecorded reports whether the history includes lane releases (see Op.Lane). If it does not, the client may
	// have released any grant that arrived after its caller gave up.
	LaneRecorded bool
	// CheckTimeouts asserts that an acquire times out only if its key was held (assumption a-timeout) and that the
	// history includes every acquire on its keys. If it is false, TimedOut is always linearizable.
	CheckTimeouts bool
}

// LeaseFloor returns the minimum duration of a lease on the recorder's clock, in nanoseconds, allowing for drift.
func (h *Header) LeaseFloor(leaseMillis uint32) int64 {
	return int64(leaseMillis) * (1e6 - int64(h.DriftPPM)) // a millisecond is 1e6 ns, so no division is needed
}

// A Taint records that the server forged a reply for a key. All operations with the same key and token are treated as
// Indeterminate, as are all timeouts on the key.
type Taint struct {
	Token uint64 // 0 if the reply had no token
	Key   int32  // index into History.Keys
}
