package contract

import (
	"fmt"
	"strings"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file says when a call has to return: at once after its reply, its cancel or the end of its connection, by its
// caller's deadline, and in any case within a bound (returns). Which outcome it may have is checked elsewhere.

// checkReturnsOnce requires the call that returns to be open.
func checkReturnsOnce(v *check.View) {
	e := v.Event
	switch isClose := e.Op == trace.CloseOp && v.Shutdown.Called && !v.Shutdown.Returned; {
	case isClose && e.Outcome != trace.Closed:
		v.Fail(rule.Closes, v.Shutdown.Call, "Close has only one outcome, which is %v", trace.Closed)
	case isClose:
		v.Count(rule.Closes)
	case v.Call == nil:
		v.Fail(rule.Returns, facts.MarkOfKind(trace.OutcomeReached),
			"that call has returned already, or was never made")
	}
}

// countReturn counts the invariants that a call keeps by returning.
func countReturn(v *check.View) {
	call := v.Call
	if call.Tainted {
		return
	}
	v.Count(rule.Returns)
	if call.Cancelled && !call.Release {
		v.Count(rule.Cancel)
	}
	switch {
	case !call.Lost || call.Stage == facts.Answered:
	case call.Release:
		v.Count(rule.CloseProvesNothing)
	default: // This is when a client would be tempted to send the acquire again.
		v.Count(rule.EndsSent)
		v.Count(rule.NoResend)
	}
}

// checkCallsReact reports each call that does not return although an input has settled it. During Close, the client
// need not read on, and checkShutDown takes over.
func checkCallsReact(v *check.View) {
	if v.Shutdown.Called {
		return
	}
	for i := range v.Calls {
		call := &v.Calls[i]
		settled := call.Stage == facts.Answered || !call.Release && (call.Cancelled || call.Lost)
		if settled && !call.Tainted && v.HasReacted(call.ChangedAt) {
			checkCallReacts(v, call)
		}
	}
}

func checkCallReacts(v *check.View, call *facts.Call) {
	omit := func(i rule.Invariant, cause *trace.Event) {
		note := "the " + v.CallText(call) + " must return now, and does not" + slackText(v)
		v.OmitAll(i, doubtRules(call), cause, call.Called, note)
	}
	switch conn := v.FindConn(call.Conn); {
	case call.Stage == facts.Answered && !call.Lost && !call.AfterFatal && conn.IsUsable():
		// A shared release may be waiting for the reply to a request of its own.
		if !v.IsShared(call) {
			failUnusedReply(v, call)
		}
	case call.Release: // It may be sent again, and may go on after a cancel.
	case call.Lost && conn == nil:
		if v.HasReacted(v.EndedAt) {
			omit(rule.EndsSent, v.EventOf(&call.Ended))
		}
	case call.Cancelled && (conn == nil || !conn.Writing): // Only the end of its write tells whether it was sent.
		if v.HasReacted(call.CancelledAt) {
			omit(rule.Cancel, v.EventOf(&call.Cancel))
		}
	}
}

// failUnusedReply reports that call does not return although it has its reply. The trace does not show why, so the note
// has all that was special about the reply.
//
// A rule such as no-fifo gets the blame only if the reply was the first frame of its read. Otherwise the client may
// just as well have stopped reading before it, and to shrink a violation of no-fifo would keep a reordering that has
// nothing to do with the bug.
func failUnusedReply(v *check.View, call *facts.Call) {
	broken := facts.MostSpecific(call.ReplyRules)
	var special []string
	if call.ReplyPlace > 1 {
		broken = rule.Match
		special = append(special, fmt.Sprintf("is frame %d of the bytes that arrived together", call.ReplyPlace))
	}
	if call.ReplyRules.Has(rule.Busy) {
		broken = rule.Busy // A client that is about to retry looks the same, however the reply arrived.
	}
	if call.ReplyRules.Has(rule.NoFIFO) {
		special = append(special, "has overtaken the reply to an earlier request")
	}
	if call.ReplyRules.Has(rule.RegisterFirst) {
		special = append(special, "has come before the write of its request ended")
	}

	note := "the " + v.CallText(call) + " must return now, and does not"
	if special != nil {
		note += "; the reply " + strings.Join(special, ", and ")
	}
	v.OmitAll(broken, call.ReplyRules, v.EventOf(&call.Reply), call.Called, note+slackText(v))
}

// checkCallsEnd reports each call that has outlasted its caller's deadline, or any time that the client's timers could
// explain. It may spend its wait on finding a connection and then again at the server, and each of the stages around
// that may take a timeout: the search, the dial, the write and the reply.
func checkCallsEnd(v *check.View) {
	for i := range v.Calls {
		call := &v.Calls[i]
		limit := 2*(call.Wait+trace.Second) + 4*v.Traits.LongestTimeout
		switch {
		case call.Tainted:
		case v.HasPassed(call.Deadline, 0) && !mayWaitForTransport(v, call) && (!v.HasSlack() || !v.IsWriting()):
			v.Omit(rule.Returns, v.EventOf(&call.Called), call.Called,
				"the call does not return by its caller's deadline")
		case v.Event.Kind == trace.RunEnded:
			v.FailFor(call, rule.Returns, call.Called, "the %s never returns", v.CallText(call))
		case v.HasPassed(call.Start, limit) && !mayWaitForTransport(v, call):
			v.Omit(rule.Returns, v.EventOf(&call.Called), call.Called, "the call does not return within %s, which is "+
				"twice its wait and four times the client's longest timeout", trace.Span(limit))
		}
	}
}

// mayWaitForTransport reports whether call may be held up by a write that the client has given up, by closing its
// connection. Only the end of that write tells whether the request was sent, and the transport takes its time.
func mayWaitForTransport(v *check.View, call *facts.Call) bool {
	closing := facts.First(v.Conns, func(conn *facts.Conn) bool { return conn.Down && conn.Writing })
	return closing != nil || v.HasSlack() && !v.HasReacted(facts.Later(v.WroteAt, call.ChangedAt))
}
