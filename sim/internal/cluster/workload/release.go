package workload

import (
	"math/bits"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/cluster/env"
)

// endHold makes a caller release its lock. Faults may add concurrent releases, cancel a release, or repeat the release
// later. Under the Forget fault, the caller lets the lease expire instead.
func (w *Workload) endHold(v *caller) {
	p := &w.p.Workload
	if w.recovery.inProgress() { // Inject no caller faults during recovery.
		v.state = releasing
		w.release(v, trace.PartRelease, fault.None)
		return
	}
	if w.env.MaybeInject(fault.Forget, env.NoTarget) {
		w.endRound(w.keepForRecovery(v, true), p.Think)
		return
	}

	w.env.SpendOps(1)
	v.state = releasing
	v.willRepeat = !v.repeating && w.env.Draws(fault.ReleaseAgain)
	v.joins = 0
	if w.env.Draws(fault.JoinRelease) {
		v.joins = 1 + uint8(w.env.Choose("caller.joins", p.JoinsMax))
	}
	w.maybeScheduleJoinOrCancel(v)

	cause := fault.None
	if v.repeating {
		cause = fault.ReleaseAgain
	}
	w.release(v, trace.PartRelease, cause)
}

// release makes a caller release its lock. The part number distinguishes concurrent releases of the same grant. If this
// is an extra release caused by a fault, f identifies the fault; otherwise f is fault.None.
func (w *Workload) release(v *caller, part int, f fault.Fault) {
	v.open |= 1 << part
	args := call{Kind: adapter.Release, Op: trace.OpOf(v.index, part), fault: f}
	args.Grant, args.Key, args.Token = trace.OpOf(v.index, trace.PartAcquire), w.p.Keys[v.key], v.token

	// As in client.Do, the caller's last release keeps the promise. Other releases may precede it or run beside it.
	args.Promised = v.promised && f != fault.JoinRelease && !v.willRepeat
	if args.Promised {
		v.keeping = 1 << part
	}

	// An event can record only one fault, so DoneContext applies only to regular releases.
	if f == fault.None && !w.recovery.inProgress() {
		w.maybeEndContext(&args)
	}
	w.makeCall(v, &args)
}

// maybeScheduleJoinOrCancel is called just before a caller starts a release. It may schedule a follow-up action that
// either starts a concurrent release or cancels a pending one; see joinOrCancel.
func (w *Workload) maybeScheduleJoinOrCancel(v *caller) {
	if v.joins > 0 || w.env.Draws(fault.CancelRelease) {
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// joinOrCancel performs a caller's next action while it has a release pending. The caller either starts a concurrent
// release of the same grant (a join) or cancels a pending release.
func (w *Workload) joinOrCancel(v *caller) {
	if v.joins == 0 { // With no releases left to start, this turn must be a cancellation.
		w.cancelRelease(v)
		return
	}

	// Sometimes cancel a release before starting the next one. Leave at least one pending, or the caller would move on
	// without starting its remaining releases.
	if bits.OnesCount8(v.openReleases()) > 1 && w.env.Draws(fault.CancelRelease) {
		w.schedule(v, w.p.Workload.CancelIn)
		w.cancelRelease(v)
		return
	}

	v.joins--
	w.maybeScheduleJoinOrCancel(v)

	// Find an unused part number. One must exist, because at most 1+JoinsMax releases are pending at a time.
	part := trace.PartRelease
	for v.isOpenRelease(part) {
		part++
	}
	w.release(v, part, fault.JoinRelease)
}

// releaseReturned handles the result of a release. When v's last pending release returns, the round ends. If
// v.willRepeat is set, v releases the same lock again first.
func (w *Workload) releaseReturned(v *caller, outcome trace.Outcome) {
	if v.open != 0 {
		return
	}
	if !v.willRepeat {
		if callFailed(outcome) {
			v = w.keepForRecovery(v, false)
		}
		w.endRound(v, w.p.Workload.Think)
		return
	}

	// Defer the repeated release to a later turn, because the client cannot accept input in the middle of a step.
	v.willRepeat = false
	v.repeating = true
	v.state = holding
	w.schedule(v, w.p.Workload.CancelIn)
}

// ReleaseOp finds the call that produced a release request. It returns client c's first pending Release call with the
// given key and token. It returns 0 if there is none, which happens when the client releases an unwanted grant on its
// own.
func (w *Workload) ReleaseOp(c int, key int16, token uint64) trace.OpID {
	for k := range w.perClient {
		v := w.of(c, k)
		if v.openReleases() != 0 && v.key == key && v.token == token {
			return trace.OpOf(k, bits.TrailingZeros8(v.openReleases()))
		}
	}
	return 0
}
