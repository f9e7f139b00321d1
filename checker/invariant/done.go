package invariant

import (
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file is about calls whose context is done, that is cancelled, before they begin.

// cancel: An acquire whose context is done before the call is not sent. A release may be refused as well, or be carried
// out all the same. A client with trace.Traits.DetachedRelease has promised to carry it out.

// checkNotCancelledBefore forbids the acquire frame that is being written if its context was done before the call. call
// is the open call that it belongs to, or nil. Slack is no excuse, because the cancel cannot have raced with the write.
func (c *client) checkNotCancelledBefore(call *call) {
	if call != nil && call.doneBefore && !c.exemptTainted(call.tainted) {
		c.fail(rule.Cancel, call.called, "its context was done before the call, so it must not be sent")
	}
}

// exemptDoneRelease lets a release ignore a context that was done before the call, so as not to leave the lock held.
//
// For example, a caller's work is cancelled, and it releases its lock with the same context. The client sends the
// release and waits for R. Without the exemption, the rule "cancel" would require the call to return at once. The
// exemption ends with the call, which has the limits of any other release.
//
// Test trace: "passes by done-release" in testdata/done.txt.
func (c *client) exemptDoneRelease(call *call) bool {
	return c.exempt("done-release", call.release && call.doneBefore)
}

// noteOwedRelease keeps a copy of call, which returns, if the client owes its request all the same: it is a release
// whose context was done before the call, and the client declares DetachedRelease.
func (c *client) noteOwedRelease(call *call) {
	if !call.release || !call.doneBefore || !c.traits.DetachedRelease {
		return
	}
	owed := *call
	owed.cancelled = false // Otherwise mayFail would take the cancel for a cause to give up the request.
	c.owed = append(c.owed, owed)
}

// checkOwedReleases requires the client to write each release that noteOwedRelease has kept, as soon as a working
// connection is idle. It forgets those that are no longer owed.
func (c *client) checkOwedReleases() {
	if len(c.owed) == 0 {
		return
	}
	c.owed = slices.DeleteFunc(c.owed, func(call call) bool { return !c.isStillOwed(&call) })
	since, idle := c.idleSince()
	if !idle || !c.hasReacted(since) {
		return
	}
	due := first(c.owed, func(call *call) bool { return c.hasReacted(call.start) && !c.mayHoldBack(call) })
	if due == nil {
		return
	}
	working := markOfKind(trace.ReplyRead) // A reply is the evidence that the connection is working.
	c.failOmission(rule.Cancel, c.eventOf(&due.called), working, "its context was done before the call, and "+
		"the client never writes the request, although it declares that a cancelled release goes on")
}

// isStillOwed reports whether the request of an owed release is unwritten, and has had no cause to fail. Its call has
// returned, so nothing shows when the client gives it up. It is therefore taken to have failed as soon as it may.
func (c *client) isStillOwed(call *call) bool {
	if c.grants.find(call.name).written || c.closing {
		return false
	}
	if c.traits.FailsFast && c.mayNoticeAfter(c.lostAt, call.start) {
		return false // Such a client fails its unsent calls when it loses a connection.
	}
	return !c.mayFail(trace.NotSent, call)
}
