package invariant

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A correct client fails if it declares a trait wrongly. For example, one that gives up a reply after 2 s and declares
// a ReplyTimeout of 5 s seems to close its connection without a cause. The checker cannot tell that from a bug, so the
// report of a violation names the traits that the verdict depends on. Nothing in this file changes a verdict.

// suspects are names of fields of trace.Traits.
type suspects []string

// addIf adds the given traits if they can explain the violation.
func (s *suspects) addIf(canExplain bool, traits ...string) {
	for _, trait := range traits {
		if canExplain && !slices.Contains(*s, trait) {
			*s = append(*s, trait)
		}
	}
}

// addTraitNote adds a note to f, a violation of the invariant broken, if a missing or wrong trait could explain it.
func (c *client) addTraitNote(broken rule.Invariant, f *trace.Failure) {
	var declared []string
	for _, trait := range c.suspectTraits(broken, f) {
		declared = append(declared, c.traitText(trait))
	}
	if declared != nil {
		f.Notes = append(f.Notes, "a missing or wrong trait could explain this: "+strings.Join(declared, ", "))
	}
}

// suspectTraits returns the traits that could explain f. It must be called while the tracker still has the call or the
// connection that f is about.
func (c *client) suspectTraits(broken rule.Invariant, f *trace.Failure) (s suspects) {
	e, t := &f.Event, c.traits
	call, conn := c.call(e.Op), c.conn(e.Conn)

	switch {
	case e.Kind == trace.ConnClosed && conn != nil:
		c.suspectEarlyClose(&s, conn)
	case broken == rule.Closes:
		s.addIf(true, "CloseTimeout")
		s.addIf(t.Drains, "Drains")
		s.addIf(len(c.orphans) > 0, "LaneTimeout")
	case broken == rule.Stall:
		c.suspectLateClose(&s, f)
	case broken == rule.Progress:
		s.addIf(f.Omission, "Heartbeat", "DialTimeout", "ReplyTimeout")
		s.addIf(!t.EveryNode, "EveryNode")
	case broken == rule.Recovers:
		s.addIf(true, "BackoffMax", "QueueTimeout")
		s.addIf(len(c.owners) == 0, "Wire") // The client has never got as far as writing an acquire.
		s.addIf(t.ChecksLeader, "ChecksLeader")
	case broken == rule.Orphan && f.Omission, broken == rule.Lane:
		s.addIf(true, "Lane", "LaneTimeout")
		s.addIf(len(c.conns) == 0, "BackoffMax")
		s.addIf(t.KeepsWaiters, "KeepsWaiters")
	case e.Kind == trace.DialStarted:
		c.suspectDial(&s, broken)
	case broken == rule.Cancel:
		s.addIf(f.Omission && call != nil, "Cancel")
		s.addIf(call == nil || call.release, "DetachedRelease")
	case broken == rule.Fatal:
		s.addIf(conn != nil && !conn.admitted, "Wire")
	case call != nil:
		c.suspectCall(&s, broken, f, call)
	}
	return s
}

// suspectDial adds the traits that decide where and how soon a client may dial.
func (c *client) suspectDial(s *suspects, broken rule.Invariant) {
	s.addIf(broken == rule.Paced, "DialEvery")
	s.addIf(broken == rule.Backoff, "NoLeaderBackoff", "NotActiveBackoff", "AuthBackoff")
	s.addIf(c.route.revoked, "Redials")
	s.addIf(!c.traits.EveryNode, "EveryNode")
}

// suspectEarlyClose adds the traits that could have given the client a cause to close conn. Most are timeouts that may
// be shorter than it has declared.
func (c *client) suspectEarlyClose(s *suspects, conn *conn) {
	t := c.traits
	awaitsReply := first(c.requests, func(req *request) bool { return req.conn == conn.id }) != nil
	checking := first(c.requests, func(req *request) bool { return req.conn == conn.id && req.isLeaderCheck() }) != nil

	s.addIf(!conn.greeted || checking, "DialTimeout")
	s.addIf(checking && !t.ChecksLeader, "ChecksLeader")
	s.addIf(!conn.greeted && conn.open, "HandshakeTimeout", "Wire")
	s.addIf(conn.writing, "WriteTimeout")
	s.addIf(awaitsReply, "ReplyTimeout")
	s.addIf(awaitsReply && t.ReplyStall > 0, "ReplyStall")
	s.addIf(len(c.orphans) > 0, "LaneTimeout")
	s.addIf(t.KeepsWaiters, "KeepsWaiters")
	s.addIf(c.closing, "CloseTimeout", "CloseStall", "Drains")
}

// suspectLateClose adds the timeouts behind a violation of stall, which may be longer than the client has declared.
func (c *client) suspectLateClose(s *suspects, f *trace.Failure) {
	t := c.traits
	switch {
	case f.Event.Kind == trace.DialStarted:
		s.addIf(true, "DialTimeout", "DialTimeoutMax", "HandshakeTimeout")
		s.addIf(t.ChecksLeader, "ChecksLeader")
	case f.Event.Kind == trace.WriteStarted:
		s.addIf(true, "WriteTimeout")
	case f.Related == trace.ReplyRead: // the client has not tested a silent connection
		s.addIf(true, "Heartbeat")
	default:
		s.addIf(true, "ReplyTimeout", "ReplyStall")
		s.addIf(t.ReplyStall > 0, "ReplyStallMax")
		s.addIf(f.Event.LeaderCheck, "ChecksLeader", "DialTimeout", "DialTimeoutMax")
		s.addIf(t.KeepsWaiters, "KeepsWaiters")
		s.addIf(c.closing && t.CloseStall > 0, "CloseStall")
	}
}

// suspectCall adds the traits that decide when a call is written, and when and how it may return.
func (c *client) suspectCall(s *suspects, broken rule.Invariant, f *trace.Failure, call *call) {
	t := c.traits
	switch {
	case broken == rule.Terms:
		// A wait may be cut so that its reply is due before the caller's deadline.
		s.addIf(call.deadline != never && millis(f.Event.Wait) < millis(call.wait), "ReplyTimeout")
	case broken == rule.Prompt:
		s.addIf(len(c.conns) == 0 || !t.ChecksLeader, "BackoffMax")
		s.addIf(len(c.conns) > 0, capacityTrait(call))
		s.addIf(len(c.conns) > 0 && t.ChecksLeader, "ChecksLeader")
	case broken == rule.Returns:
		s.addIf(c.hasPassed(call.deadline, 0), "Deadlines")
		s.addIf(true, "QueueTimeout")
		s.addIf(t.FailsFast, "FailsFast")
		s.addIf(t.StrictWait, "StrictWait")
		s.addIf(call.stage != queued, "ReplyTimeout", "ReplyStall")
	case broken == rule.JustifiedFailure:
		c.suspectEarlyFailure(s, call)
	case f.Event.Kind == trace.OutcomeReached && f.Event.Outcome.InDoubt():
		// The call may pass over its reply if its timer fired first. A release that goes on after a cancel may leave in
		// doubt a request that has not been written yet.
		s.addIf(call.stage == answered, "ReplyTimeout")
		s.addIf(call.release && call.cancelled, "DetachedRelease")
	}
	s.addIf(call.shared && f.Event.Outcome == trace.NotSent, "MaxReleases")
	s.addIf(call.shared && t.JoinsReleases, "JoinsReleases")
	s.addIf(call.shared && t.RepeatedRelease, "RepeatedRelease")
}

// suspectEarlyFailure adds the traits that could have given the client a cause to end call without a result.
func (c *client) suspectEarlyFailure(s *suspects, call *call) {
	t := c.traits
	unsent := call.stage == queued

	s.addIf(!unsent, "ReplyTimeout")
	s.addIf(unsent || call.release, "QueueTimeout")
	s.addIf(unsent && !t.FailsFast, "FailsFast")
	s.addIf(!call.written, capacityTrait(call))
	s.addIf(call.release && !call.written && t.MaxHeld > 0, "MaxHeld")
	s.addIf(c.refusedBy != 0, "RetriesAuth")
	s.addIf(c.closing, "CloseTimeout", "Drains")
}

// capacityTrait returns the trait that limits how many calls like this one the client takes at a time.
func capacityTrait(call *call) string {
	if call.release {
		return "MaxReleases"
	}
	return "MaxAcquires"
}

// traitText returns the name of a trait with what the client has declared, such as "ReplyTimeout (2 s)" or
// "EveryNode (not declared)".
func (c *client) traitText(trait string) string {
	field := reflect.ValueOf(c.traits).Elem().FieldByName(trait)
	declared := fmt.Sprint(field)
	switch value := field.Interface().(type) {
	case bool:
		declared = "declared"
	case trace.Time:
		declared = trace.Span(value)
	}
	if field.IsZero() && trait != "Wire" { // the zero of Wire is 0.3
		declared = "not declared"
	}

	if c.traits.Sockets {
		trait = driverSpelling(trait)
	}
	return trait + " (" + declared + ")"
}

// driverSpelling returns the word with which a driver declares a trait, such as "reply-timeout" for "ReplyTimeout".
func driverSpelling(trait string) string {
	var word strings.Builder
	for i, letter := range trait {
		if i > 0 && unicode.IsUpper(letter) {
			word.WriteByte('-')
		}
		word.WriteRune(unicode.ToLower(letter))
	}
	return word.String()
}
