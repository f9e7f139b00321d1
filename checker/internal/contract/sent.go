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
	switch {
	case call.Tainted || hasResult(v):
	case !call.Cancelled && (e.Outcome == trace.Cancelled || e.Cause == trace.CauseCancelled):
		v.Fail(rule.Cancel, call.Called, "nobody has cancelled it")
	case e.Cause == trace.CauseClosed && !v.Shutdown.Called:
		v.Fail(rule.JustifiedFailure, call.Called, "that is not the cause: nobody has closed the client")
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
	if v.Event.Outcome != trace.NotSent && (call.Stage == facts.Answered || v.Input.Kind == trace.ReplyRead) {
		failMismatch(v) // The client seems to have taken some other frame for a denial.
		return
	}

	broken := rule.NotSent
	if call.Cancelled {
		broken = rule.Cancel
	} else if call.Lost && !call.Release {
		broken = rule.EndsSent
	}
	v.Fail(broken, facts.MarkOfKind(trace.FrameSent), "the transport has accepted a byte of its request")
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
	v.Fail(rule.NotSent, call.Called, "no byte of its request was sent")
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
		v.Fail(rule.Busy, call.Reply, "the client retries after %v", call.Reply)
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
	// key and their lease, by which the simulator tells the calls of a client apart. The value says whether the frame
	// may still appear.
	acquires facts.Table[bool]
	// withdrawn has the requests in a pending write whose callers were told that they were not sent.
	withdrawn []facts.Name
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
		mayAppear := k.acquires.Add(tag)
		*mayAppear = *mayAppear || call.Tainted || v.Event.Outcome.InDoubt() || hasResult(v)
	case call.Stage == facts.Writing && claimsNotSent(v) && !call.Tainted && !call.Repeated && !v.IsShared(call):
		k.withdrawn = append(k.withdrawn, call.Name)
	}
}

// checkAcquireWithoutCall checks an acquire frame that the simulator has attributed to no open call.
func (k *unwritten) checkAcquireWithoutCall(v *check.View) {
	e := v.Event
	mayAppear := k.acquires.Find(facts.Name{Key: int32(e.Key), ID: uint64(facts.Millis(e.Lease))})
	switch owner, _ := v.OwnerOf(e.Owner.N); {
	case owner.Sent: // checkNoResend has reported it.
	case mayAppear == nil:
		failUnknownAcquire(v)
	case !*mayAppear:
		k.withdrawn = append(k.withdrawn, facts.NameOf(e))
	}
}

// checkWithdrawn reports a withdrawn request if the current event shows that it was sent.
func (k *unwritten) checkWithdrawn(v *check.View) {
	name := facts.First(k.withdrawn, func(name *facts.Name) bool { return *name == v.Request.Name })
	if name == nil {
		return
	}
	k.withdrawn = facts.Remove(k.withdrawn, name)
	if v.Event.Kind != trace.FrameUnsent {
		v.Fail(rule.NotSent, facts.MarkOfKind(trace.OutcomeReached), "its call has ended as if it had not been sent")
	}
}

func (k *unwritten) copyFrom(src *unwritten) {
	k.acquires = append(k.acquires[:0], src.acquires...)
	k.withdrawn = append(k.withdrawn[:0], src.withdrawn...)
}

func (k *unwritten) encode(e *facts.Encoder) {
	e.Uints(uint64(len(k.acquires)), uint64(len(k.withdrawn)))
	for _, a := range k.acquires {
		e.Name(a.Name)
		e.Flags(a.Value)
	}
	for _, name := range k.withdrawn {
		e.Name(name)
	}
}
