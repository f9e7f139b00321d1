// Package contract checks what binds every client: the rules and the guarantees of client/PROTOCOL.md. It knows no
// design and no exact timer, only the bounds in [trace.Traits]. There are three kinds of checks.
//
// Safety holds always, and needs no timeout:
//
//	results.go    a result is that of the call's reply, and agrees with what the server has committed
//	sent.go       NotSent and Indeterminate are true, and no acquire is sent twice
//	requests.go   a request is well-formed, and asks for what its caller has asked for
//	releases.go   no token is guessed, and no lock in use is released
//
// A reaction is owed within a generous bound: the slack after an input, or a multiple of the longest timeout:
//
//	returns.go    a call returns
//	closes.go     a connection is closed
//	shutdown.go   Close ends everything
//	orphans.go    a grant that no caller gets is released
//	races.go      also if it has raced with a cancel or a timer, unless the connection is closed
//	dials.go      the next dial follows the hint, and comes after a pause
//	progress.go   the client keeps dialing, and gets past broken nodes
//
// No harm is demanded only for a call that nothing has disturbed, or that has its reply:
//
//	disturbance.go  what that means
//	harm.go         no needless failure, close or delay
//
// Where two inputs race, the answer to either passes, but one is owed. Where the trace cannot tell which request is
// whose, the contract does not judge. A sweep has thousands of other cases in which it can. So a false alarm is never
// repaired by a special case: either an assumption was wrong and the check has to demand less, or a disturbance is
// missing.
//
// Package facts defines the terms, and records all that more than one check needs. Each check has its own state, if it
// has any, and copies and encodes that itself.
package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/model/trace"
)

// Checks has the state of the checks for one client. The zero value is that at the start of a run.
type Checks struct {
	disturbance disturbance
	unwritten   unwritten
	cancels     cancels
	orphans     orphans
	racedGrant  racedGrant
	hint        hint
	pause       pause
	pace        pace       `state:"unused: hundreds of dials"`
	search      search     `state:"unused: healthy periods"`
	standstill  standstill `state:"unused: calls long after the latest dial"`
	delay       delay
}

// Observe checks an event of the client. Reports lead with the first failure, so of two checks that detect the same
// mistake, the more specific comes first.
func (k *Checks) Observe(v *check.View) {
	d := &k.disturbance
	d.update(v)

	switch v.Event.Kind {
	case trace.OutcomeReached:
		checkReturnsOnce(v)
		if v.Call != nil {
			checkResult(v, d)
			checkClaimAboutSending(v)
			checkCommitted(v, d)
			checkFailure(v, d)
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
		checkNeedlessClose(v, d)
		countClose(v)
	case trace.ReplyRead:
		countKept(v, d)
	}
	k.unwritten.observe(v)
	k.orphans.observe(v, d)
	k.racedGrant.observe(v, &k.orphans)
	// To save time, the remaining checks do not see a routine event, unless it comes with a new disturbance.
	if d.fresh || !v.IsRoutine() {
		k.cancels.observe(v)
		k.hint.observe(v, d)
		k.pause.observe(v, d)
		k.pace.observe(v)
		k.search.observe(v)
		k.standstill.observe(v)
		k.delay.observe(v, d)
	}

	d.record(v)
}

// CheckReactions reports what the client has had to do within its slack, and has not done.
func (k *Checks) CheckReactions(v *check.View) {
	checkCallsReact(v)
	checkFatalFrames(v)
	k.cancels.check(v)
	checkShutDown(v)
	k.orphans.check(v)
	k.racedGrant.check(v)
	k.delay.check(v, &k.disturbance)
}

// CheckTimers reports what the client has had to give up by now, and has not.
func (k *Checks) CheckTimers(v *check.View) {
	checkStalls(v)
	checkCallsEnd(v)
	checkCloseEnds(v)
	checkLeavesFrozenNode(v)
	k.standstill.check(v)
}

// CopyFrom makes k equal to src. It reuses the receiver's memory.
func (k *Checks) CopyFrom(src *Checks) {
	k.disturbance = src.disturbance
	k.unwritten.copyFrom(&src.unwritten)
	k.cancels.copyFrom(&src.cancels)
	k.orphans.copyFrom(&src.orphans)
	k.hint, k.pause, k.pace = src.hint, src.pause, src.pace
	k.racedGrant, k.search, k.standstill, k.delay = src.racedGrant, src.search, src.standstill, src.delay
}

// Encode encodes the state of the checks.
func (k *Checks) Encode(e *facts.Encoder) {
	k.disturbance.encode(e)
	k.unwritten.encode(e)
	k.orphans.encode(e)
	k.racedGrant.encode(e)
	k.hint.encode(e)
	k.pause.encode(e)
	k.delay.encode(e)
}
