package invariant

import (
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// cancel: An acquire whose context is done before the call is not sent. A release may be refused as well, or be carried
// out all the same. A client with trace.Traits.DetachedRelease has promised to carry it out.

// checkNotDone applies to an acquire frame. call is the open call that it belongs to, or nil. Slack is no excuse here,
// because the cancel cannot have raced with the write.
func (c *client) checkNotDone(call *call) {
	if call != nil && call.doneBefore && !c.exemptTainted(call.tainted) {
		c.fail(rule.Cancel, call.called, "its context was done before the call, so it must not be sent")
	}
}

// exemptDoneRelease applies to a release whose context was done before the call. The client may ignore that context,
// so as not to leave the lock held. The call then has the limits of any other release.
func (c *client) exemptDoneRelease(call *call) bool {
	return c.exempt("done-release", call.release && call.doneBefore)
}

// noteDoneRelease applies to a call that returns. If it is a release whose request has to go on without it,
// checkDetached watches over a copy of the call.
func (c *client) noteDoneRelease(call *call) {
	if !call.release || !call.doneBefore || !c.traits.DetachedRelease {
		return
	}
	detached := *call
	detached.cancelled = false // that is no cause to give up the request
	c.owed = append(c.owed, detached)
}

// checkDetached requires the request of a detached release as checkPrompt does that of an open call.
func (c *client) checkDetached() {
	if len(c.owed) == 0 {
		return
	}
	c.owed = slices.DeleteFunc(c.owed, func(call call) bool { return !c.owesRequest(&call) })
	since, idle := c.idleSince()
	if !idle || !c.hasReacted(since) {
		return
	}
	due := first(c.owed, func(call *call) bool { return c.hasReacted(call.start) && !c.mayHoldBack(call) })
	if due != nil {
		c.omit(rule.Cancel, c.eventOf(&due.called), some(trace.ReplyRead), "its context was done before the call, and "+
			"the client never writes the request, although it declares that a cancelled release goes on")
	}
}

// owesRequest reports whether the request of a detached release is unwritten, and has had no cause to fail. Nothing
// shows when such a request fails, so it is taken to have failed as soon as it may.
func (c *client) owesRequest(call *call) bool {
	if c.grants.find(call.name).written || c.closing {
		return false
	}
	lost := c.traits.FailsFast && c.lostAt.running+c.traits.Slack > call.start.running
	return !lost && !c.mayFail(trace.NotSent, call)
}
