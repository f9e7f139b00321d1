package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ticketing/checker"
	"ticketing/client/wire"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
)

// explain collects the evidence for a run that did not pass, marks the events that led to the failure, and writes the
// explanation.
func (r *Recorder) explain(res *sim.Result) {
	t := &r.timeline
	lines := res.Evidence
	switch f := res.Failure; {
	case t.IsBare:
		t.Evidence, t.Run.Explanation = r.plainEvidence(res), evidenceWithStep(res)
		return
	case f != nil && f.Event.Kind != trace.Nothing:
		t.Evidence = r.invariantEvidence(f)
		subject := f.Evidence()[0]
		if n := t.Evidence[0].Event; n > 0 && sameEvent(&r.event(n).raw, &f.Event) {
			subject = r.withRequest(subject, n)
		}
		lines = append([]string{subject}, lines[min(1, len(lines)):]...)
	case f != nil && f.About != nil && len(f.Clients) > 0:
		t.Evidence, lines = r.subjectEvidence(res)
	case property.OfHistory(res.Property) && len(r.stamps) > 0:
		t.Evidence, lines = r.historyEvidence(res)
	default:
		t.Evidence = r.plainEvidence(res)
	}
	for _, line := range lines {
		t.Run.Explanation = append(t.Run.Explanation, r.abridge(line))
	}
	r.markExcerpt(res)
}

// withRequest adds the owner or token of a call's request to the sentence for event n. If the event is not about a
// call, or the call is an acquire that was not written, it returns the sentence unchanged.
func (r *Recorder) withRequest(sentence string, n int) string {
	e := &r.event(n).raw
	began := r.findCall(n, e.Client, e.Op)
	if began == 0 || !e.Kind.OfCaller() || e.Kind == trace.ReleaseCalled {
		return sentence
	}

	call := r.event(began)
	written := r.timeline.Select(func(o *Event) bool {
		return o.raw.Kind == trace.FrameWritten && o.lifecycles.acquire == call.lifecycles.acquire
	})
	caller := trace.CallerText(e.Client, e.Op)
	switch {
	case call.raw.Kind == trace.ReleaseCalled:
		return strings.Replace(sentence, caller, caller+" (token "+call.Token+")", 1)
	case call.raw.Kind == trace.AcquireCalled && len(written) > 0:
		return strings.Replace(sentence, caller, caller+" (owner "+written[len(written)-1].Owner+")", 1)
	}
	return sentence
}

// plainEvidence builds the evidence for a failure that has a description but no specific event. The description is
// followed by the most likely events (see locate). If the client read several replies together, we include them all,
// since any one could be the cause.
func (r *Recorder) plainEvidence(res *sim.Result) (evidence []Evidence) {
	for _, text := range res.Evidence {
		evidence = append(evidence, Evidence{Text: text})
	}
	if len(evidence) == 0 {
		return nil
	}

	for _, n := range normalize(r.locate(res)) {
		evidence = append(evidence, Evidence{Text: r.event(n).Text, Event: n})
	}
	return evidence
}

// locate estimates where the run went wrong and returns the numbers of the relevant events. It uses the first of these
// that exists:
//
//   - for a leaked slot, only the request's latest event, because the failing step may be unrelated;
//   - the first event that differed when the run was repeated;
//   - the input that the client received in the failing step;
//   - the last event in or before the failing step, unless that is step 0.
//
// If none exists, it returns []int{0}.
func (r *Recorder) locate(res *sim.Result) []int {
	if f := res.Failure; f != nil {
		if f.Property == adapter.PropertySlotLeak {
			return []int{r.latestOf(f.Request)}
		}
		for _, d := range f.Differing {
			if n := r.findSame(r.index.count, &d); n > 0 {
				return []int{n}
			}
		}
	}

	last := r.lastOfStep(res.Step)
	n := r.findLast(last, func(e *trace.Event) bool { return e.Step == res.Step && isInput(e) })
	if n == 0 && res.Step == 0 { // The client failed as it started, and the cluster's setup has no part in that.
		return []int{0}
	}
	if n == 0 {
		return []int{last}
	}
	inputs := []int{n}
	for ; r.event(n).raw.Kind == trace.ReplyRead && n > 1; n-- { // Any reply in the same read could be the culprit.
		if e := r.event(n - 1); e.Step == res.Step && e.raw.Kind == trace.ReplyRead {
			inputs = append(inputs, e.N)
		}
	}
	return normalize(inputs)
}

// latestOf returns the number of the client's latest event about a request, or 0. For the request, which may be nil,
// see [trace.Failure.Request].
func (r *Recorder) latestOf(request *trace.Event) int {
	if request == nil {
		return 0
	}
	n := r.findLast(r.index.count, func(e *trace.Event) bool {
		isSame := e.Owner == request.Owner || request.Op != 0 && e.Op == request.Op
		if request.Token != 0 {
			isSame = e.Token == request.Token
		}
		return isSame && e.Client == request.Client && e.Kind.OfClient()
	})
	if n == 0 || r.event(n).lifecycles.acquire == nil {
		return n
	}

	// The outcome of an acquire does not name its owner.
	acquire := r.event(n).lifecycles.acquire
	for later := r.index.count; later > n; later-- {
		if e := r.event(later); e.raw.Kind == trace.OutcomeReached && e.lifecycles.acquire == acquire {
			return later
		}
	}
	return n
}

// isDiffering reports whether e is one of f.Differing. f may be nil.
func isDiffering(e *trace.Event, f *trace.Failure) bool {
	return f != nil && slices.ContainsFunc(f.Differing, func(o trace.Event) bool { return sameEvent(e, &o) })
}

// isInput reports whether e causes client code to run. A crash counts because it starts the client's next incarnation.
func isInput(e *trace.Event) bool {
	switch e.Kind {
	case trace.AcquireCalled, trace.ReleaseCalled, trace.CancelCalled, trace.CloseCalled, trace.CloseRepeated,
		trace.ConnOpened, trace.WriteEnded, trace.BytesReceived, trace.ReplyRead, trace.ConnEnded, trace.TimerFired,
		trace.ClientCrashed:
		return true
	}
	// A wall-clock jump is an input too, because the simulator notifies the client of it.
	return e.Kind == trace.FaultInjected && e.Client != trace.None && e.Jump != 0
}

// lastOfStep returns the number of the last event up to and including the given step, or 0.
func (r *Recorder) lastOfStep(step int64) int {
	n := r.index.count
	for n > 0 && r.event(n).Step > step {
		n--
	}
	return n
}

// invariantEvidence builds the evidence for a violated invariant. Usually this is the offending event and an earlier
// event that it contradicts.
//
// If the violation is that the client failed to act, there is no offending event. The evidence is then the event that
// the client should have reacted to, followed by a synthetic event that describes the missing action.
func (r *Recorder) invariantEvidence(f *trace.Failure) []Evidence {
	n := r.findSame(r.index.count, &f.Event)
	evidence := []Evidence{{Text: f.Event.String(), Event: cmp.Or(n, r.index.count)}}
	for _, note := range f.Notes {
		evidence = append(evidence, Evidence{Text: note})
	}
	if len(f.Notes) == 0 || r.index.count == 0 {
		return evidence
	}

	related := r.findRelated(r.event(evidence[0].Event), f)
	if f.Omission {
		related = r.addWant(f.Notes[0], f.Event.Client, []int{evidence[0].Event, related})
	} else if f.Event.Kind == trace.RunEnded && related > 0 && r.event(related).raw.Kind.OfCaller() {
		related = r.addWant(f.Notes[0], r.event(related).raw.Client, r.fateOf(related))
	}
	evidence[1].Event = related
	return evidence
}

// sameEvent reports whether a and b are the same event of a run.
func sameEvent(a, b *trace.Event) bool {
	same := a.Step == b.Step && a.Kind == b.Kind && a.Client == b.Client && a.Conn == b.Conn && a.Offset == b.Offset
	if a.Kind == trace.FrameWritten {
		// The offset identifies the frame. Ignore Op, which the Recorder clears if it attributes a release to an
		// orphan.
		return same
	}
	return same && a.Op == b.Op && a.Token == b.Token && a.Outcome == b.Outcome
}

// addWant appends a synthetic event describing what the client should have done. It returns the event's number.
func (r *Recorder) addWant(text string, client int16, causes []int) int {
	last := r.timeline.Events[len(r.timeline.Events)-1]
	r.index.count++
	r.append(Event{
		N:      r.index.count,
		Step:   last.Step,
		At:     last.At,
		Kind:   kindWant,
		Text:   text,
		Client: hostName(client),
		Causes: normalize(causes),
	})
	return r.index.count
}

// fateOf returns the events that show how far a hung call progressed: the call itself, its latest request, and the
// latest fault on that request's connection.
func (r *Recorder) fateOf(call int) []int {
	e := &r.event(call).raw
	frame := since(call, r.index.get(lastFrame, e.Client, uint64(e.Op)))
	if frame == 0 {
		return []int{call}
	}
	fault := r.findLast(r.index.count, func(o *trace.Event) bool {
		return o.Kind == trace.FaultInjected && o.Client == e.Client && o.Conn == r.event(frame).raw.Conn
	})
	return []int{call, frame, fault}
}

// findRelated finds the earlier event that a failure refers to and returns its number, or 0 if there is none.
//
// If the failure records only the event's kind, there may be several candidates. A direct cause of e is the best match.
// The next best is the latest candidate that has a field in common with e. Fields are tried in this order: owner,
// token, operation, connection, key, client.
func (r *Recorder) findRelated(e *Event, f *trace.Failure) int {
	switch {
	case f.Call != 0: // The failure names the call that its first note is about, so ignore f.Related.
		return r.findCall(e.N, f.Clients[0], f.Call)
	case f.RelatedEvent != nil:
		return r.findSame(r.index.count, f.RelatedEvent)
	}

	described := func(o *trace.Event) bool {
		if o.Kind.OfClient() && e.raw.Kind.OfClient() && o.Client != e.raw.Client {
			return false // A client is not responsible for another client's events.
		}
		if o.LeaderCheck && e.Lock != "" && !f.Omission {
			return false // A leader check is unrelated to any lock.
		}
		if e.raw.Kind == trace.OutcomeReached && o.Kind.OfFrame() && !f.Omission && !r.isRequestOf(o, e) {
			return false // A note about a call's outcome cannot refer to another call's request.
		}
		return o.Kind == f.Related
	}
	for _, n := range e.Causes {
		if described(&r.event(n).raw) {
			return n
		}
	}

	sameClient := func(o *trace.Event) bool { return clientOf(o) == e.raw.Client }
	for _, related := range []func(*trace.Event) bool{
		func(o *trace.Event) bool { return e.Owner != "" && o.Owner == e.raw.Owner },
		func(o *trace.Event) bool { return e.Token != "" && o.Token == e.raw.Token },
		func(o *trace.Event) bool { return e.Node == "" && sameClient(o) && o.Op == e.raw.Op },
		func(o *trace.Event) bool { return e.Connection != 0 && sameClient(o) && o.Conn == e.raw.Conn },
		func(o *trace.Event) bool { return e.Lock != "" && o.Key == e.raw.Key },
		sameClient,
		func(*trace.Event) bool { return true },
	} {
		if n := r.findLast(e.N-1, func(o *trace.Event) bool { return described(o) && related(o) }); n > 0 {
			return n
		}
	}
	return 0
}

// isRequestOf reports whether frame belongs to the call that ended with the given outcome.
func (r *Recorder) isRequestOf(frame *trace.Event, outcome *Event) bool {
	n := r.findCall(outcome.N, outcome.raw.Client, outcome.raw.Op)
	if n == 0 {
		return false
	}
	call := &r.event(n).raw
	if call.Kind == trace.ReleaseCalled { // Several releases of a grant can share one request.
		return frame.Frame == wire.OpRelease && frame.Token == call.Token
	}
	return frame.Op == call.Op && frame.Step >= call.Step
}

// findCall returns the number of the event that began a call, or 0. Operation IDs are reused, so it picks the client's
// latest matching call up to and including event number last.
func (r *Recorder) findCall(last int, client int16, op trace.OpID) int {
	return r.findLast(last, func(e *trace.Event) bool { return isCall(e.Kind) && e.Client == client && e.Op == op })
}

// findSame returns the number of the latest event up to last that is the [sameEvent] as want, or 0 if there is none.
func (r *Recorder) findSame(last int, want *trace.Event) int {
	return r.findLast(last, func(e *trace.Event) bool { return sameEvent(e, want) })
}

// findLast returns the number of the latest matching event up to and including number last, or 0.
func (r *Recorder) findLast(last int, match func(*trace.Event) bool) int {
	for n := last; n > 0; n-- {
		if match(&r.event(n).raw) {
			return n
		}
	}
	return 0
}

// historyEvidence builds the evidence and the explanation for a history that is not linearizable. The evidence lists
// the checker's reason, the event at which each of the conflicting operations returned, and the rest of the checker's
// lines. The explanation begins with the operation that cannot be linearized, and does not repeat the other events.
//
// A background release may never get a reply, so we list its request instead, unless the reply itself caused the
// violation.
func (r *Recorder) historyEvidence(res *sim.Result) (evidence []Evidence, explanation []string) {
	h := r.History()
	violations := checker.Check(h).Violations
	found := slices.IndexFunc(violations, func(v checker.Finding) bool { return v.Property == res.Property })
	if found < 0 { // The checker rejected the history as invalid, so there is no violation to cite.
		return r.plainEvidence(res), res.Evidence
	}
	checked := violations[found]

	explanation = slices.Clone(res.Evidence)
	for i, op := range checked.Witness {
		cited := h.Ops[op].Return
		if h.Ops[op].Lane && i > 0 {
			cited = h.Ops[op].Call
		}
		n, description := r.stamps[int(cited.Seq)], checked.Evidence[1+i]
		if n == 0 { // The event is outside the excerpt.
			evidence = append(evidence, Evidence{Text: description})
			continue
		}
		evidence = append(evidence, Evidence{Text: r.event(n).Text, Event: n})
		explanation = slices.DeleteFunc(explanation, func(line string) bool { return line == description })
		if i == 0 {
			explanation = slices.Insert(explanation, 0, r.withRequest(r.event(n).Text, n))
		}
	}

	blamed := &h.Ops[checked.Witness[0]]
	holders := r.holders(r.stamps[int(blamed.Call.Seq)], r.stamps[int(blamed.Return.Seq)])
	for _, grant := range holders {
		grant.lifecycles.implicate()
	}
	// No operation of the history accounts for this timeout, so only the trace can show what caused it.
	if res.Property == checker.TimedOutWhileFree && len(holders) > 0 {
		grant := holders[len(holders)-1]
		evidence = append(evidence, Evidence{Text: grant.Text, Event: grant.N})
		line := "in fact, token " + grant.Token + " held the lock, for owner " + grant.Owner
		for _, e := range r.timeline.Select(func(e *Event) bool { return isOutcomeOf(e, grant.lifecycles.acquire) }) {
			evidence = append(evidence, Evidence{Text: e.Text, Event: e.N})
			line += fmt.Sprintf("; in step %d, %s", e.Step, r.withRequest(e.Text, e.N))
		}
		explanation = append(explanation, line)
	}

	slices.SortFunc(evidence, func(a, b Evidence) int { return a.Event - b.Event })
	evidence = slices.Insert(evidence, 0, Evidence{Text: checked.Evidence[0]})
	for _, support := range checked.Evidence[1+len(checked.Witness):] {
		evidence = append(evidence, Evidence{Text: support})
	}
	return evidence, explanation
}

// isOutcomeOf reports whether e ends the given acquire, which may be nil.
func isOutcomeOf(e *Event, acquire *lifecycle) bool {
	return acquire != nil && e.raw.Kind == trace.OutcomeReached && e.lifecycles.acquire == acquire
}

// holdersMax limits the result of holders, because a call may wait in a queue while the lock changes hands many times.
const holdersMax = 3

// holders returns the latest of the server's grants that held a call's lock while the call was open, oldest first. The
// arguments are the numbers of the events that began and ended the call, or 0 if the timeline lacks them.
func (r *Recorder) holders(called, returned int) (grants []*Event) {
	if called == 0 {
		return nil
	}
	key := r.event(called).raw.Key
	for n := 1; n <= returned; n++ {
		switch e := r.event(n); {
		case e.raw.Key != key:
		case e.raw.Kind == trace.LockGranted:
			grants = append(grants, e)
		case e.raw.Kind == trace.LockFreed && n < called:
			grants = slices.DeleteFunc(grants, func(grant *Event) bool { return grant.Token == e.Token })
		}
	}
	return grants[max(0, len(grants)-holdersMax):]
}
