package contract

import (
	"fmt"
	"strings"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// This file checks what the client writes: only valid frames (fatal), only acquires that are wanted (cancel, closes),
// and with the lock, the wait and the lease that their callers have asked for (terms).

// checkWellFormed forbids a malformed frame and a wrong digest.
func checkWellFormed(v *check.View) {
	e := v.Event
	// A client that overlooks a malformed challenge answers it with a wrong digest. That one mistake is reported when
	// the client does not close the connection.
	if e.Frame != wire.OpNone || v.Conn == nil || v.Conn.SawFatal() || v.Conn.Tainted {
		return
	}
	opened := facts.MarkOfKind(trace.ConnOpened)
	switch {
	case e.WrongDigest && !v.Conn.Challenged:
		v.FailAll(rule.Fatal, rule.Handshake.Set(), opened, "the connection has not delivered its challenge yet")
	case e.WrongDigest:
		note := fmt.Sprintf("that is not the digest for the challenge of this connection and a secret of %d bytes",
			v.SecretSize)
		if earlier := v.LastAdmitted(); earlier != 0 {
			note += "; the node did accept the client's digest on " + facts.ConnText(earlier)
		} else {
			note += " (see client/PROTOCOL.md)"
		}
		v.FailAll(rule.Fatal, rule.Handshake.Set(), opened, "%s", note)
	case e.Offset > 0 && v.HasTextFrames(): // The digest is at offset 0, and only requests follow it.
		v.Fail(rule.Fatal, opened, "that is no valid request: %s", requestFlaw(e.Word))
	default:
		v.Fail(rule.Fatal, opened, "a client writes the digest of the challenge, then only valid requests")
	}
}

// requestFlaw says why the bytes at the start of data are no request of wire 0.3.
func requestFlaw(data []byte) string {
	switch _, err := wire03.ParseRequest(data, new(wire.Message)); err {
	case wire.ErrOp:
		return "its first byte is neither A nor R"
	case wire.ErrLease:
		return "its lease is 0"
	case wire.ErrKey:
		return "what follows its header is not a key of 1 to 128 bytes of UTF-8 without a space or CR"
	}
	return "it has no line feed within the size of a frame"
}

// checkAcquireWanted forbids the frame of an acquire that the client has had to refuse from the start.
func checkAcquireWanted(v *check.View) {
	call := v.Call
	if v.Event.Frame != wire.OpAcquire || call == nil || call.Tainted {
		return
	}
	if call.DoneBefore {
		v.Fail(rule.Cancel, call.Called, "its context was done before the call, so it must not be sent")
	}
	if isAfterClose(v, call) {
		v.Fail(rule.Closes, v.Shutdown.Call, "the %s was called after Close, and has to be refused", v.CallText(call))
	}
}

// checkTerms compares an acquire frame with what its caller has asked for.
func checkTerms(v *check.View) {
	if v.Event.Frame == wire.OpAcquire && v.Call != nil {
		v.Count(rule.Terms)
		compareTerms(v, v.Call)
	}
}

// compareTerms reports the first difference between the acquire frame in the current event and call, if there is one.
func compareTerms(v *check.View, call *facts.Call) (same bool) {
	switch e := v.Event; {
	case int32(e.Key) != call.Key:
		v.Fail(rule.Terms, call.Called, "the caller asked for %s, and the frame names %s",
			keyText(v, int16(call.Key)), lockText(v))
	case !acceptsLease(call, e.Lease):
		v.FailAll(rule.Terms, rule.Seconds.Set(), call.Called,
			"the caller asked for a lease of %s, and the frame says %d ms", trace.Span(call.Lease), e.Lease)
	case e.Wait == 0 && !v.HasTryLock():
		v.Fail(rule.Terms, call.Called, "the caller asked for a wait of %s, and the frame says 0, which waits forever",
			trace.Span(call.Wait))
	case !acceptsWait(v, call, facts.Millis(e.Wait)):
		v.Fail(rule.Terms, call.Called, "the caller asked for a wait of %s, %s ago, and the frame says %d ms",
			trace.Span(call.Wait), trace.Span(v.Highest-call.Start.Reading), e.Wait)
	default:
		return true
	}
	return false
}

// acceptsLease reports whether a lease of ms milliseconds is the one that call has asked for. It may be rounded up as
// far as to whole seconds.
func acceptsLease(call *facts.Call, ms uint32) bool {
	return call.Lease <= facts.Millis(ms) && facts.Millis(ms) <= facts.CeilSeconds(call.Lease)
}

// acceptsWait reports whether a frame for call may have the given wait. It may be shortened by the time that the call
// has spent, and so that the reply can come before the caller's deadline. The wire counts whole seconds, and a second
// more or less does no harm, so any way of rounding will do.
func acceptsWait(v *check.View, call *facts.Call, wait trace.Time) bool {
	if call.Wait == 0 && v.HasTryLock() {
		return wait == 0
	}
	left := call.Start.Reading + call.Wait - v.Highest
	untilDeadline := call.Deadline.Reading - v.Highest
	untilDeadline -= v.Traits.LongestTimeout + untilDeadline/100 // for the reply, and the server's drift
	return min(left, untilDeadline)-trace.Second <= wait && wait <= facts.CeilSeconds(call.Wait)+trace.Second
}

// checkGrantTerms checks what a grant reports: the lease that its caller has asked for, and for how long it is valid,
// if the client says that at all. The lease may have begun as soon as the request was written.
func checkGrantTerms(v *check.View) {
	e, call := v.Event, v.Call
	if e.Outcome != trace.Granted {
		return
	}
	if !acceptsLease(call, e.Lease) {
		v.Fail(rule.Terms, call.Called, "the caller asked for a lease of %s, and its grant says %d ms",
			trace.Span(call.Lease), e.Lease)
	}
	// While a clock catches up after it was set back, the trace does not show how long the client was held up.
	if e.Deadline == 0 || call.Conn == 0 || call.Tainted || v.Reading < v.Highest {
		return
	}

	// The client may have been held up between working out the validity and returning.
	owner, _ := v.OwnerOf(call.ID)
	if excess := v.Reading + e.Deadline - owner.LeaseEnds; excess > facts.Resolution+v.RecentDelay() {
		v.Fail(rule.Terms, facts.MarkOfKind(trace.FrameWritten),
			"that is %s too long: the lease may have begun as soon as the request was written", trace.Span(excess))
	}
}

// failUnknownAcquire reports an acquire frame that belongs to no call. For most clients, the simulator finds the call
// of a frame by its key and its lease, so one of those is probably wrong. The report compares the frame with the call
// that the client has most likely meant.
func failUnknownAcquire(v *check.View) {
	call := likelyCall(v)
	switch {
	case call == nil:
		failWithClosestCall(v, rule.Terms, trace.AcquireCalled, "no caller is waiting to send an acquire")
	case compareTerms(v, call):
		// So this is a client that tells the simulator which call has which owner, and it has written another owner.
		v.Fail(rule.Terms, call.Called, "it differs from the %s in its owner: the client has given %s to no open call",
			v.CallText(call), v.Event.OwnerText())
	}
}

// likelyCall returns the unsent acquire that the frame in the current event resembles most, or nil if there is none. Of
// equally likely calls, it returns the oldest.
func likelyCall(v *check.View) (likely *facts.Call) {
	best := -1
	for i := range v.Calls {
		call := &v.Calls[i]
		if call.Release || !call.NeedsRequest() {
			continue
		}
		if n := resemblance(v, call); n > best || n == best && call.Start.Step < likely.Start.Step {
			likely, best = call, n
		}
	}
	return likely
}

// resemblance says how much the acquire frame in the current event looks like the request of call. The same key counts
// most, and then the same lease. After that comes the number of bytes that the keys share, since a client that mangles
// a key usually leaves some of it.
func resemblance(v *check.View, call *facts.Call) (n int) {
	const leaseWeight = wire03.MaxKey + 1 // more than any number of shared bytes
	e := v.Event
	if call.Key == int32(e.Key) {
		return 2 * leaseWeight
	}
	if facts.CeilSeconds(call.Lease) == facts.Millis(e.Lease) {
		n = leaseWeight
	}

	if int(call.Key) >= len(v.KeyNames) {
		return n
	}
	written := string(e.Word)
	if e.Key != trace.None {
		written = v.KeyNames[e.Key]
	}
	for _, b := range []byte(written) {
		if strings.IndexByte(v.KeyNames[call.Key], b) >= 0 {
			n++
		}
	}
	return n
}

// lockText names the lock of the frame in the current event, which the workload may not know.
func lockText(v *check.View) string {
	if v.Event.Key == trace.None {
		return "the unknown key " + trace.Quote(v.Event.Word)
	}
	return keyText(v, v.Event.Key)
}

// keyText names a lock of the workload as traces do. If the caller spells it differently, it adds that spelling.
func keyText(v *check.View, key int16) string {
	name := trace.KeyText(key)
	if int(key) < len(v.KeyNames) && v.KeyNames[key] != name {
		return "lock " + name + " (" + trace.Quote([]byte(v.KeyNames[key])) + ")"
	}
	return "lock " + name
}
