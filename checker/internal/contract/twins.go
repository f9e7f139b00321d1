package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/model/trace"
)

// This file lists the only checks that apply to a client that has had twins; see "Twins" in PROTOCOL.md.
//
// A check belongs here only if it never asks whether a release is a caller's or the client's own. A check of one call
// qualifies if it skips tainted calls, such as the caller's twin. A check does not qualify if it needs to know what is
// in the release lane, or that a call is undisturbed. Package policy, which tracks the lane throughout, does not run.

func (k *Checks) observeDespiteTwins(v *check.View, d *disturbance) {
	switch v.Event.Kind {
	case trace.OutcomeReached:
		checkReturnsOnce(v)
		if v.Call != nil {
			checkResult(v, d)
			checkClaimAboutSending(v)
			checkCommitted(v, d)
			checkGrantTerms(v)
			checkGrantNotReleased(v)
			checkRecovers(v)
			countReturn(v)
		}
	case trace.FrameWritten:
		checkWellFormed(v)
		checkNoResend(v)
		checkAcquireWanted(v)
		checkTerms(v)
		checkRelease(v)
	case trace.DialStarted:
		checkAddress(v, &k.hint)
		checkNoDialAfterClose(v)
	case trace.ConnClosed:
		countClose(v)
	}
	k.unwritten.observe(v)
	// As an optimization, the remaining checks skip routine events unless there is a new disturbance.
	if d.fresh || !v.IsRoutine() {
		k.cancels.observe(v)
		k.pace.observe(v)
		k.inactivity.observe(v)
	}
}

func (k *Checks) checkReactionsDespiteTwins(v *check.View) {
	checkCallsReact(v)
	checkFatalFrames(v)
	k.cancels.check(v)
	checkShutDown(v)
}

// CheckTimers reports operations that the client should have timed out by now.
func (k *Checks) CheckTimers(v *check.View) {
	k.cancels.check(v)
	checkStalls(v)
	checkCallsEnd(v)
	checkCloseEnds(v)
	checkLeavesFrozenNode(v)
	k.inactivity.check(v)
}
