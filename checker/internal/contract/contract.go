// Package contract checks a trace against the rules and guarantees in client/PROTOCOL.md, which apply to every client.
// It assumes nothing about a client's design or timers beyond the bounds in [trace.Traits]. There are three kinds of
// checks.
//
// Safety checks always apply and involve no timeouts:
//
//	results.go    a call's result matches its reply and the server's committed state
//	sent.go       NotSent and Indeterminate are accurate, and no acquire is sent twice
//	requests.go   a request is well-formed and matches its caller's arguments
//	releases.go   no token is guessed, and no lock in use is released
//
// Reaction checks require the client to act within a generous time limit. The limit is either the client's declared
// reaction time (its slack) or a multiple of its longest timeout:
//
//	returns.go    calls return
//	closes.go     broken connections are closed
//	cancels.go    a cancelled acquire is withdrawn
//	shutdown.go   Close ends all calls and connections
//	orphans.go    a grant that reaches no caller is released
//	races.go      a grant that races with a cancellation or timeout is released, or its connection is closed
//	dials.go      dials follow leader hints and back off after errors, and traffic is bounded
//	progress.go   the client keeps dialing and moves on from broken nodes
//
// No-harm checks apply to a call only if its reply has arrived or nothing has gone wrong (the call is "undisturbed"):
//
//	disturbance.go  defines when a call is undisturbed
//	harm.go         the client does not fail or delay a call, or close its connection, without reason
//
// When two inputs race, the client may act as if either came first, but it must react to one of them. Once the trace
// cannot show whether a release is a caller's or the client's own, only some checks apply; see [Checks.Observe].
//
// Do not fix a false alarm by adding a special case. Either the check assumes too much and should be relaxed, or the
// list in disturbance.go is incomplete.
//
// Package facts defines the terms used here and records the state that checks share. A check with private state is
// responsible for copying and encoding it.
//
// The trace examples in checker/invariant/testdata test this package.
package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/model/trace"
)

// Checks holds the state of the contract checks for one client. The zero value is ready for a new run.
type Checks struct {
	disturbance disturbance
	unwritten   unwritten
	cancels     cancels
	orphans     orphans
	racedGrant  racedGrant
	hint        hint
	pause       pause
	pace        pace       `state:"unexplored: no scope dials often enough to reach the limit"`
	search      search     `state:"unexplored: every scope is one endless fault burst"`
	inactivity  inactivity `state:"unexplored: no scope is idle long enough to reach the limit"`
	delay       delay
}

// Observe checks one client event. The order of the checks matters because a report highlights the first failure. If
// two checks can detect the same mistake, the more specific one runs first.
//
// Observe and CheckReactions stop halfway for a client that has had twins; see "Twins" in PROTOCOL.md. A check belongs
// in the first half only if it never asks whether a release is a caller's or the client's own. A check of one call
// qualifies if it skips tainted calls, such as the caller's twin. A check does not qualify if it needs to know what is
// in the release lane, or that a call is undisturbed. Package policy, which tracks the lane throughout, does not run
// after twins at all.
func (k *Checks) Observe(v *check.View) {
	d := &k.disturbance
	d.update(v, &k.cancels)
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
	if v.HadTwins {
		return
	}

	switch kind := v.Event.Kind; {
	case kind == trace.OutcomeReached && v.Call != nil:
		checkFailure(v, d)
	case kind == trace.ConnClosed:
		checkNeedlessClose(v, d)
	case kind == trace.ReplyRead:
		countKept(v, d)
	}
	k.orphans.observe(v, d)
	k.racedGrant.observe(v, &k.orphans)
	if d.fresh || !v.IsRoutine() {
		k.hint.observe(v, d)
		k.pause.observe(v, d)
		k.search.observe(v)
		k.delay.observe(v, d)
	}
	d.record(v)
}

// CheckReactions reports required actions that the client failed to take within its slack.
func (k *Checks) CheckReactions(v *check.View) {
	checkCallsReact(v)
	checkFatalFrames(v)
	k.cancels.check(v)
	checkShutDown(v)
	if !v.HadTwins {
		k.orphans.check(v)
		k.racedGrant.check(v)
		k.delay.check(v, &k.disturbance)
	}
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

// CopyFrom copies src into k, reusing k's buffers.
func (k *Checks) CopyFrom(src *Checks) {
	k.disturbance = src.disturbance
	k.unwritten.copyFrom(&src.unwritten)
	k.cancels.copyFrom(&src.cancels)
	k.orphans.copyFrom(&src.orphans)
	k.hint, k.pause, k.pace = src.hint, src.pause, src.pace
	k.racedGrant, k.search, k.inactivity, k.delay = src.racedGrant, src.search, src.inactivity, src.delay
}

// Encode encodes the state of the checks.
func (k *Checks) Encode(e *facts.Encoder) {
	k.disturbance.encode(e)
	k.unwritten.encode(e)
	k.cancels.encode(e)
	k.orphans.encode(e)
	k.racedGrant.encode(e)
	k.hint.encode(e)
	k.pause.encode(e)
	k.delay.encode(e)
}
