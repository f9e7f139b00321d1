// Package check provides the types that contract and policy checks use to inspect a client and report violations.
package check

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A Score records which invariants a run exercised and which it violated.
type Score struct {
	Exercised    rule.Set // invariants the client had an opportunity to violate
	Broken       rule.Set // invariants the client violated; a subset of Exercised
	Unobservable rule.Set // invariants about features the client's API lacks

	// Evaluations counts how many times the client satisfied each contract invariant. Cases where the trace is
	// ambiguous are not counted.
	Evaluations [rule.NumContract]uint32
}

// A Collector gathers the check results for all clients in one run. It is up to the caller to filter the failures.
type Collector struct {
	Checked  rule.Set         `state:"config"` // the invariants that apply to these clients
	Failures []*trace.Failure `state:"report"` // shared between copies, so never modified in place
	Score    Score            `state:"report" only:"Exercised Unobservable Evaluations"`

	// ServerAtFault is true if the server broke an assumption, on purpose or not.
	ServerAtFault bool `state:"unexplored: no scope's server breaks an assumption"`
}

// A View is the input to a check: the current event and the facts about the client just before that event.
type View struct {
	facts.Client
	Event *trace.Event `state:"scratch"`
	Found *Collector   `state:"own"`
}

// Count records one successful evaluation of contract invariant i.
func (v *View) Count(i rule.Invariant) {
	v.Found.Score.Evaluations[i]++
	v.Exercise(i)
}

// Exercise records that the client had an opportunity to violate invariant i. Policy checks call Exercise rather than
// Count, because the score keeps counts only for contract invariants.
func (v *View) Exercise(i rule.Invariant) { v.Found.Score.Exercised |= i.Set() }

// IsRoutine reports whether the current event is a timer, the end of a step, or progress on a read or write. Most
// events are routine, and checks that only examine calls, frame contents, dials and closes can skip them.
func (v *View) IsRoutine() bool {
	switch v.Event.Kind {
	case trace.StepEnded, trace.TimerFired, trace.WriteStarted, trace.FrameSent, trace.WriteEnded, trace.BytesReceived:
		return true
	}
	return false
}

// CallText names a call and its request in a report, as in "acquire by caller 2 of client 0 (owner 3)".
func (v *View) CallText(call *facts.Call) string {
	text := trace.OperationText(v.Index, call.Op)
	switch {
	case call.Invalid:
		return text + " (invalid on purpose)"
	case call.Release:
		return fmt.Sprintf("%s (token %d)", text, call.ID)
	case call.Conn != 0: // An acquire's owner is unknown until its request is written.
		return fmt.Sprintf("%s (owner %d)", text, call.ID)
	}
	return text
}

// Limit formats a time limit for a report, as in "WriteStall (2000 ms)".
func Limit(name string, value trace.Time) string { return name + " (" + trace.Span(value) + ")" }

// Lasted formats the running time since m, as in "for 30 ms". Use it to report that the client acted too late; see
// [facts.Clock.HasPassed]. If more time has passed on the client's clock, the text says how much.
func (v *View) Lasted(m facts.Moment) string {
	if v.Event.Kind == trace.RunEnded {
		return "for the rest of the run"
	}
	running := v.Running - m.Running
	text := "for " + trace.Span(running) + v.ClockText()
	if delay := v.Highest - m.Reading - running; delay >= facts.Resolution {
		text += " (not counting " + trace.Span(delay) + " of pauses, late timers and clock jumps)"
	}
	return text
}

// DeadlineText formats the deadline that call's caller set. The call must have one.
func DeadlineText(call *facts.Call) string {
	return Limit("its caller's deadline", max(0, call.Deadline.Reading-call.Start.Reading))
}

// HintText describes a dial that ignored the leader hint in frame. The hinted address is v.Addrs[addr]. The text quotes
// both addresses in full, because the difference may be as small as the port number.
func (v *View) HintText(frame facts.EventRef, addr int) string {
	return fmt.Sprintf("%v named node %d as the leader, with the address %s; the dial is to %s",
		frame, addr%v.Nodes, trace.Quote([]byte(v.Addrs[addr])), trace.Quote(v.Event.Word))
}

// WhyUnwritten returns an explanation for a request that was never written. If the client stopped writing partway
// through a frame, the explanation says so. Otherwise WhyUnwritten returns note unchanged.
func (v *View) WhyUnwritten(note string) string {
	if conn := facts.First(v.Conns, func(conn *facts.Conn) bool { return conn.MidFrame && !conn.Down }); conn != nil {
		return "the client wrote an incomplete frame on " + facts.ConnText(conn.ID) + " and did not finish it"
	}
	return note
}

// Fail reports that the current event violates invariant i by contradicting the given earlier event.
func (v *View) Fail(i rule.Invariant, earlier facts.EventRef, format string, args ...any) {
	v.FailAll(i, 0, earlier, format, args...)
}

// FailAll is like Fail, but also marks the invariants in others as violated. The failure is reported under i.
func (v *View) FailAll(i rule.Invariant, others rule.Set, earlier facts.EventRef, format string, args ...any) {
	f := NewFailure(v.Event, i.String(), earlier.Kind, fmt.Sprintf(format, args...))
	f.Rules = others
	v.Report(i, f, earlier)
}

// FailAlone is like FailAll, for a note that is only about the current event. The related kind merely completes the
// failure's ID.
func (v *View) FailAlone(i rule.Invariant, others rule.Set, related trace.Kind, note string) {
	f := NewFailure(v.Event, i.String(), related, note)
	f.Rules, f.RelatedEvent = others, &f.Event
	v.Report(i, f, facts.RefOfKind(related))
}

// FailFor is like Fail, but also records which call was affected. Use it when the message mentions a call that the
// reported events do not identify.
func (v *View) FailFor(call *facts.Call, i rule.Invariant, earlier facts.EventRef, format string, args ...any) {
	f := NewFailure(v.Event, i.String(), earlier.Kind, fmt.Sprintf(format, args...))
	f.Call = call.Op
	v.Report(i, f, earlier)
}

// Omit reports that the client violated invariant i by failing to act. The cause argument is the event that the client
// should have reacted to. The related argument is a second event to show in the report, such as the start of a call
// that never returned. The related event's kind becomes part of the failure ID.
func (v *View) Omit(i rule.Invariant, cause *trace.Event, related facts.EventRef, format string, args ...any) {
	v.OmitAll(i, 0, cause, related, fmt.Sprintf(format, args...))
}

// OmitAll is like Omit, but also marks the invariants in others as violated. The failure is reported under i.
func (v *View) OmitAll(i rule.Invariant, others rule.Set, cause *trace.Event, related facts.EventRef, note string) {
	f := NewFailure(cause, i.String(), related.Kind, note)
	f.Rules = others
	f.Omission = true
	v.Report(i, f, related)
}

// Report records f as a violation of invariant i, unless f is a duplicate. All checks keep running afterward, so an
// ignored violation cannot hide a later one.
func (v *View) Report(i rule.Invariant, f *trace.Failure, related facts.EventRef) {
	found := v.Found
	f.Rules |= i.Set()
	if i == rule.Closes {
		f.Rules |= rule.ShutDown.Set() // The "shut-down" policy rule includes the "closes" guarantee.
	}
	f.Rules &= found.Checked
	if slices.ContainsFunc(found.Failures, f.Repeats) {
		return
	}

	f.At = v.Event.At
	f.Step = v.Event.Step
	if related.Step != 0 {
		f.RelatedEvent = v.EventOf(&related)
	}
	f.Clients = []int16{v.Index}
	f.AfterServerFault = found.ServerAtFault
	v.addCircumstances(i, f)
	found.Failures = append(slices.Clip(found.Failures), f)
	found.Score.Exercised |= f.Rules
	found.Score.Broken |= f.Rules
}

// addCircumstances adds context to a failure, such as the client's recent dials. The context helps with debugging,
// because a check may fail long after the client's actual mistake.
func (v *View) addCircumstances(i rule.Invariant, f *trace.Failure) {
	if f.Omission && v.Event.Kind == trace.RunEnded {
		f.Notes = append(f.Notes, "the run ends here, so all time limits count as expired: the client has no timer "+
			"set and no input pending, and will never act again")
	}
	if v.isAboutDials(i, f) {
		f.Notes = append(f.Notes, v.DescribeDials(v.Event)...)
		return
	}

	// These notes describe the current event, which is irrelevant if the client failed to react to an earlier one.
	if !f.Omission {
		closed, request := v.DescribeClose(v.Event)
		f.Notes = slices.Concat(f.Notes, v.DescribeAttribution(v.Event), v.DescribeSplit(v.Event), closed)
		f.Request = request
	}
	f.Notes = append(f.Notes, v.DescribeCutOff(f.Event.Conn)...)
}

// isAboutDials reports whether the report for f should list the client's recent dials. The list is useful if the client
// failed to reach the leader, or if a call that was waiting for a connection returned too early or too late.
func (v *View) isAboutDials(i rule.Invariant, f *trace.Failure) bool {
	switch i {
	case rule.Recovers, rule.Progress, rule.Proven, rule.Pacing:
		return true
	case rule.Paced:
		return f.Event.Kind == trace.DialStarted
	case rule.Returns, rule.Deadline, rule.Causes:
		call := v.FindCall(cmp.Or(f.Call, f.Event.Op))
		return call != nil && call.NeedsRequest()
	}
	return false
}

// NewFailure returns a failure for an event e that violates the given property. The note explains how e conflicts with
// an earlier event, and related is the kind of that event.
func NewFailure(e *trace.Event, property string, related trace.Kind, note string) *trace.Failure {
	return &trace.Failure{
		Property: property, At: e.At, Step: e.Step, Event: e.Clone(), Related: related, Notes: []string{note},
	}
}
