// Package check has what the checks of the contract and of the policy have in common: the view that they get of a
// client, and the way in which they report.
package check

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A Score says what one run showed about each invariant.
type Score struct {
	Exercised    rule.Set // those that were evaluated, so the client could have broken them
	Broken       rule.Set // a subset of Exercised
	Unobservable rule.Set // those that the client's API leaves no way to break

	// Evaluations counts how often the client obeyed each invariant of the contract. It leaves out the cases in which
	// the trace cannot tell who is right.
	Evaluations [rule.NumContract]uint32
}

// A Collector collects what the checks find in one run, for all its clients. It does not decide which failures count.
type Collector struct {
	Checked  rule.Set         `state:"config"` // the invariants that apply to these clients
	Failures []*trace.Failure `state:"report"` // shared between copies, and so never changed in place
	Score    Score            `state:"report" only:"Exercised Unobservable Evaluations"`

	ServerAtFault bool `state:"unused: the self-test"` // the server broke an assumption, on purpose or not
}

// A View is what a check sees of one client: an event, and the facts as they were before it.
type View struct {
	facts.Client
	Event *trace.Event `state:"scratch"`
	Found *Collector   `state:"own"`
}

// Count adds an evaluation of i, an invariant of the contract, in which the client has done right.
func (v *View) Count(i rule.Invariant) {
	v.Found.Score.Evaluations[i]++
	v.Exercise(i)
}

// Exercise notes that the client has met the situation that i is about, and so has had a chance to break it. It is for
// the invariants of the policy, whose evaluations are not counted.
func (v *View) Exercise(i rule.Invariant) { v.Found.Score.Exercised |= i.Set() }

// IsRoutine reports whether the current event is a timer, the end of a step, or the progress of a read or a write. Most
// events are. A check can skip them if it looks only at calls, at the content of frames, and at dials and closes.
func (v *View) IsRoutine() bool {
	switch v.Event.Kind {
	case trace.StepEnded, trace.TimerFired, trace.WriteStarted, trace.FrameSent, trace.WriteEnded, trace.BytesReceived:
		return true
	}
	return false
}

// CallText names a call in a report, as in "acquire of caller 2 of client 0".
func (v *View) CallText(call *facts.Call) string { return trace.OperationText(v.Index, call.Op) }

// HintText describes an M or L that has named the configured address with the given index, and the dial in the current
// event. It has both addresses, because they may differ only in a part, such as the port.
func (v *View) HintText(frame facts.Mark, addr int) string {
	return fmt.Sprintf("%v named node %d as the leader, with the address %s; the dial is to %s",
		frame, addr%v.Nodes, trace.Quote([]byte(v.Addrs[addr])), trace.Quote(v.Event.Word))
}

// WhyUnwritten returns the note for a request that does not appear. That is the given one, unless the client seems to
// have written a frame that has no end.
func (v *View) WhyUnwritten(note string) string {
	if conn := facts.First(v.Conns, func(conn *facts.Conn) bool { return conn.MidFrame && !conn.Down }); conn != nil {
		return "the client has written an incomplete frame on " + facts.ConnText(conn.ID) + ", and does not finish it"
	}
	return note
}

// Fail reports that the current event violates invariant i. earlier is the event that the current one contradicts.
func (v *View) Fail(i rule.Invariant, earlier facts.Mark, format string, args ...any) {
	v.FailAll(i, 0, earlier, format, args...)
}

// FailAll is like Fail, for a mistake that also violates other invariants. The failure is named after i.
func (v *View) FailAll(i rule.Invariant, others rule.Set, earlier facts.Mark, format string, args ...any) {
	f := NewFailure(v.Event, i.String(), earlier.Kind, fmt.Sprintf(format, args...))
	f.Rules = others
	v.Report(i, f, earlier.Step)
}

// FailFor is like Fail, for a note that names a call to which neither event belongs.
func (v *View) FailFor(call *facts.Call, i rule.Invariant, earlier facts.Mark, format string, args ...any) {
	f := NewFailure(v.Event, i.String(), earlier.Kind, fmt.Sprintf(format, args...))
	f.Call = call.Op
	v.Report(i, f, earlier.Step)
}

// Omit reports that the client has violated invariant i by doing nothing. cause is the earlier event that required a
// reaction. related is a second event for the report, such as the call that had to return. Its kind becomes a part of
// the failure's ID.
func (v *View) Omit(i rule.Invariant, cause *trace.Event, related facts.Mark, format string, args ...any) {
	v.OmitAll(i, 0, cause, related, fmt.Sprintf(format, args...))
}

// OmitAll is like Omit, for an omission that also violates other invariants. The failure is named after i.
func (v *View) OmitAll(i rule.Invariant, others rule.Set, cause *trace.Event, related facts.Mark, note string) {
	f := NewFailure(cause, i.String(), related.Kind, note)
	f.Rules = others
	f.Omission = true
	v.Report(i, f, related.Step)
}

// Report records f as a violation of invariant i, unless it repeats an earlier failure. It has no effect on any other
// check, so a violation that the user accepts or did not select cannot hide one that counts.
func (v *View) Report(i rule.Invariant, f *trace.Failure, relatedStep int64) {
	found := v.Found
	f.Rules |= i.Set()
	if i == rule.Closes {
		f.Rules |= rule.ShutDown.Set() // The policy on Close includes the whole guarantee.
	}
	f.Rules &= found.Checked
	if slices.ContainsFunc(found.Failures, f.Repeats) {
		return
	}

	f.At = v.Event.At
	f.Step = v.Event.Step
	f.RelatedStep = relatedStep
	f.Clients = []int16{v.Index}
	f.AfterServerFault = found.ServerAtFault
	v.addCircumstances(i, f)
	found.Failures = append(slices.Clip(found.Failures), f)
	found.Score.Exercised |= f.Rules
	found.Score.Broken |= f.Rules
}

// addCircumstances adds to f, a violation of i, what else the trace has shown that may bear on it. A check sees only
// the symptom of a bug, and the events that the bug has mishandled may lie far back.
func (v *View) addCircumstances(i rule.Invariant, f *trace.Failure) {
	if f.Omission && v.Event.Kind == trace.RunEnded {
		f.Notes = append(f.Notes, "the run ends here, and every limit counts as passed: the client has set no timer "+
			"and no input is on its way, so it will never act again")
	}
	if v.isAboutDials(i, f) {
		f.Notes = append(f.Notes, v.DescribeDials(v.Event)...)
		return
	}

	if !f.Omission { // Only then is the failure about the current event.
		closed, request := v.DescribeClose(v.Event)
		f.Notes = slices.Concat(f.Notes, v.DescribeSplit(v.Event), closed)
		f.Request = request
	}
	f.Notes = append(f.Notes, v.DescribeCutOff(f.Event.Conn)...)
}

// isAboutDials reports whether f, a violation of i, says that the client does not get to the leader, or that a call
// ends too early or too late while it waits for a connection.
func (v *View) isAboutDials(i rule.Invariant, f *trace.Failure) bool {
	switch i {
	case rule.Recovers, rule.Progress, rule.Paced, rule.Proven, rule.Pacing:
		return true
	case rule.Returns, rule.Deadline, rule.Causes:
		call := v.FindCall(cmp.Or(f.Call, f.Event.Op))
		return call != nil && call.NeedsRequest()
	}
	return false
}

// NewFailure returns a failure which says that e violates a property. related is the kind of the earlier event that e
// contradicts, and note explains the contradiction.
func NewFailure(e *trace.Event, property string, related trace.Kind, note string) *trace.Failure {
	return &trace.Failure{
		Property: property, At: e.At, Step: e.Step, Event: e.Clone(), Related: related, Notes: []string{note},
	}
}
