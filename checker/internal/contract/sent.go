package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the rules that depend on whether a request was sent: not-sent, no-resend, and the outcomes that
// ends-sent and cancel require.

// checkClaimAboutSending verifies what a call that ends without a result says about its request, and about its cause.
func checkClaimAboutSending(v *check.View) {
	e, call := v.Event, v.Call
	if call.Tainted || hasResult(v) {
		return
	}
	switch {
	case !call.Cancelled && (e.Outcome == trace.Cancelled || e.Cause == trace.CauseCancelled):
		v.FailAll(rule.Cancel, rule.JustifiedFailure.Set(), call.Called, "nobody has cancelled it")
	case e.Cause == trace.CauseClosed && !v.Shutdown.Called:
		v.Fail(rule.JustifiedFailure, call.Called, "that is not the cause: nobody has closed the client")
	}
	switch {
	case e.Outcome == trace.Indeterminate:
		checkMaybeSent(v)
	case claimsNotSent(v):
		checkNotSent(v)
	}
}

// claimsNotSent reports whether the outcome in the current event, which is no result, is true only if the request was
// not sent. Refused and Expired claim that the acquire is not granted, which the client can also know from a T or B.
func claimsNotSent(v *check.View) bool {
	denied := v.Call.Reply.Frame == wire.OpTimedOut || v.Call.Reply.Frame == wire.OpBusy
	return v.Event.Outcome == trace.NotSent || !v.Event.Outcome.InDoubt() && !denied
}

// checkNotSent verifies the claim that no request was sent. If one is still being written, unwritten has the verdict.
func checkNotSent(v *check.View) {
	call := v.Call
	if call.Repeated || v.IsShared(call) {
		return // The request may be that of another release.
	}
	if !call.Sent {
		v.Count(rule.NotSent)
		return
	}
	if v.Event.Outcome != trace.NotSent && (call.Stage == facts.Answered && !call.Lost || mayMistakeFrame(v)) {
		failMismatch(v, rule.NotSent.Set()) // The client seems to have taken some other frame for a denial.
		return
	}

	broken := rule.NotSent
	if call.Cancelled {
		broken = rule.Cancel
	} else if call.Lost && !call.Release {
		broken = rule.EndsSent
	}
	v.FailAll(broken, rule.NotSent.Set()|doubtRules(call), facts.MarkOfKind(trace.FrameSent),
		"the transport has accepted a byte of its request")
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

// cancelIf returns rule cancel for a cancelled call, because that rule then also specifies the call's outcome.
func cancelIf(cancelled bool) rule.Set {
	if cancelled {
		return rule.Cancel.Set()
	}
	return 0
}

// checkMaybeSent forbids the outcome Indeterminate if the client knows that nothing was sent.
func checkMaybeSent(v *check.View) {
	call := v.Call
	if call.MayBeSent() || call.Repeated || v.IsShared(call) || call.Reply.Kind != trace.Nothing {
		return
	}
	if call.Release && call.Cancelled {
		return // The client may go on with it.
	}
	// A client with slack has threads and buffers of its own, from which it cannot take a request back. So it may be in
	// doubt once it could have passed the request to a connection, whatever the trace shows.
	hasConn := facts.First(v.Conns, func(conn *facts.Conn) bool { return conn.Open }) != nil
	if v.HasSlack() && (hasConn || !v.Precedes(v.OpenUntil, call.Start)) {
		return
	}
	v.FailAll(rule.NotSent, cancelIf(call.Cancelled), call.Called, "no byte of its request was sent")
}

// checkNoResend forbids an acquire frame if its owner, or another request of its call, may have been sent before.
func checkNoResend(v *check.View) {
	e, call := v.Event, v.Call
	if v.ReusesID(e) {
		v.Fail(rule.Match, facts.MarkOfKind(trace.FrameSent), "a request with this ID still awaits its reply")
	}
	if e.Frame != wire.OpAcquire {
		return
	}
	switch owner, _ := v.OwnerOf(e.Owner.N); {
	case call != nil && call.Reply.Frame == wire.OpBusy:
		v.FailAll(rule.Busy, rule.NoResend.Set(), call.Reply, "the client retries after %v", call.Reply)
	case owner.Sent:
		v.Fail(rule.NoResend, facts.MarkOfKind(trace.FrameSent), "an acquire with this owner was sent before")
	case call != nil && call.MayBeSent():
		v.Fail(rule.NoResend, facts.MarkOfKind(trace.FrameWritten),
			"an earlier request of this call may have reached the server")
	case call != nil && call.Stage == facts.Answered:
		v.Fail(rule.NoResend, call.Reply, "%v has failed this call", call.Reply)
	}
}

// unwritten follows the calls that return before it is known whether their request is sent. The request must not be
// sent afterwards, unless the outcome has left that open, or has come from an unmatched reply: the request may be in a
// buffer from which the client cannot take it.
type unwritten struct {
	// acquires has those that have returned without a request. The trace shows no owner for them, so they go by their
	// key and their lease, by which the simulator tells the calls of a client apart.
	acquires facts.Table[returnedAcquire]
	// withdrawn has the requests in a pending write whose callers were told that they were not sent.
	withdrawn []withdrawal
}

type returnedAcquire struct {
	mayAppear bool // its frame may still be written
	cancelled bool `state:"report"`
}

type withdrawal struct {
	facts.Name
	cancelled bool `state:"report"`
}

func (k *unwritten) observe(v *check.View) {
	switch e := v.Event; e.Kind {
	case trace.OutcomeReached:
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

func (k *unwritten) recordReturn(v *check.View) {
	switch call := v.Call; {
	case !call.Release && call.Stage == facts.Queued && (!call.Sent || call.Tainted):
		tag := facts.Name{Key: call.Key, ID: uint64(facts.CeilSeconds(call.Lease))}
		a := k.acquires.Add(tag)
		a.mayAppear = a.mayAppear || call.Tainted || v.Event.Outcome.InDoubt() || hasResult(v)
		a.cancelled = call.Cancelled
	case call.Stage == facts.Writing && claimsNotSent(v) && !call.Tainted && !call.Repeated && !v.IsShared(call):
		k.withdrawn = append(k.withdrawn, withdrawal{call.Name, call.Cancelled})
	}
}

// checkAcquireWithoutCall checks an acquire frame that the simulator has attributed to no open call.
func (k *unwritten) checkAcquireWithoutCall(v *check.View) {
	e := v.Event
	returned := k.acquires.Find(facts.Name{Key: int32(e.Key), ID: uint64(facts.Millis(e.Lease))})
	switch owner, _ := v.OwnerOf(e.Owner.N); {
	case owner.Sent: // checkNoResend has reported it.
	case returned == nil:
		failUnknownAcquire(v)
	case !returned.mayAppear:
		k.withdrawn = append(k.withdrawn, withdrawal{facts.NameOf(e), returned.cancelled})
	}
}

// checkWithdrawn reports a withdrawn request if the current event shows that it was sent.
func (k *unwritten) checkWithdrawn(v *check.View) {
	w := facts.First(k.withdrawn, func(w *withdrawal) bool { return w.Name == v.Request.Name })
	if w == nil {
		return
	}
	if v.Event.Kind != trace.FrameUnsent {
		v.FailAll(rule.NotSent, cancelIf(w.cancelled), facts.MarkOfKind(trace.OutcomeReached),
			"its call has ended as if it had not been sent")
	}
	k.withdrawn = facts.Remove(k.withdrawn, w)
}

func (k *unwritten) copyFrom(src *unwritten) {
	k.acquires = append(k.acquires[:0], src.acquires...)
	k.withdrawn = append(k.withdrawn[:0], src.withdrawn...)
}

func (k *unwritten) encode(e *facts.Encoder) {
	e.Uints(uint64(len(k.acquires)), uint64(len(k.withdrawn)))
	for _, a := range k.acquires {
		e.Name(a.Name)
		e.Flags(a.Value.mayAppear)
	}
	for _, w := range k.withdrawn {
		e.Name(w.Name)
	}
}
