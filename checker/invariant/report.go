package invariant

import (
	"fmt"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A mark keeps what a report needs of an earlier event of a client. Unlike a trace.Event it has no slices, so it stays
// valid when the simulator reuses its buffers.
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

// eventOf rebuilds the event that m was made from, as far as m has kept it.
func (c *client) eventOf(m *mark) *trace.Event {
	return &trace.Event{
		Client: c.index, At: m.at, Deadline: m.deadline, Step: m.step, Conn: m.conn, Op: m.op,
		ID: m.id, Owner: trace.Owner{Client: m.ownerClient, N: m.owner}, Token: m.token, Offset: m.offset,
		Wait: m.wait, Lease: m.lease, Size: int(m.size),
		Key: m.key, Node: m.node, Kind: m.kind, Frame: m.frame, LeaderCheck: m.leaderCheck, Failed: m.failed,
	}
}

// markOfKind returns a mark for an event of which only the kind is known. Its other fields are zero.
func markOfKind(kind trace.Kind) mark { return mark{kind: kind} }

// String describes a read or a reply in a noun phrase, such as `the reply "busy a" at 1.500000 s`.
func (m mark) String() string {
	var what string
	switch {
	case m.kind == trace.BytesReceived:
		// A frame replaces its read as the client's input, and so does a malformed one. This read has brought neither.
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

// callText names a call in a report, as in "acquire of caller 2 of client 0".
func (c *client) callText(call *call) string { return trace.OperationText(c.index, call.op) }

// fail reports that the current event violates invariant i. earlier is the event that the current one contradicts.
func (c *client) fail(i rule.Invariant, earlier mark, format string, args ...any) {
	c.report(i, newFailure(c.event, i.String(), earlier.kind, fmt.Sprintf(format, args...)), earlier.step)
}

// failOmission reports that the client has violated invariant i by doing nothing. e is the earlier event that required
// a reaction. related is a second event for the report, such as the call that had to return. Its kind becomes a part of
// the failure's ID.
func (c *client) failOmission(i rule.Invariant, e *trace.Event, related mark, format string, args ...any) {
	note := fmt.Sprintf(format, args...)
	if c.hasSlack() {
		note += " (its slack is " + trace.Span(c.traits.Slack) + ")"
	}
	f := newFailure(e, i.String(), related.kind, note)
	f.Omission = true
	c.report(i, f, related.step)
}

// report records f as a violation of invariant i, and taints what is under way. Of several failures with the same
// [trace.Failure.ID] it keeps the first, but the Score counts them all.
func (c *client) report(i rule.Invariant, f *trace.Failure, relatedStep int64) {
	// A close without a cause taints nothing, because the client and the tracker still agree about what is under way.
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

// newFailure returns a failure which says that e violates a property. related is the kind of the earlier event that e
// contradicts, and note explains the contradiction.
func newFailure(e *trace.Event, property string, related trace.Kind, note string) *trace.Failure {
	return &trace.Failure{
		Property: property, At: e.At, Step: e.Step, Event: e.Clone(), Related: related, Notes: []string{note},
	}
}

// taint stops the checks of all that is under way, so that one bug gets one report. It marks the open calls and
// connections as tainted, and drops what the client still owes for anything else, such as the release of an orphan or
// a dial to the leader hint.
func (c *client) taint() {
	for i := range c.calls {
		c.calls[i].tainted = true
	}
	for i := range c.conns {
		c.conns[i].tainted = true
	}
	for i := range c.orphans {
		c.waiveIf(&c.orphans[i], c.exemptTainted(true))
	}
	c.doubts = c.doubts[:0]
	c.owed = c.owed[:0]
	c.route.forgetHint()
}

// exemptTainted lifts the checks of a call, connection or orphan about which the client and the tracker may disagree.
// That is so for all that was under way during a violation, whose consequences must not be blamed on other rules.
//
// It can also happen to a correct client with slack, which takes a forged T for the reply to an acquire that it is
// about to write (see taintByStray). The client keeps the connection, although the tracker has seen a reply without a
// request. That would be reported as a violation of unmatched. The exemption ends with the call, connection or orphan.
//
// Test trace: "passes by after-violation" in testdata/replies.txt.
func (c *client) exemptTainted(tainted bool) bool { return c.exempt("after-violation", tainted) }
