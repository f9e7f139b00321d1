package workload

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/clients"
	"ticketing/sim/internal/cluster/config"
)

// A client must not retry an acquire on its own (rules busy and no-resend), but its caller may, for example with
// client.Retry. A guest that runs such a helper reports each attempt, and the trace shows it as a call of its own.
// Between attempts the checkers see no open call, while the workload still waits for the helper to return.

// attempts holds what the workload needs to turn the attempts of a caller's acquire into calls.
type attempts struct {
	retries   int        // number of attempts after the first
	between   bool       // an attempt has ended, and the next has not begun
	cancelled bool       // the caller has cancelled the acquire
	closes    bool       // the caller's next turn closes its client instead of cancelling
	began     clock.Time // when the latest attempt began
	deadline  clock.Time // see adapter.Input.Deadline
}

// isRetryable reports whether a call with the given outcome certainly had no effect, so that a helper may repeat it.
func isRetryable(outcome trace.Outcome) bool {
	return outcome == trace.Busy || outcome == trace.NotSent
}

// AttemptEnded ends the call for the current attempt of one of client c's acquires.
func (w *Workload) AttemptEnded(c int, result *adapter.Effect) {
	v, part := w.findOpenCall(c, result.Op)
	if v == nil || part != trace.PartAcquire || v.attempts.between || !isRetryable(result.Outcome) {
		clients.Breach("the client ends an attempt that is not in progress or cannot be repeated")
	}
	v.attempts.between = true
	w.emitOutcome(c, v, result)
	w.maybeCloseInPause(v)
}

// maybeCloseInPause may schedule a Close for the start of the pause after v's attempt. Pauses are so short that other
// calls to Close seldom fall within one.
func (w *Workload) maybeCloseInPause(v *caller) {
	if !w.p.Workload.ClosesInPause || !w.env.Enabled(fault.CallerClose) || !w.MayClose() {
		return
	}
	if w.env.Chance("caller.close-in-pause", choice.ProbOne/4) {
		v.attempts.closes = true
		w.schedule(v, config.Window{Max: 8 * clock.Millisecond})
	}
}

// AttemptBegan starts the call for the next attempt of one of client c's acquires.
func (w *Workload) AttemptBegan(c int, attempt *adapter.Effect) {
	v, _ := w.findOpenCall(c, attempt.Op)
	if v == nil || !v.attempts.between || v.attempts.retries+1 == adapter.AttemptsMax {
		clients.Breach("the client begins an attempt before the previous one ended, or makes too many")
	}
	v.attempts.retries++
	v.attempts.began = w.env.Now()
	v.attempts.between, v.written = false, false
	w.env.SpendOps(1)

	again := call{Kind: adapter.Acquire, Op: attempt.Op, Wait: attempt.Wait, Lease: v.lease}
	if v.attempts.deadline != 0 {
		again.timeout = cmp.Or(v.attempts.deadline-w.clients.Local(c), -1) // Zero would mean "no deadline".
	}
	w.emitCall(v, &again)

	if v.attempts.cancelled { // The cancellation raced with the start of this attempt.
		w.emitCall(v, &call{Kind: adapter.Cancel, Op: attempt.Op})
	}
}
