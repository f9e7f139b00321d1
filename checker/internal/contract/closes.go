package contract

import (
	"slices"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file says when the client has to close a connection: after a fatal frame (moved, backoff, fatal, unmatched), to
// take back a cancelled acquire (cancel), and when something on it stalls (stall). During Close, the client need not
// read on, and checkShutDown takes over.

// checkFatalFrames reports each connection that stays open after a fatal frame.
func checkFatalFrames(v *check.View) {
	for i := range v.Conns {
		conn := &v.Conns[i]
		if !mustCloseForFrame(v, conn) || !v.HasReacted(conn.FatalAt) {
			continue
		}
		frame := v.FatalEvent(conn)
		note := "the client must close " + facts.ConnText(conn.ID) + " now, and does not"
		if conn.FatalRule == rule.Unmatched {
			named := facts.First(v.Calls, func(call *facts.Call) bool { return call.Name == facts.NameOf(frame) })
			note = "no request waits for this reply, but the connection stays open" + otherConnText(named, conn.ID)
		}
		omitReaction(v, conn.FatalRule, frame, facts.MarkOfKind(trace.ConnOpened), note)
	}
}

// mustCloseForFrame reports whether conn is up, and has delivered a fatal frame that the client has to read.
func mustCloseForFrame(v *check.View, conn *facts.Conn) bool {
	return conn.SawFatal() && !conn.Down && !conn.Torn && !conn.Tainted && !v.Shutdown.Called
}

// countClose counts the invariants that the client keeps by closing a connection.
func countClose(v *check.View) {
	switch conn := v.Conn; {
	case conn == nil:
	case mustCloseForFrame(v, conn):
		v.Count(conn.FatalRule)
	case conn.IsUsable() && !conn.Tainted && !v.Shutdown.Called:
		if start, since := oldestWork(v, conn); start != nil && v.MayHavePassed(since, patience(v)) {
			v.Count(rule.Stall)
		}
	}
}

// cancels requires the client to close the connection of an acquire that is both written and cancelled, because the
// protocol has no other way to take a request back. That is not judged if something else may have ended the call first:
// its reply, a timer or Close. The client may keep the connection after those.
type cancels struct {
	open []cancel `state:"unused: slack"`
}

type cancel struct {
	conn    trace.ConnID
	request facts.Name
	at      facts.Moment
	timeout facts.Moment // from when a timer may end the call
	event   facts.Mark
}

func (k *cancels) observe(v *check.View) {
	call := v.Call
	switch e := v.Event; {
	case call == nil || call.Release:
	case e.Kind == trace.CancelCalled && call.WaitsOn(call.Conn):
		k.open = append(k.open, cancel{call.Conn, call.Name, v.Now(), earliestTimeout(v, call), facts.MarkOf(e)})
	case e.Kind == trace.FrameWritten && call.Cancelled && !call.DoneBefore:
		// The cancel has raced with the write. The client has not held the request back, so it has to take it back.
		k.open = append(k.open, cancel{e.Conn, facts.NameOf(e), v.Now(), earliestTimeout(v, call), call.Cancel})
	}
}

func (k *cancels) check(v *check.View) {
	if len(k.open) == 0 {
		return
	}
	k.open = slices.DeleteFunc(k.open, func(c cancel) bool {
		if !v.HasReacted(c.at) {
			return false
		}
		// This may run long after the client has had to act, and a timer counts only if it may have fired by then.
		overdueFor := max(0, v.Now().Free-c.at.Free-v.Traits.Slack-facts.Resolution)
		raced := v.MayHavePassed(c.timeout, overdueFor) || v.Shutdown.Called

		conn := v.FindConn(c.conn)
		if !raced && v.FindRequest(c.conn, c.request) != nil && conn.IsUsable() && !conn.Tainted {
			omitReaction(v, rule.Cancel, v.EventOf(&c.event), facts.MarkOfKind(trace.FrameSent),
				"the request of the cancelled call was written, but its connection stays open")
		}
		return true
	})
}

func (k *cancels) copyFrom(src *cancels) { k.open = append(k.open[:0], src.open...) }

// checkStalls reports each connection that stays open although something on it has stalled for twice the client's
// longest timeout. A client may test a stalled connection first, which takes a timeout of its own.
func checkStalls(v *check.View) {
	for i := range v.Conns {
		conn := &v.Conns[i]
		limit := 2 * v.Traits.LongestTimeout
		if conn.Down || conn.Tainted || v.Shutdown.Called || !v.HasPassed(conn.DialedAt, limit) {
			continue
		}
		if start, since := oldestWork(v, conn); start != nil && v.HasPassed(since, limit) {
			v.Omit(rule.Stall, v.EventOf(start), facts.MarkOfKind(trace.DialStarted), "that stalls for %s, twice "+
				"the client's longest timeout, and the client does not close the connection", trace.Span(limit))
		}
	}
}

// oldestWork returns the event that has started the oldest work on conn which needs a timer of its own, and since when
// that work has been waiting. It returns nil if there is none. The request of a call needs no such timer: the client
// may end the call and keep the connection.
func oldestWork(v *check.View, conn *facts.Conn) (start *facts.Mark, since facts.Moment) {
	// The write of a real process is over once its socket has taken the bytes, however long the trace shows it as
	// pending.
	accepted := v.Traits.Sockets && conn.Write.Size > 0
	switch {
	case !conn.Greeted:
		return &conn.Dial, conn.DialedAt
	case conn.Writing && !accepted:
		return &conn.Write, conn.WriteAt
	}

	own := facts.First(v.Requests, func(req *facts.Request) bool {
		return req.Conn == conn.ID && req.Release && !v.GrantOf(req.Name).ReleaseCalled
	})
	if own == nil {
		return nil, since
	}
	// A client may take any reply for a sign of life.
	return &own.Frame, facts.Later(own.WrittenAt, conn.HeardAt)
}
