package invariant

import (
	"math/bits"
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// An obligation is a reaction that an event requires of the client: to return a call, or to close a connection. Whether
// it is exempt is decided when it is met or overdue.
type obligation struct {
	rules  Set          // all that require it
	op     trace.OpID   // the call to return, or 0
	conn   trace.ConnID // the connection to close, or 0
	cancel cancellation // for rule cancel
	since  moment

	readEarly bool // the client has read the reply that imposed it while a thread was preempted

	event mark   // what imposed it
	word  [2]int // the bounds of that event's Word in client.words
}

// A cancellation is what an obligation to close a connection keeps of the cancelled call, which may return meanwhile.
type cancellation struct {
	request  name
	op       trace.OpID
	deadline moment
}

// mustReturn requires call to return because of the current event.
func (c *client) mustReturn(rules Set, call *call) { c.impose(obligation{rules: rules, op: call.op}) }

// mustClose requires the client to close conn because of the current frame, which it need not read beyond.
func (c *client) mustClose(by rule.Invariant, conn *conn) {
	if !conn.sawFatalFrame() {
		c.impose(obligation{rules: only(by), conn: conn.id})
	}
	c.recordFatalFrame(conn, by)
}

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

// meet ends the obligations to return a call or to close a connection. One of the two is 0.
func (c *client) meet(op trace.OpID, conn trace.ConnID) {
	for i := len(c.obligations) - 1; i >= 0; i-- {
		if o := &c.obligations[i]; o.op == op && o.conn == conn {
			c.countAll(c.testedBy(o), c.isExempt(o) || c.wasMetLoosely(o))
			c.obligations = slices.Delete(c.obligations, i, i+1)
		}
	}
}

// wasMetLoosely reports whether the current event meets an obligation that a reply has imposed, but late or without
// passing that reply on. Unless that is reported as a violation, exemptBehindWrite or mayIgnoreReply has allowed it.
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

func (c *client) countAll(rules Set, exempt bool) {
	for ; rules != 0; rules &= rules - 1 {
		c.count(rule.Invariant(bits.TrailingZeros64(uint64(rules))), exempt)
	}
}

func (c *client) isOverdue(o *obligation) bool {
	if o.event.kind == trace.ReplyRead {
		return c.hasRead(c.conn(o.event.conn), o.since)
	}
	return c.hasReacted(o.since)
}

func (c *client) isExempt(o *obligation) bool {
	switch {
	case c.exemptClosing():
		return true
	case o.conn != 0:
		conn := c.conn(o.conn)
		return c.exemptTainted(conn.tainted) || c.isExemptFromCancelClose(o) || c.exemptClaimedStray(conn)
	}

	call := c.call(o.op)
	switch {
	case c.exemptTainted(call.tainted):
		return true
	case o.rules == only(rule.Cancel):
		return c.exemptDetached(call) || c.exemptWriteInDoubt(call, o) || c.exemptSharedWrite(call)
	case c.exemptOwnRequest(call):
		return true
	}
	return o.event.kind == trace.ReplyRead && (c.exemptUnread(call) || c.exemptLaterReply(call, o))
}

func (c *client) reportNeglected(o *obligation) {
	e := c.eventOf(&o.event)
	e.Word = c.words[o.word[0]:o.word[1]]
	switch broken := mostSpecific(o.rules); {
	case o.op != 0:
		call := c.call(o.op)
		c.omit(broken, e, call.called, "the %s must return now, and does not", c.callText(call))
	case broken == rule.Cancel:
		c.omit(broken, e, some(trace.FrameSent), "the cancelled request was sent, but its connection stays open")
	case broken == rule.Unmatched:
		c.omit(broken, e, some(trace.ConnOpened), "no request waits for this reply, but the connection stays open")
	default:
		c.omit(broken, e, some(trace.ConnOpened), "the client must close connection %s now, and does not",
			trace.NumberText(uint64(o.conn)))
	}
}

// mostSpecific returns the one of several rules to blame for a mishandled reply.
func mostSpecific(rules Set) rule.Invariant {
	for _, i := range [...]rule.Invariant{rule.RegisterFirst, rule.Busy, rule.Values, rule.NoFIFO} {
		if rules&only(i) != 0 {
			return i
		}
	}
	return rule.Invariant(bits.TrailingZeros64(uint64(rules)))
}

// hasRead reports whether the client has had time to react to what conn delivered at m. conn is nil if it has ended.
func (c *client) hasRead(conn *conn, m moment) bool {
	return c.hasReacted(m) && (conn == nil || !c.exemptBehindWrite(conn))
}

// exemptBehindWrite applies to what a connection delivers while it is being written. A client with slack may read and
// write on one thread, as most do during the handshake. It ends one slack after the write.
func (c *client) exemptBehindWrite(conn *conn) bool {
	return c.exempt("behind-write", c.hasSlack() && (conn.writing || !c.hasReacted(conn.idleAt)))
}

// exemptClosing applies to the calls and connections of a client that is being closed, which may drop all its work. If
// it drains, that begins only when the time for Close is up. The guarantee closes limits how long they last.
func (c *client) exemptClosing() bool { return c.exempt("closing", c.closing && !c.isDraining()) }
