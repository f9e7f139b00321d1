package cluster

import (
	"cmp"

	"ticketing/sim/clock"
)

// In the recovery phase, client 0 must show that the faults did it no lasting harm. Once they have stopped and its
// other work is done, its last caller requests a lock that nobody else uses, until that is granted or the attempts are
// used up.

// The terms of an attempt, in milliseconds. The wait outlasts the lease of an earlier attempt whose grant was lost.
const (
	recoveryWait  = 20_000
	recoveryLease = 1000
)

// recoveryAttempts returns the number of attempts. Each node may cost one for a connection that died silently, and one
// for not being the leader.
func (p *Params) recoveryAttempts() int {
	if !p.Recovery {
		return 0
	}
	return 4 + 2*p.Nodes
}

// recoveryPause returns the time after a failed attempt, which lets a back-off or a dial run out even on a slow clock.
// A client may fail at once while it has no connection.
func (p *Params) recoveryPause() clock.Time {
	t := &p.Traits
	return 2 * max(t.BackoffMax, t.LongestDial(), t.HandshakeTimeout, t.WriteTimeout, p.Overrun(), 5*clock.Second)
}

// Overrun returns how much longer than its wait a call of a correct client can take. A request may be written just
// before the QueueTimeout, and its wait is rounded up at the call and in the frame.
func (p *Params) Overrun() clock.Time {
	const undeclared = 20 * clock.Second
	t := &p.Traits
	call := cmp.Or(t.QueueTimeout, undeclared) + 2*clock.Second + t.ReplyTimeout + t.LongestStall()
	return max(call, t.CloseTimeout) + t.Slack
}

// sharedKeys returns the number of keys that ordinary acquires use.
func (p *Params) sharedKeys() int {
	if p.Recovery {
		return len(p.Keys) - 1
	}
	return len(p.Keys)
}

// scheduleRecovery schedules the next attempt for v.
func (w *workload) scheduleRecovery(v *caller) {
	delay := w.p.recoveryPause()
	if w.attempts == w.p.recoveryAttempts() {
		delay = w.nemesis.burstEnd() - w.queue.Now() + clock.Millisecond
	}
	v.state = recovering
	w.schedule(v, Window{Min: delay, Max: delay})
}

// attemptRecovery makes one attempt.
func (w *workload) attemptRecovery(v *caller) {
	v.key = int16(w.p.sharedKeys())
	w.beginAcquire(v, recoveryWait, recoveryLease).Recovery = uint8(w.attempts)
	w.attempts--
	w.extendDeadline(w.queue.Now() + w.p.recoveryPause())
	w.emit()
	w.clients.step(v.client)
}
