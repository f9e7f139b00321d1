package workload

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
)

// A callerState determines what a caller does on its next turn.
type callerState uint8

const (
	thinking      callerState = iota // start an acquire
	acquiring                        // cancel the pending acquire or close the client, if a turn is scheduled
	holding                          // release or abandon the lock
	releasing                        // cancel a pending release or start another, if a turn is scheduled
	recovering                       // make the next recovery-phase call
	closing                          // close the client, now that all its callers have finished
	closingAgain                     // close the client a second time, then try to acquire
	finished                         // no more turns
	acquiringLate                    // start an acquire even though the client is closed
)

// A caller simulates application code that uses a client. In each round it waits for a while, acquires a lock, holds
// it, and releases it.
type caller struct {
	state      callerState
	left       int16  // remaining acquires; used only in model checker scopes
	key        int16  // key of the latest acquire, as an index into Params.Keys
	open       uint8  // bitmask of pending calls, indexed by trace.PartAcquire, trace.PartRelease, etc.
	willRepeat bool   // release the lock again after the pending releases return
	repeating  bool   // the repeated release is scheduled or in progress
	joins      uint8  // number of concurrent releases still to start
	unsent     uint8  // number of NotSent acquires since the last grant, capped at maxDoublings
	token      uint64 // token of the latest grant

	client int        `state:"config"`
	index  int        `state:"config"` // index among the client's callers
	until  clock.Time `state:"report"` // end of the lease on the client's clock; used only by hitGrantProbes

	// lease is the latest acquire's lease in milliseconds, rounded up to whole seconds.
	lease uint32 `state:"unexplored: all leases in a scope are equal, because the core needs no tags"`

	// written is true if the latest acquire's request has been written.
	written bool `state:"unexplored: it only decides whether to retire a tag, and the core needs no tags"`

	keeps bool `state:"unexplored: no scope has a recovery phase"` // the recovery phase will release the grant

	// promised is true if the caller promised to release the grant of its latest acquire.
	promised bool
	// keeping is the bit in open of the release that keeps that promise, or 0.
	keeping uint8

	invalid  bool     `state:"unexplored: the core gets no bad arguments"` // the latest acquire has a bad argument
	badLease uint32   `state:"unexplored: the core gets no bad arguments"` // the latest acquire's lease, if too long
	attempts attempts `state:"unexplored: only guests retry"`              // the latest acquire's attempts

	// badWaitEnds is when the latest acquire's wait ends, if that wait is too long and the caller cannot cancel.
	badWaitEnds clock.Time `state:"unexplored: the core gets no bad arguments"`

	// cancelledBy is the fault that scheduled the pending acquire's cancellation. The zero value means fault.Cancel.
	cancelledBy fault.Fault `state:"unexplored: only a preemption sets it, and the core is never preempted"`

	// returned is a bitmask of the calls in the latest round that have returned. It uses the same bits as open.
	returned uint8
}

// openReleases returns the bitmask of v's pending releases.
func (v *caller) openReleases() uint8 { return v.open &^ (1 << trace.PartAcquire) }

// isOpenRelease reports whether part identifies one of v's pending releases.
func (v *caller) isOpenRelease(part int) bool { return v.openReleases()&(1<<part) != 0 }

// isInRound reports whether v has a pending call or holds a lock.
func (v caller) isInRound() bool { return v.open != 0 || v.state == holding }

// isBetweenCalls reports whether v has no pending call and is waiting to make its next regular call.
func (v *caller) isBetweenCalls() bool {
	switch v.state {
	case thinking, holding, recovering, closing:
		return true
	}
	return false
}

// LatestGrant returns the token of the latest grant of client c's caller k, or 0, and whether the caller still holds
// the lock. The key comes from the caller's latest acquire, so it differs from the grant's key if the caller has moved
// on to another lock.
func (w *Workload) LatestGrant(c, k int) (key int16, token uint64, holds bool) {
	v := w.of(c, k)
	return v.key, v.token, v.state == holding
}

// OpenCalls returns client c's pending acquires and releases.
func (w *Workload) OpenCalls(c int) (open []trace.OpID) {
	for k := range w.perClient {
		for part := range trace.NumParts {
			if w.of(c, k).open&(1<<part) != 0 {
				open = append(open, trace.OpOf(k, part))
			}
		}
	}
	return open
}
