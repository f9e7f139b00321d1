package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks the rules that depend on whether a request was sent. A failed call must accurately report whether
// its request may have reached the server (rules not-sent, ends-sent and cancel), and an acquire must never be sent
// twice (rule no-resend).

// checkClaimAboutSending verifies that a failed call accurately reports why it failed and whether its request was sent.
func checkClaimAboutSending(v *check.View) {
	e, call := v.Event, v.Call
	if call.Tainted || hasResult(v) {
		return
	}
	switch {
	case !call.Cancelled && (e.Outcome == trace.Cancelled || e.Cause == trace.CauseCancelled):
		v.FailAll(rule.Cancel, rule.JustifiedFailure.Set(), call.Called, "the call was never cancelled")
	case e.Cause == trace.CauseClosed && !v.Shutdown.Called:
		v.Fail(rule.JustifiedFailure, call.Called, "the reported cause is wrong: Close was never called")
	}
	switch {
	case e.Outcome == trace.Indeterminate:
		checkMaybeSent(v)
	case claimsNotSent(v):
		checkNotSent(v)
	}
}

// claimsNotSent reports whether the failed call's outcome implies that its request was never sent. NotSent always does.
// Refused and Expired mean that the lock was not granted, so they also count unless the server replied "timed-out" or
// "busy".
func claimsNotSent(v *check.View) bool {
	denied := v.Call.Reply.Frame == wire.OpTimedOut || v.Call.Reply.Frame == wire.OpBusy
	return v.Event.Outcome == trace.NotSent || !v.Event.Outcome.InDoubt() && !denied
}

// mayShareRequest reports whether the current call's request may belong to another release of the same grant.
func mayShareRequest(v *check.View) bool { return v.Call.Repeated || v.Call.Shared }

// checkNotSent verifies a call's claim that its request was not sent. If the write is still pending,
// unwritten.checkWithdrawn verifies the claim later.
func checkNotSent(v *check.View) {
	call := v.Call
	if mayShareRequest(v) {
		return
	}
	if !call.Sent {
		v.Count(rule.NotSent)
		return
	}
	if v.Event.Outcome != trace.NotSent && (call.Stage == facts.Answered && !call.Lost || mayMistakeFrame(v)) {
		// The call reports a denial that its request did not get, so the client has apparently misread a frame.
		failMismatch(v, rule.NotSent.Set())
		return
	}

	broken := rule.NotSent
	if call.Cancelled {
		broken = rule.Cancel
	} else if call.Lost && !call.Release {
		broken = rule.EndsSent
	}
	v.FailAll(broken, rule.NotSent.Set()|doubtRules(call), facts.RefOfKind(trace.FrameSent),
		"the transport accepted at least one byte of its request")
}

// doubtRules returns the rules that require a sent acquire to end as Indeterminate.
func doubtRules(call *facts.Call) (rules rule.Set) {
	if call.Release || !call.Sent || call.Stage == facts.Answered {
		return 0
	}
	rules = cancelIf(call.Cancelled)
	if call.Lost {
		rules |= rule.EndsSent.Set()
	}
	return rules
}

// cancelIf returns a set containing the "cancel" rule if cancelled is true, and the empty set otherwise.
func cancelIf(cancelled bool) rule.Set {
	if cancelled {
		return rule.Cancel.Set()
	}
	return 0
}

// checkMaybeSent rejects an Indeterminate outcome if the client must know that nothing was sent.
func checkMaybeSent(v *check.View) {
	call := v.Call
	if call.MayBeSent() || mayShareRequest(v) || call.Reply.Kind != trace.Nothing {
		return
	}
	if call.Release {
		return // The release may still be sent in the background, so Indeterminate is accurate.
	}
	// A client that works asynchronously may hand a request to an internal thread or buffer and be unable to take it
	// back. Such a client may report Indeterminate whenever a connection was available, even if the trace shows no
	// write.
	hasConn := facts.Any(v.Conns, func(conn *facts.Conn) bool { return conn.Open })
	if v.HasSlack() && (hasConn || !v.Precedes(v.OpenUntil, call.Start)) {
		return
	}
	v.FailAll(rule.NotSent, cancelIf(call.Cancelled), call.Called, "no byte of its request was sent")
}

// checkNoResend verifies that the client never resends an acquire that may have reached the server. Two requests count
// as the same acquire if they share an owner ID or belong to the same call.
func checkNoResend(v *check.View) {
	e, call := v.Event, v.Call
	if v.ReusesID(e) {
		v.Fail(rule.Match, facts.RefOfKind(trace.FrameSent), "a request with this ID still awaits its reply")
	}
	if e.Frame != wire.OpAcquire {
		return
	}
	switch owner, _ := v.OwnerOf(e.Owner.N); {
	case call != nil && call.Reply.Frame == wire.OpBusy:
		v.FailAll(rule.Busy, rule.NoResend.Set(), call.Reply, "the client retried after %v", call.Reply)
	case owner.Sent:
		v.Fail(rule.NoResend, facts.RefOfKind(trace.FrameSent), "an acquire with this owner was already sent")
	case call != nil && call.MayBeSent():
		v.Fail(rule.NoResend, facts.RefOfKind(trace.FrameWritten),
			"an earlier request for this call may have reached the server")
	case call != nil && call.Stage == facts.Answered:
		v.Fail(rule.NoResend, call.Reply, "this call had already failed with %v", call.Reply)
	}
}

// unwritten verifies that the client never sends a request after reporting it as not sent.
//
// Calls that return an unknown outcome or the result of a stray reply are exempt. Their requests may already be
// buffered and can still go out later. A cancelled request, however, must not move to a connection dialed later.
type unwritten struct {
	// acquires holds the acquire calls that returned before their requests were written. We don't know their owner IDs
	// yet, so we identify the calls by key and lease, as the simulator does.
	acquires facts.Table[returnedAcquire]
	// withdrawn holds requests that are part of a pending write but were already reported to their callers as not sent.
	withdrawn []withdrawal
}

type returnedAcquire struct {
	mayAppear bool  // the client is still allowed to write the request
	claim     claim `state:"report"`

	// leftAt is when a cancelled call last returned without a claim. Its request may be in the buffer of a connection
	// that was dialed by then, but must not move to a later one.
	leftAt facts.Moment `state:"unexplored: no scope's client has slack"`
}

type withdrawal struct {
	facts.MatchKey
	claim claim `state:"report"`
}

// A claim is the return of a call whose outcome rules out sending its request.
type claim struct {
	returned  facts.EventRef
	cancelled bool
}

func claimOf(v *check.View) claim { return claim{facts.RefTo(v.Event), v.Call.Cancelled} }

func (k *unwritten) observe(v *check.View) {
	switch e := v.Event; e.Kind {
	case trace.OutcomeReached:
		if v.Call != nil && v.Call.Sent && !v.Call.Release {
			k.forgetClaim(v.Call)
		}
		if v.Call != nil && (!hasResult(v) || v.MayTakeUnmatched(e)) {
			k.recordReturn(v)
		}
	case trace.FrameWritten:
		if e.Frame == wire.OpAcquire && v.Call == nil {
			k.checkAcquireWithoutCall(v)
		}
	case trace.FrameSent, trace.FrameUnsent, trace.ReplyRead:
		if len(k.withdrawn) > 0 && v.Request != nil {
			k.checkWithdrawn(v)
		}
	}
}

// recordReturn remembers a returning call whose request may still go out. The call either failed, or took its result
// from an unmatched reply, which says nothing about the write.
func (k *unwritten) recordReturn(v *check.View) {
	switch call := v.Call; call.Stage {
	case facts.Queued:
		mayBeUnwritten := !call.Sent || call.Tainted
		// A request that appears after a refusal belongs to no call, even if the outcome was Failed.
		if !call.Release && mayBeUnwritten && !refusesInvalidCall(v) {
			k.recordAcquire(v, call)
		}
	case facts.Writing:
		if !hasResult(v) && claimsNotSent(v) && !call.Tainted && !mayShareRequest(v) {
			k.withdrawn = append(k.withdrawn, withdrawal{call.MatchKey, claimOf(v)})
		}
	}
}

// termsOf returns the key of an acquire in unwritten.acquires.
func termsOf(call *facts.Call) facts.MatchKey {
	return facts.MatchKey{Key: call.Key, ID: uint64(facts.CeilSeconds(call.Lease))}
}

// forgetClaim drops the claim of an earlier acquire with the same key and lease as call, which was sent. Another frame
// with them is still a violation, but more likely a copy of call's request, so the earlier outcome is no evidence.
func (k *unwritten) forgetClaim(call *facts.Call) {
	if a := k.acquires.Find(termsOf(call)); a != nil && !a.mayAppear && a.leftAt.Step == 0 {
		k.acquires.Delete(termsOf(call))
	}
}

func (k *unwritten) recordAcquire(v *check.View, call *facts.Call) {
	a := k.acquires.Add(termsOf(call))
	a.claim = claimOf(v)
	inDoubt := v.Event.Outcome.InDoubt()
	leftInBuffer := inDoubt && call.Cancelled && v.HasSlack()
	if leftInBuffer {
		a.leftAt = v.Now()
	}
	if call.Tainted || hasResult(v) || inDoubt && !leftInBuffer {
		a.mayAppear = true
	}
}

// checkAcquireWithoutCall checks an acquire frame that the simulator could not attribute to an open call.
func (k *unwritten) checkAcquireWithoutCall(v *check.View) {
	e := v.Event
	if owner, _ := v.OwnerOf(e.Owner.N); owner.Sent {
		return // Already reported by checkNoResend.
	}
	returned := k.acquires.Find(facts.MatchKey{Key: int32(e.Key), ID: uint64(facts.Millis(e.Lease))})
	switch {
	case returned == nil:
		failUnknownAcquire(v)
	case returned.mayAppear: // The call is tainted, or its outcome did not rule out a later write.
	case returned.leftAt.Step != 0:
		if v.Conn != nil && v.Precedes(returned.leftAt, v.Conn.DialedAt) {
			v.Fail(rule.Cancel, facts.RefOfKind(trace.CancelCalled),
				"its call was cancelled and returned before this connection was dialed")
		}
	default:
		k.withdrawn = append(k.withdrawn, withdrawal{facts.MatchKeyOf(e), returned.claim})
	}
}

// checkWithdrawn reports a withdrawn request if the current event shows that it was sent.
func (k *unwritten) checkWithdrawn(v *check.View) {
	w := facts.First(k.withdrawn, func(w *withdrawal) bool { return w.MatchKey == v.Request.MatchKey })
	if w == nil {
		return
	}
	if v.Event.Kind != trace.FrameUnsent {
		v.FailAll(rule.NotSent, cancelIf(w.claim.cancelled), w.claim.returned,
			"its call had already ended as %v, so this request must not be sent", w.claim.returned.Outcome)
	}
	k.withdrawn = facts.Remove(k.withdrawn, w)
}

func (k *unwritten) copyFrom(src *unwritten) {
	k.acquires = append(k.acquires[:0], src.acquires...)
	k.withdrawn = append(k.withdrawn[:0], src.withdrawn...)
}

func (k *unwritten) encode(e *facts.Encoder) {
	e.Uint(uint64(len(k.acquires)), uint64(len(k.withdrawn)))
	for _, a := range k.acquires {
		e.MatchKey(a.MatchKey)
		e.Bool(a.Value.mayAppear)
	}
	for _, w := range k.withdrawn {
		e.MatchKey(w.MatchKey)
	}
}
