package invariant

import (
	"fmt"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A mark is what a report needs of an earlier event of a client. Where only the kind is known, the rest is zero.
type mark struct {
	at, deadline             trace.Time
	step                     int64
	conn                     trace.ConnID
	op                       trace.OpID
	id, owner, token, offset uint64
	wait, lease, size        uint32
	key, node, ownerClient   int16
	kind                     trace.Kind
	frame                    wire.Op
	leaderCheck, failed      bool
}

func markOf(e *trace.Event) mark {
	return mark{
		at: e.At, deadline: e.Deadline, step: e.Step, conn: e.Conn, op: e.Op,
		id: e.ID, owner: e.Owner.N, token: e.Token, offset: e.Offset,
		wait: e.Wait, lease: e.Lease, size: uint32(e.Size),
		key: e.Key, node: e.Node, ownerClient: e.Owner.Client, kind: e.Kind, frame: e.Frame,
		leaderCheck: e.LeaderCheck, failed: e.Failed,
	}
}

// eventOf is the inverse of markOf.
func (c *client) eventOf(m *mark) *trace.Event {
	return &trace.Event{
		Client: c.index, At: m.at, Deadline: m.deadline, Step: m.step, Conn: m.conn, Op: m.op,
		ID: m.id, Owner: trace.Owner{Client: m.ownerClient, N: m.owner}, Token: m.token, Offset: m.offset,
		Wait: m.wait, Lease: m.lease, Size: int(m.size),
		Key: m.key, Node: m.node, Kind: m.kind, Frame: m.frame, LeaderCheck: m.leaderCheck, Failed: m.failed,
	}
}

// some refers to an earlier event of which only the kind is known.
func some(kind trace.Kind) mark { return mark{kind: kind} }

// String describes a read or a reply in a noun phrase, such as `the reply "busy a" at 1.500000 s`.
func (m mark) String() string {
	var what string
	switch {
	case m.kind == trace.BytesReceived:
		what = "the start of a valid frame"
	case m.frame == wire.OpNone:
		what = "the malformed frame"
	case m.key == trace.None:
		what = fmt.Sprintf("the frame %q", m.frame)
	default:
		e := trace.Event{Frame: m.frame, Key: m.key, Token: m.token}
		what = fmt.Sprintf("the reply %q", e.Label())
	}
	return what + " at " + trace.Seconds(m.at) + " s"
}

func (c *client) callText(call *call) string { return trace.OperationText(c.index, call.op) }

// fail reports that the current event violates an invariant, in view of an earlier event.
func (c *client) fail(i rule.Invariant, earlier mark, format string, args ...any) {
	c.report(i, newFailure(c.event, i.String(), earlier.kind, fmt.Sprintf(format, args...)), earlier.step)
}

// omit reports that the client has not done what the earlier event e required.
func (c *client) omit(i rule.Invariant, e *trace.Event, related mark, format string, args ...any) {
	note := fmt.Sprintf(format, args...)
	if c.hasSlack() {
		note += " (its slack is " + trace.Span(c.traits.Slack) + ")"
	}
	f := newFailure(e, i.String(), related.kind, note)
	f.Omission = true
	c.report(i, f, related.step)
}

// report records a violation, unless an earlier one has the same ID.
func (c *client) report(i rule.Invariant, f *trace.Failure, relatedStep int64) {
	// After a needless close, the client and the tracker still agree about what is under way.
	if i != rule.JustifiedClose {
		c.taint()
	}
	if c.config.Skip&only(i) != 0 {
		return
	}

	c.count(i, false)
	c.score.Broken |= only(i)
	c.score.BrokenAt[i] = c.event.At
	f.At = c.event.At
	f.Step = c.event.Step
	f.RelatedStep = relatedStep
	f.Clients = []int16{c.index}
	if !slices.ContainsFunc(c.failures, func(g *trace.Failure) bool { return g.ID() == f.ID() }) {
		c.addTraitNote(i, f)
		c.failures = append(slices.Clip(c.failures), f)
	}
}

// newFailure says that e violates a property. related is the kind of the earlier event that e contradicts, and note
// explains the contradiction.
func newFailure(e *trace.Event, property string, related trace.Kind, note string) *trace.Failure {
	return &trace.Failure{
		Property: property, At: e.At, Step: e.Step, Event: e.Clone(), Related: related, Notes: []string{note},
	}
}

// taint marks all that is under way as involved in a violation.
func (c *client) taint() {
	for i := range c.calls {
		c.calls[i].tainted = true
	}
	for i := range c.conns {
		c.conns[i].tainted = true
	}
	for i := range c.orphans {
		c.dropRequirement(&c.orphans[i], c.exemptTainted(true))
	}
	c.doubts = c.doubts[:0]
	c.owed = c.owed[:0]
	c.route.forgetHint()
}

// exemptTainted applies to a call, connection or orphan that was under way during a violation. The client and the
// tracker may disagree about it, and the consequences of one bug must not be blamed on other rules.
func (c *client) exemptTainted(tainted bool) bool { return c.exempt("after-violation", tainted) }
