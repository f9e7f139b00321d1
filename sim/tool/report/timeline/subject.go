package timeline

import (
	"fmt"
	"slices"

	"ticketing/model/trace"
	"ticketing/sim"
)

// This file explains the failures that a check inside the client reports about a call; see [trace.Subject].

// subjectEvidence builds the evidence and the explanation for such a failure. It cites the call and the caller's latest
// event, and begins the explanation with the caller and the lock.
func (r *Recorder) subjectEvidence(res *sim.Result) (evidence []Evidence, explanation []string) {
	f := res.Failure
	last := r.lastOfStep(res.Step)
	n := r.findSubject(last, f.Clients[0], f.About)
	if n == 0 || len(res.Evidence) == 0 { // The call is outside the excerpt, or the token is an orphan's.
		return r.plainEvidence(res), res.Evidence
	}

	call := r.event(n)
	call.setMethod(f.About.Method)
	who, cited := trace.CallerText(call.raw.Client, call.raw.Op), r.locate(res)
	if call.raw.Op != trace.CloseOp {
		who += ", lock " + call.Lock
		if latest := r.latestOfRound(call, last); latest > n {
			cited = []int{latest}
		}
	}

	explanation = slices.Clone(res.Evidence)
	explanation[0] = fmt.Sprintf("%s: %s", who, explanation[0])
	for _, line := range explanation {
		evidence = append(evidence, Evidence{Text: line})
	}
	for _, n := range normalize(append(cited, n)) {
		evidence = append(evidence, Evidence{Text: r.event(n).Text, Event: n})
	}
	return evidence, explanation
}

// findSubject returns the number of the event that began the client's call, up to and including event last, or 0.
func (r *Recorder) findSubject(last int, client int16, s *trace.Subject) int {
	granted := r.findLast(last, func(e *trace.Event) bool {
		return e.Kind == trace.OutcomeReached && e.Outcome == trace.Granted && e.Client == client && e.Token == s.Token
	})
	if s.Token != 0 && granted > 0 {
		return r.findCall(granted, client, r.event(granted).raw.Op)
	}
	return r.findCall(last, client, s.Op)
}

// latestOfRound returns the number of the latest event, up to and including last, that belongs to call or to its
// caller's releases of the same lock.
func (r *Recorder) latestOfRound(call *Event, last int) (latest int) {
	for n := call.N + 1; n <= last; n++ {
		switch e := r.event(n); {
		case !e.raw.Kind.OfCaller() || e.Client != call.Client || e.Caller != call.Caller:
		case e.raw.Kind == trace.AcquireCalled:
			return latest
		default:
			latest = n
		}
	}
	return latest
}

// setMethod adds the name that the client's API has for the call that e begins. The name may be empty.
func (e *Event) setMethod(name string) {
	if name != "" {
		e.suffix = fmt.Sprintf(" (%s)", name)
		e.Text += e.suffix
	}
}
