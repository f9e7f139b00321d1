package invariant

import (
	"fmt"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A duty is something that a rule requires of the client within its slack.
type duty struct {
	rule    rule.Invariant
	action  action
	subject uint64      // the connection to close, or the call to return
	due     trace.Time  // slow clock
	event   trace.Event `state:"report"` // what imposed it, without its Word
	word    [2]int      `state:"report"` // the bounds of that Word in client.words
}

// An action is what a client can be required to do.
type action uint8

const (
	toWait action = iota
	toClose
	toReturn
	toRelease
	toDial
)

// A cause is the summary of an earlier event that a violation refers to.
type cause struct {
	at    trace.Time `state:"lossy"`
	step  int64      `state:"lossy"`
	token uint64     `state:"lossy"`
	key   int16      `state:"lossy"`
	kind  trace.Kind `state:"lossy"`
	frame wire.Op
}

func causeOf(e *trace.Event) cause {
	return cause{at: e.At, step: e.Step, token: e.Token, key: e.Key, kind: e.Kind, frame: e.Frame}
}

// String returns a noun phrase, such as `the reply "busy a" at 1.500000 s`.
func (c cause) String() string {
	var what string
	switch {
	case c.kind == trace.CancelCalled:
		what = "the cancel"
	case c.kind == trace.BytesReceived:
		what = "the start of a valid frame"
	case c.frame == wire.OpNone:
		what = "the malformed frame"
	case c.key == trace.None:
		what = fmt.Sprintf("the frame %q", c.frame)
	default:
		e := trace.Event{Frame: c.frame, Key: c.key, Token: c.token}
		what = fmt.Sprintf("the reply %q", e.Label())
	}
	return what + " at " + trace.Seconds(c.at) + " s"
}

// mustClose requires the client to close n because of the current event.
func (c *client) mustClose(rule rule.Invariant, n *conn) {
	if c.reads(n) {
		c.demand(rule, toClose, uint64(n.id))
	}
}

// mustReturn requires k to return because of the current event.
func (c *client) mustReturn(rule rule.Invariant, k *call) {
	if !k.suspect && !k.ambiguous && !c.closing {
		c.demand(rule, toReturn, uint64(k.op))
	}
}

func (c *client) demand(rule rule.Invariant, a action, subject uint64) {
	c.exercise(rule)
	if len(c.duties) == 0 {
		c.words = c.words[:0]
	}
	start := len(c.words)
	c.words = append(c.words, c.event.Word...)
	c.duties = append(c.duties, duty{
		rule: rule, action: a, subject: subject, due: c.soon(), event: *c.event, word: [2]int{start, len(c.words)},
	})
	c.duties[len(c.duties)-1].event.Word = nil
}

// closingFrame returns the unfulfilled duty to close a connection because of a frame, or nil.
func (c *client) closingFrame(conn trace.ConnID) *duty {
	for i := range c.duties {
		if d := &c.duties[i]; d.action == toClose && d.subject == uint64(conn) && d.event.Kind == trace.ReplyRead {
			return d
		}
	}
	return nil
}

// discharge removes the duties that are fulfilled or no longer apply.
func (c *client) discharge(a action, subject uint64) {
	for i := len(c.duties) - 1; i >= 0; i-- {
		if d := &c.duties[i]; d.action == a && d.subject == subject {
			c.duties = append(c.duties[:i], c.duties[i+1:]...)
		}
	}
}

// waive removes the duty to close a connection that one rule has imposed.
func (c *client) waive(rule rule.Invariant, conn trace.ConnID) {
	c.duties = slices.DeleteFunc(c.duties, func(d duty) bool {
		return d.rule == rule && d.action == toClose && d.subject == uint64(conn)
	})
}

// checkDuties reports what was due before a time on the slow clock.
func (c *client) checkDuties(now trace.Time) {
	for i := range c.duties {
		if d := &c.duties[i]; d.due < now && !c.behindWrite(d) {
			c.neglected(d)
			break
		}
	}
	for i := range c.orphans {
		o := &c.orphans[i]
		o.owed = o.owed && !c.mayTryUnseen()
		if o.owed && o.next != toWait && o.due < now {
			c.orphanOverdue(o)
		}
	}
}

// mayTryUnseen reports whether the one try that a client owes an orphan may be stuck behind a stalled write. A client
// that connects to every node can choose any of its connections for it.
func (c *client) mayTryUnseen() bool {
	return c.config.Traits.EveryNode && c.config.Traits.Lane == 0 &&
		slices.ContainsFunc(c.conns, func(n conn) bool { return n.writing && !n.down && n.writeStart < c.slow })
}

// behindWrite reports whether d comes from a reply that the client may not get to before a write has ended. A client
// with slack may read and write a connection on one thread, as most do during the handshake.
func (c *client) behindWrite(d *duty) bool {
	n := c.conn(d.event.Conn)
	return c.hasSlack() && d.event.Kind == trace.ReplyRead && n != nil && n.writing
}

// postponeDuties extends the duties behind the write on n, which is ending, by the time that it took.
func (c *client) postponeDuties(n *conn) {
	for i := range c.duties {
		if d := &c.duties[i]; d.event.Conn == n.id && c.behindWrite(d) {
			d.due = min(d.due+c.slow-n.writeStart, c.soon())
		}
	}
}

func (c *client) neglected(d *duty) {
	e := d.event
	e.Word = c.words[d.word[0]:d.word[1]]
	switch {
	case d.action == toReturn:
		k := c.call(trace.OpID(d.subject))
		c.omitted(d.rule, &e, k.called(), "the "+c.callText(k.op)+" must return now, and does not")
	case d.rule == rule.Cancel:
		c.omitted(d.rule, &e, some(trace.FrameSent), "the cancelled request was sent, but its connection stays open")
	case d.rule == rule.Unmatched:
		c.omitted(d.rule, &e, some(trace.ConnOpened), "no request waits for this reply, but the connection stays open")
	default:
		note := "the client must close connection " + trace.NumberText(d.subject) + " now, and does not"
		c.omitted(d.rule, &e, some(trace.ConnOpened), note)
	}
}

// omitted reports that the client has not done what the earlier event e required.
func (c *client) omitted(rule rule.Invariant, e *trace.Event, related cause, note string) {
	if c.hasSlack() {
		note += " (its slack is " + trace.Span(c.config.Traits.Slack) + ")"
	}
	before := len(c.failures)
	c.report(rule, e, related, note)
	if len(c.failures) > before {
		c.failures[before].Omission = true
	}
	c.suspend()
}

func (c *client) callText(op trace.OpID) string { return trace.OperationText(c.index, op) }

// fail reports that the current event violates an invariant, in view of an earlier event.
func (c *client) fail(rule rule.Invariant, earlier cause, format string, args ...any) {
	c.report(rule, c.event, earlier, fmt.Sprintf(format, args...))
	c.suspend()
}

// suspend demands nothing more for what is under way. After a violation, the client and the tracker may disagree about
// all of it.
func (c *client) suspend() {
	c.dropDuties()
	for i := range c.calls {
		c.calls[i].suspect = true
	}
	for i := range c.conns {
		c.conns[i].spoiled = true
		c.conns[i].suspect = true
	}
}

func (c *client) dropDuties() {
	c.excuseAll()
	c.duties = c.duties[:0]
	c.waiveHint()
	for i := range c.orphans {
		c.orphans[i].owed = false
	}
}

// some refers to an earlier event of which only the kind is known.
func some(kind trace.Kind) cause { return cause{kind: kind} }
