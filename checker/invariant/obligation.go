package invariant

import (
	"math/bits"
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// An obligation is a reaction that an event requires of the client: to return a call, or to close a connection. Whether
// it is exempt is decided only when it is met or overdue, because later events may lift it.
type obligation struct {
	rules  Set          // the rules that require the reaction
	op     trace.OpID   // the call to return, or 0
	conn   trace.ConnID // the connection to close, or 0
	cancel cancellation // set if a cancel requires the close
	since  moment       // when the obligation was imposed

	readEarly bool // the client has read the reply that imposed it while one of its threads was preempted

	event mark   // the event that imposed it
	word  [2]int // the bounds in client.words of a copy of that event's Word
}

// A cancellation is what an obligation to close a connection keeps of the cancelled call, which may return meanwhile.
type cancellation struct {
	request  name
	op       trace.OpID
	deadline moment
}

// mustReturn requires call to return because of the current event.
func (c *client) mustReturn(rules Set, call *call) { c.impose(obligation{rules: rules, op: call.op}) }

// mustClose requires the client to close conn because of the current frame, and makes that a fatal frame: the client
// need not read what follows it. Only the first fatal frame of a connection imposes an obligation.
func (c *client) mustClose(by rule.Invariant, conn *conn) {
	if !conn.sawFatalFrame() {
		c.impose(obligation{rules: only(by), conn: conn.id})
	}
	c.recordFatalFrame(conn, by)
}

// impose adds o as an obligation that the current event imposes. A report may quote the event's Word, so impose copies
// that to a buffer, which it reuses to avoid allocations.
func (c *client) impose(o obligation) {
	if len(c.obligations) == 0 {
		c.words = c.words[:0]
	}
	o.word[0] = len(c.words)
	c.words = append(c.words, c.event.Word...)
	o.word[1] = len(c.words)
	o.since = c.now()
	o.event = markOf(c.event)
	c.obligations = append(c.obligations, o)
}

// meetReturn ends the obligations to return call, which is returning.
func (c *client) meetReturn(call *call) {
	c.meetAll(func(o *obligation) bool { return o.op == call.op })
}

// meetClose ends the obligations to close conn, which is going down.
func (c *client) meetClose(conn *conn) {
	c.meetAll(func(o *obligation) bool { return o.conn == conn.id })
}

// meetAll ends the obligations for which isMet is true, and counts their occasions.
func (c *client) meetAll(isMet func(*obligation) bool) {
	for i := len(c.obligations) - 1; i >= 0; i-- {
		if o := &c.obligations[i]; isMet(o) {
			c.countAll(c.testedBy(o), c.isExempt(o) || c.wasMetLoosely(o))
			c.obligations = slices.Delete(c.obligations, i, i+1)
		}
	}
}

// wasMetLoosely reports whether the current event meets o, an obligation that a reply has imposed, in a way that only
// an exemption permits. Either the client is late (see exemptBehindWrite), or the call returns an outcome that ignores
// the reply (see mayIgnoreReply). The answer affects only the Score, where the occasion then counts as exempt. If no
// exemption applies, another check reports the violation.
func (c *client) wasMetLoosely(o *obligation) bool {
	passedOver := c.event.Kind == trace.OutcomeReached && c.event.Outcome.InDoubt()
	return o.event.kind == trace.ReplyRead && (passedOver || c.hasReacted(o.since))
}

// checkObligations ends the obligations that are overdue, and reports those that are not exempt.
func (c *client) checkObligations() {
	for i := 0; i < len(c.obligations); {
		o := &c.obligations[i]
		if !c.isOverdue(o) {
			i++
			continue
		}
		if c.isExempt(o) {
			c.countAll(c.testedBy(o), true)
		} else {
			c.reportNeglected(o)
		}
		c.obligations = slices.Delete(c.obligations, i, i+1)
	}
}

// countAll counts an occasion for each of the rules.
func (c *client) countAll(rules Set, exempt bool) {
	for ; rules != 0; rules &= rules - 1 {
		c.count(rule.Invariant(bits.TrailingZeros64(uint64(rules))), exempt)
	}
}

// isOverdue reports whether the client has had the time to meet o.
func (c *client) isOverdue(o *obligation) bool {
	if o.event.kind == trace.ReplyRead {
		return c.hadTimeToRead(c.conn(o.event.conn), o.since)
	}
	return c.hasReacted(o.since)
}

// isExempt reports whether an exemption lifts o.
func (c *client) isExempt(o *obligation) bool {
	switch {
	case c.exemptClosing():
		return true
	case o.conn != 0:
		return c.isCloseExempt(o)
	}
	return c.isReturnExempt(o)
}

// isCloseExempt reports whether an exemption lifts o, an obligation to close a connection.
func (c *client) isCloseExempt(o *obligation) bool {
	conn := c.conn(o.conn)
	return c.exemptTainted(conn.tainted) || c.isExemptFromCancelClose(o) || c.exemptClaimedStray(conn)
}

// isReturnExempt reports whether an exemption lifts o, an obligation to return a call.
func (c *client) isReturnExempt(o *obligation) bool {
	call := c.call(o.op)
	switch {
	case c.exemptTainted(call.tainted):
		return true
	case o.rules == only(rule.Cancel):
		// A cancelled call needs no reply, so the exemptions below, which let a call wait for one, are not for it.
		return c.exemptDetachedRelease(call) || c.exemptWriteInDoubt(call, o) || c.exemptSharedWrite(call)
	case c.exemptOwnRequest(call):
		return true
	case o.event.kind == trace.ReplyRead:
		return c.exemptUnread(call) || c.exemptLaterReply(call, o)
	}
	return false
}

// reportNeglected reports that the client has not met o in time.
func (c *client) reportNeglected(o *obligation) {
	e := c.eventOf(&o.event)
	e.Word = c.words[o.word[0]:o.word[1]]
	switch broken := mostSpecific(o.rules); {
	case o.op != 0:
		call := c.call(o.op)
		c.failOmission(broken, e, call.called, "the %s must return now, and does not", c.callText(call))
	case broken == rule.Cancel:
		c.failOmission(broken, e, markOfKind(trace.FrameSent),
			"the cancelled request was sent, but its connection stays open")
	case broken == rule.Unmatched:
		c.failOmission(broken, e, markOfKind(trace.ConnOpened),
			"no request waits for this reply, but the connection stays open")
	default:
		c.failOmission(broken, e, markOfKind(trace.ConnOpened), "the client must close connection %s now, and does not",
			trace.NumberText(uint64(o.conn)))
	}
}

// mostSpecific returns the rule to blame if the client neglects what several rules require. For example, a B that it
// ignores breaks both match and busy, and is reported under busy.
func mostSpecific(rules Set) rule.Invariant {
	for _, i := range [...]rule.Invariant{rule.RegisterFirst, rule.Busy, rule.Values, rule.NoFIFO} {
		if rules&only(i) != 0 {
			return i
		}
	}
	return rule.Invariant(bits.TrailingZeros64(uint64(rules)))
}

// hadTimeToRead reports whether the client has had time to react to what conn delivered at m. conn is nil if the
// connection has ended.
func (c *client) hadTimeToRead(conn *conn, m moment) bool {
	return c.hasReacted(m) && (conn == nil || !c.exemptBehindWrite(conn))
}

// exemptBehindWrite lets a client with slack put off reading from conn while a write on conn is in progress. The client
// may read and write on one thread, as most do during the handshake.
//
// For example, a write blocks for a second, and an unmatched T arrives meanwhile. The client reads the T when the write
// has ended, and closes the connection only then. That would be reported as a violation of unmatched. The exemption
// ends one slack after the write.
//
// Test trace: "passes by behind-write" in testdata/replies.txt.
func (c *client) exemptBehindWrite(conn *conn) bool {
	return c.exempt("behind-write", c.hasSlack() && (conn.writing || !c.hasReacted(conn.idleAt)))
}

// exemptClosing lets a client drop all its work once Close has been called: it need not use replies, react to frames or
// release orphans. For a client that drains, this begins only when the time for draining is over.
//
// For example, a caller calls Close, and then the T for an open acquire arrives. The client has stopped reading, and so
// does not return the acquire as TimedOut. That would be reported as a reply that was ignored. The exemption lasts as
// long as the client's calls and connections, which the guarantee "closes" requires to end in time.
//
// Test trace: "passes by closing" in testdata/replies.txt.
func (c *client) exemptClosing() bool { return c.exempt("closing", c.closing && !c.isDraining()) }
