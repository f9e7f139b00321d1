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

	// CallerName, if non-nil, returns the name that reports use for an operation's caller. The function should look up
	// the operation by its Call stamp. If CallerName is nil or returns "", reports use a name such as "client 3".
	CallerName func(op *Op) string
}

// A Header states what a checker may assume about the service and the recorder.
type Header struct {
	// DriftPPM is the maximum drift of the service's clocks relative to the recorder's, in parts per million.
	DriftPPM uint32
	// LaneRecorded reports whether the history includes client-initiated releases (see Op.Lane). If false, the checker
	// assumes that a grant may have been released if it arrived after its caller gave up.
	LaneRecorded bool
	// CheckTimeouts makes the checker verify that an acquire times out only if the lock was held (assumption
	// a-timeout). The history must then record every acquire of each key, because a missing holder would make a valid
	// timeout look wrong. If CheckTimeouts is false, the checker accepts every timeout.
	CheckTimeouts bool
}

// LeaseFloor returns the minimum duration of a lease on the recorder's clock, in nanoseconds, allowing for drift.
func (h *Header) LeaseFloor(leaseMillis uint32) int64 {
	return int64(leaseMillis) * (1e6 - int64(h.DriftPPM)) // a millisecond is 1e6 ns, so no division is needed
}

// A Taint records that the server forged a reply with the given key and token. Outcomes that may have come from the
// forged reply cannot be trusted, so the model treats them as Indeterminate. This applies to every operation with that
// key and token, and to every acquire of the key that timed out.
type Taint struct {
	Token uint64 // 0 if the reply had no token
	Key   int32  // index into History.Keys
}
