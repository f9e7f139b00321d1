package cluster

import (
	"math/bits"

	"ticketing/sim/engine/clock"
)

// In the recovery phase, client 0 must show that the faults did it no lasting harm. Once they have stopped and its
// other work is done, its last caller requests a lock that nobody else uses, until that is granted or the attempts are
// used up. The lock is the last of Params.Keys.

// The wait and the lease of an attempt, in milliseconds. The wait outlasts the lease of an earlier attempt whose grant
// was lost.
const (
	recoveryWait  = 20_000
	recoveryLease = 1000
)

// recoveryAttempts returns how many attempts the client gets, or 0 if the run has no recovery phase. Each node may cost
// one attempt for a connection that died silently, and one for not being the leader. Four more are a margin.
func (p *Params) recoveryAttempts() int {
	if !p.Recovery {
		return 0
	}
	attempts := 4 + 2*p.Nodes
	if p.Server.Admission == 0 {
		return attempts
	}

	// That is enough to reach the leader once. One that is slow to admit clients has to be reached again for each time
	// that the client doubles its limit for a dial.
	doublings := bits.Len64(uint64(2 * p.Traits.SlowLeader / p.Traits.ShortestTimeout))
	return attempts * (1 + doublings)
}

// recoveryPause returns the time between a failed attempt and the next. It lets any back-off, dial or other timer of
// the client run out, even on a slow clock. Without it, a client that fails calls at once while it has no connection
// would use up its attempts before it could connect.
func (p *Params) recoveryPause() clock.Time { return 2 * p.Overrun() }

// Overrun returns how much longer than its wait a call of a correct client usually takes at most, on the client's
// clock: a timeout for finding a connection, and one for the reply. Its wait is rounded up at the call, and again in
// the frame.
func (p *Params) Overrun() clock.Time {
	return 2*p.Traits.LongestTimeout + 2*clock.Second + p.Traits.Slack
}

// numSharedKeys returns how many keys, from the start of Params.Keys, ordinary acquires use.
func (p *Params) numSharedKeys() int {
	if p.Recovery {
		return len(p.Keys) - 1
	}
	return len(p.Keys)
}

// recoveryKey returns the index of the key that is reserved for the recovery phase. The run must have that phase.
func (p *Params) recoveryKey() int16 { return int16(len(p.Keys) - 1) }

// isRecoveryKey reports whether the key with the given index is reserved for the recovery phase.
func (p *Params) isRecoveryKey(key int16) bool { return p.Recovery && key == p.recoveryKey() }

// scheduleRecovery schedules the next attempt of v. The first comes as soon as the faults have stopped, and each
// further one after a pause.
func (w *workload) scheduleRecovery(v *caller) {
	delay := w.p.recoveryPause()
	if w.attemptsLeft == w.p.recoveryAttempts() {
		delay = w.nemesis.burstEnd() - w.queue.Now() + clock.Millisecond
	}
	v.state = recovering
	w.schedule(v, Window{Min: delay, Max: delay})
}

// attemptRecovery makes v acquire the reserved key. The event says how many attempts are left, including this one, so
// that the invariant checker knows when the last has failed.
func (w *workload) attemptRecovery(v *caller) {
	v.key = w.p.recoveryKey()
	e, _ := w.beginAcquire(v, recoveryWait, recoveryLease)
	e.Recovery = uint8(w.attemptsLeft)
	w.attemptsLeft--
	w.expectWorkUntil(w.queue.Now() + w.p.recoveryPause())
	w.emit()
	w.clients.step(v.client)
}
