package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// outcomeMonitor checks each outcome against the bytes that were accepted, the replies that were read, and the grants
// that were committed.
//
// It skips a caller's release of a token that the client may also release as an orphan, because it cannot tell which
// of the two requests a reply answers.
type outcomeMonitor struct {
	firstFailure
	clients [trace.MaxClients]client
}

// client is what the monitor knows about one client.
type client struct {
	conn          trace.ConnID // the connection whose replies count, or 0
	calls         []call
	attempts      []attempt
	orphans       []uint64 // tokens of grants that were read but matched no call
	unmatchedStep int64    // the last step in which an unmatched reply was read
}

// call is an operation that has no outcome yet. With op 0, it is a pending request without a caller: the leader
// check, or an acquire whose caller's deadline has passed.
type call struct {
	op    trace.OpID
	frame wire.Op // the request; OpNone for Close
	lease uint32  // the lease in an acquire's frame
	key   int16
	id    uint64       // a release's token, or an acquire's owner once it was written
	conn  trace.ConnID // the connection on which the request was last written
	sent  bool         // whether the transport accepted a byte of the request
	reply reply
}

// reply is the first matching reply that the client read for a call.
type reply struct {
	frame wire.Op // OpNone if no reply was read
	token uint64
	// droppable is set if an unmatched reply preceded this one in the same read (rule rest-dropped).
	droppable bool
}

// attempt records what happened to one owner.
type attempt struct {
	owner  uint64
	sent   bool   // whether the transport accepted a byte of its acquire
	forged bool   // whether a forged reply named it
	token  uint64 // the token that the server granted to it, or 0
}

// replyOutcomes maps a reply to the outcome that it reports.
var replyOutcomes = [...]trace.Outcome{
	wire.OpGranted:  trace.Granted,
	wire.OpTimedOut: trace.TimedOut,
	wire.OpBusy:     trace.Busy,
	wire.OpReleased: trace.Released,
	wire.OpNotFound: trace.NotFound,
}

// settles reports whether a reply of this type settles a request.
func settles(frame wire.Op) bool { return int(frame) < len(replyOutcomes) && replyOutcomes[frame] != 0 }

func (m *outcomeMonitor) Reset(Config) { m.CopyFrom(&outcomeMonitor{}) }

func (m *outcomeMonitor) Wants(kind trace.Kind) bool {
	switch kind {
	case trace.AcquireCalled, trace.ReleaseCalled, trace.CloseCalled, trace.OutcomeReached, trace.DialStarted,
		trace.FrameWritten, trace.FrameSent, trace.ReplyRead, trace.ConnClosed, trace.ConnEnded, trace.ClientCrashed,
		trace.ReplyForged, trace.LockGranted, trace.RunEnded:
		return true
	}
	return false
}

func (m *outcomeMonitor) Observe(e *trace.Event) {
	switch e.Kind {
	case trace.ReplyForged, trace.LockGranted:
		if e.Owner.Client == trace.None {
			return
		}
		a := m.clients[e.Owner.Client].attempt(e.Owner.N)
		if e.Kind == trace.ReplyForged {
			a.forged = true
		} else {
			a.token = e.Token
		}
	case trace.RunEnded:
		for i := range m.clients {
			for _, k := range m.clients[i].calls {
				if k.op != 0 {
					m.fail(e, NeverSettled, trace.AcquireCalled, "the %s has no outcome",
						trace.OperationText(int16(i), k.op))
				}
			}
		}
	case trace.OutcomeReached:
		m.checkOutcome(e, &m.clients[e.Client])
	default:
		c := &m.clients[e.Client]
		if e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire && c.attempt(e.Owner.N).sent {
			m.fail(e, OwnerSentAgain, trace.FrameSent, "an acquire with this owner was already sent")
		}
		c.observe(e)
	}
}

// checkOutcome checks the outcome of a call, and forgets the call.
func (m *outcomeMonitor) checkOutcome(e *trace.Event, c *client) {
	i := slices.IndexFunc(c.calls, func(k call) bool { return k.op == e.Op && k.op != 0 })
	if i < 0 {
		m.fail(e, SettledTwice, trace.OutcomeReached, "it already has an outcome, or was never called")
		return
	}
	k := c.calls[i]
	if k.frame == wire.OpAcquire && k.sent && k.conn == c.conn && k.reply.frame == wire.OpNone {
		c.calls[i].op = 0 // its reply may still come (rule deadline)
	} else {
		c.calls = slices.Delete(c.calls, i, i+1)
	}
	if k.frame == wire.OpRelease && slices.Contains(c.orphans, k.id) {
		return
	}

	claimsReply := slices.Contains(replyOutcomes[:], e.Outcome)
	switch r := k.reply; {
	case r.frame == 0 && claimsReply:
		m.fail(e, NoSuchReply, trace.FrameWritten, "no reply to it was read")
	case r.frame != 0 && (claimsReply || !r.droppable) && !k.replyReports(e):
		read := trace.Event{Kind: trace.ReplyRead, Frame: r.frame, Key: k.key, Token: r.token}
		m.fail(e, ReplyIgnored, trace.ReplyRead, "its reply was read: %s, for a lease of %d ms", read.Label(), k.lease)
	case k.sent && e.Outcome == trace.NotSent:
		m.fail(e, NotSentAfterByte, trace.FrameSent, "a byte of it was accepted")
	}
	if k.frame != wire.OpAcquire || !claimsReply {
		return
	}

	switch a := c.attempt(k.id); {
	case a.forged:
		// The client cannot know that the reply contradicts the commit.
	case e.Outcome == trace.Granted && a.token != e.Token:
		m.fail(e, NotCommitted, trace.LockGranted, "the server granted it token %s", trace.NumberText(a.token))
	case e.Outcome != trace.Granted && a.token != 0:
		m.fail(e, DeniedAfterGrant, trace.LockGranted, "the server granted it token %s", trace.NumberText(a.token))
	}
}

// replyReports returns whether the outcome in e is the one that the call's reply carries.
func (k *call) replyReports(e *trace.Event) bool {
	return replyOutcomes[k.reply.frame] == e.Outcome &&
		(e.Outcome != trace.Granted || k.reply.token == e.Token && k.lease == e.Lease)
}

func (c *client) observe(e *trace.Event) {
	switch e.Kind {
	case trace.AcquireCalled:
		c.calls = append(c.calls, call{op: e.Op, frame: wire.OpAcquire, key: e.Key})
	case trace.ReleaseCalled:
		k := call{op: e.Op, frame: wire.OpRelease, key: e.Key, id: e.Token}
		for i := range c.calls {
			if other := &c.calls[i]; other.frame == wire.OpRelease && other.key == k.key && other.id == k.id {
				k.conn = other.conn // both calls share one request (rule one-release)
			}
		}
		c.calls = append(c.calls, k)
	case trace.CloseCalled:
		c.calls = append(c.calls, call{op: e.Op})
		c.setConn(0) // a closed client reads nothing more
	case trace.DialStarted:
		c.setConn(e.Conn)
	case trace.ConnClosed, trace.ConnEnded:
		if c.conn == e.Conn {
			c.setConn(0)
		}
	case trace.ClientCrashed:
		c.conn = 0
		c.calls = c.calls[:0]
	case trace.FrameWritten:
		c.frameWritten(e)
	case trace.FrameSent:
		c.frameSent(e)
	case trace.ReplyRead:
		c.replyRead(e)
	}
}

// setConn changes the current connection, and forgets the requests without a caller on the previous one.
func (c *client) setConn(conn trace.ConnID) {
	c.conn = conn
	c.calls = slices.DeleteFunc(c.calls, func(k call) bool { return k.op == 0 })
}

func (c *client) frameWritten(e *trace.Event) {
	if e.LeaderCheck {
		c.calls = append(c.calls, call{frame: e.Frame, key: e.Key, id: e.Token, conn: e.Conn})
		return
	}

	for i := range c.calls {
		k := &c.calls[i]
		switch {
		case e.Frame == wire.OpAcquire && k.op == e.Op:
			k.id = e.Owner.N
			k.lease = e.Lease
		case e.Frame != wire.OpRelease || !k.matches(e):
			continue
		}
		k.conn = e.Conn
		k.reply = reply{}
	}
}

func (c *client) frameSent(e *trace.Event) {
	if e.Frame == wire.OpAcquire {
		c.attempt(e.Owner.N).sent = true
	}
	for i := range c.calls {
		if k := &c.calls[i]; k.conn == e.Conn && k.matches(e) {
			k.sent = true
		}
	}
}

func (c *client) replyRead(e *trace.Event) {
	if c.conn != e.Conn || !settles(e.Frame) {
		return
	}

	matched, claimed := false, false
	for i := len(c.calls) - 1; i >= 0; i-- {
		k := &c.calls[i]
		if k.conn != e.Conn || k.reply.frame != wire.OpNone || !k.matches(e) {
			continue
		}
		matched = true
		if k.op == 0 {
			c.calls = slices.Delete(c.calls, i, i+1)
			continue
		}
		claimed = true
		k.reply = reply{frame: e.Frame, token: e.Token, droppable: c.unmatchedStep == e.Step}
	}

	if !matched {
		c.unmatchedStep = e.Step
	}
	if !claimed && e.Frame == wire.OpGranted {
		c.orphans = append(c.orphans, e.Token)
	}
}

// matches reports whether the frame in e is the call's request or a reply to it (rule match).
func (k *call) matches(e *trace.Event) bool {
	switch e.Frame {
	case wire.OpAcquire, wire.OpGranted, wire.OpTimedOut, wire.OpBusy:
		return k.frame == wire.OpAcquire && k.key == e.Key && e.Owner == trace.Owner{Client: e.Client, N: k.id}
	case wire.OpRelease, wire.OpReleased, wire.OpNotFound:
		return k.frame == wire.OpRelease && k.key == e.Key && k.id == e.Token
	}
	return false
}

// attempt returns the record of an owner, adding one if needed. Most lookups are for recent owners.
func (c *client) attempt(owner uint64) *attempt {
	for i := len(c.attempts) - 1; i >= 0; i-- {
		if c.attempts[i].owner == owner {
			return &c.attempts[i]
		}
	}
	c.attempts = append(c.attempts, attempt{owner: owner})
	return &c.attempts[len(c.attempts)-1]
}

func (m *outcomeMonitor) CopyFrom(src Monitor) {
	from := src.(*outcomeMonitor)
	m.failure = from.failure
	for i := range m.clients {
		c, s := &m.clients[i], &from.clients[i]
		c.conn = s.conn
		c.calls = append(c.calls[:0], s.calls...)
		c.attempts = append(c.attempts[:0], s.attempts...)
		c.orphans = append(c.orphans[:0], s.orphans...)
		c.unmatchedStep = s.unmatchedStep
	}
}

// AppendState omits settled attempts, so that the model checker merges states that differ only in their past. It also
// omits each call's connection, which the client's own state contains.
func (m *outcomeMonitor) AppendState(_ trace.Time, dst []byte) []byte {
	for i := range m.clients {
		c := &m.clients[i]
		dst = appendFlags(dst, m.failure != nil, c.conn != 0)
		dst = append(dst, byte(len(c.calls)), byte(len(c.orphans)))
		for _, k := range c.calls {
			dst = append(dst, byte(k.frame), byte(k.key), byte(k.reply.frame))
			dst = appendFlags(dst, k.sent, k.reply.droppable)
			dst = appendUints(dst, uint64(k.op), k.id, uint64(k.lease))
			if k.frame == wire.OpAcquire && k.conn != 0 {
				a := c.attempt(k.id)
				dst = appendFlags(dst, a.sent, a.forged)
				dst = appendUints(dst, a.token)
			}
		}
		dst = appendUints(dst, c.orphans...)
	}
	return dst
}
