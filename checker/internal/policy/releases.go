package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks the releases of callers: those of one grant share a request (rule one-release), and a result tells
// how often that was sent (rule resent-n).

// hasJoined reports whether call is a release that surely has its request in common with the other open releases of its
// grant. The lane may have a request of its own, and a core that is full or closed may refuse the call instead.
func hasJoined(v View, call *facts.Call, r *room) bool {
	return call.Release && !v.GrantOf(call.Name).Orphaned && !r.mayBeFull(call) && !v.Shutdown.Called
}

// checkJoined requires a repeated release to tell the truth about whether the request that it has joined was sent. The
// contract cannot judge that, because another client may send a request for each.
func checkJoined(v View, r *room) {
	call := v.Call
	if !call.Repeated || !hasJoined(v, call, r) {
		return
	}
	v.Exercise(rule.OneRelease)
	if v.Event.Outcome == trace.NotSent && call.Sent {
		v.Fail(rule.OneRelease, facts.MarkOfKind(trace.FrameSent),
			"the transport has accepted a byte of a release of its grant, and that request is this call's too")
	}
}

// checkTries verifies how often the core says that it has sent a release. A call that has joined another may count the
// tries from before it was made.
func checkTries(v View) {
	e, call := v.Event, v.Call
	if !call.Release || e.Tries == 0 || call.Tainted || v.IsShared(call) {
		return
	}
	v.Exercise(rule.ResentN)
	sent := facts.MarkOfKind(trace.FrameSent)
	switch resent := e.Cause == trace.CauseResent; {
	case e.Tries != call.Tries:
		v.Fail(rule.ResentN, sent, "the core counts %d tries, and the trace shows %d", e.Tries, call.Tries)
	case e.Outcome == trace.NotFound && resent != (call.Tries > 1):
		v.Fail(rule.ResentN, sent, "the release was sent %d times, and only after more than one may an earlier try "+
			"have freed the lock", call.Tries)
	}
}

// cancelledRelease requires a release to return in the step of its cancel, unless its request is being written. If no
// other call waits for that request, the core has to close the connection, too.
type cancelledRelease struct {
	cancel facts.Mark   // the cancel of this step, if there is one
	op     trace.OpID   // the call that has to return, or 0
	conn   trace.ConnID // the connection to close, or 0
}

func (k *cancelledRelease) observe(v View, r *room) {
	call := v.Call
	if v.Event.Kind != trace.CancelCalled || call == nil || call.Tainted || !hasJoined(v, call, r) {
		return
	}
	v.Exercise(rule.OneRelease)
	k.cancel = facts.MarkOf(v.Event)
	if call.Stage != facts.Writing && !awaitsWriteEnd(v, call) {
		k.op = call.Op
	}
	joined := facts.First(v.Calls, func(other *facts.Call) bool { return other != call && other.Name == call.Name })
	if call.WaitsOn(call.Conn) && joined == nil {
		k.conn = call.Conn
	}
}

func (k *cancelledRelease) check(v View) {
	if k.op == 0 && k.conn == 0 {
		return
	}
	if call := v.FindCall(k.op); call != nil && !call.Tainted {
		v.Omit(rule.OneRelease, v.EventOf(&k.cancel), call.Called,
			"the %s must return now, and does not", v.CallText(call))
	}
	if conn := v.FindConn(k.conn); mustRead(v, conn) {
		v.Omit(rule.OneRelease, v.EventOf(&k.cancel), facts.MarkOfKind(trace.FrameSent),
			"the request of the cancelled call was written, but its connection stays open")
	}
	*k = cancelledRelease{}
}
