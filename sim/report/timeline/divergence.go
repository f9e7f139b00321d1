package timeline

import (
	"cmp"
	"fmt"
	"slices"

	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/cluster"
)

// stateDivergence is the first difference between the states of a client and its reference model. A sweep compares
// states only now and then. The Recorder compares them after every step, and so finds the step that went wrong.
type stateDivergence struct {
	evidence Evidence // its Event is 0 while the states are equal
	rule     string
	headline string
}

// compareStates adds an event for each client whose state has just begun to differ from its reference model's.
func (r *Recorder) compareStates(c *cluster.Cluster) {
	for client := range int16(r.params.Clients) {
		own, ok := c.Client(int(client)).(*core.Client)
		if !ok {
			return
		}
		r.tables[client] = own.FullTables()

		if r.diverged[client].evidence.Event > 0 {
			continue
		}
		d := own.StateDiff()
		if d == nil {
			continue
		}
		// Wrong effects or a violation in this step explain the wrong state, unless a wrong clock explains all.
		if f := c.Failure(); f != nil && f.Event.Kind != trace.Nothing && f.State == nil &&
			d.Entry.Kind != demux.EntryClock {
			continue
		}

		evidence := stateEvidence(&d.StateDiff)
		evidence.Event = r.add(KindStateDiverged, evidence.String(), client, r.stateCauses(client, d.Entry))
		r.diverged[client] = stateDivergence{evidence: evidence, rule: d.Rule, headline: d.Headline}
	}
}

func stateEvidence(d *trace.StateDiff) Evidence {
	got, want := d.Sentences()
	return Evidence{Text: trace.GotStateLabel + ": " + got, Want: trace.WantStateLabel + ": " + want}
}

// stateCauses returns the events that determined a state variable of a client.
func (r *Recorder) stateCauses(client int16, e demux.Entry) []int {
	x := &r.index
	call := x.get(lastCall, client, uint64(e.Op))
	connEnd := x.get(lastConnEnd, client, 0)
	causes := []int{
		cmp.Or(x.inStep(x.lastReply), r.stepInput(client)),
		slices.Max(append(x.all(partialFrame, client), 0)),
		x.get(lastGrant, client, e.Token),
		call,
		x.inStep(x.get(lastFrame, client, uint64(e.Op))),
	}

	switch e.Kind {
	case demux.EntryHint, demux.EntryNextAddr:
		causes = append(causes, x.get(recentHints, client, 0), x.get(recentHints, client, 1))
	case demux.EntryHighWater:
		causes = append(causes, x.all(lastGrant, client)...)
	case demux.EntryOrphan:
		orphaned := cmp.Or(x.get(lastOrphan, client, e.Token), x.stepStart)
		causes = append(causes, since(orphaned, connEnd))
		causes = append(causes, x.all(lastOrphan, client)...)
	case demux.EntryClock:
		causes = append(causes, x.get(lastPause, client, 0))
	case demux.EntryStage:
		causes = append(causes, since(call, connEnd))
	}
	return causes
}

// explainDivergence sets the headline and the evidence of a divergence from the reference model.
func (r *Recorder) explainDivergence(f *trace.Failure) {
	t := &r.timeline
	client := f.Event.Client
	earlier := r.diverged[client]
	switch {
	case earlier.evidence.Event >= r.index.stepStart:
		// The state diverged in the last step, and that says it all.
	case f.EffectsDiffer():
		r.explainEffects(f)
	case earlier.evidence.Event == 0:
		// Only the timers differ.
		evidence := stateEvidence(f.State)
		causes := append(r.pendingCalls(client), r.stepInput(client))
		evidence.Event = r.add(KindStateDiverged, evidence.String(), client, causes)
		t.Evidence = []Evidence{evidence}
		t.Run.Title = capitalize(f.State.Headline)
	}

	if earlier.evidence.Event > 0 {
		t.Evidence = slices.Insert(t.Evidence, 0, earlier.evidence)
		t.Run.Title = capitalize(earlier.headline)
		t.Run.Rule = earlier.rule
	}
}

// explainEffects adds events for what the client did and what the reference model did instead.
func (r *Recorder) explainEffects(f *trace.Failure) {
	client := f.Event.Client
	causes := r.effectCauses(f)
	got := Evidence{Label: trace.GotLabel, Text: trace.EffectsText(f.Got) + r.inputNote(&f.Event)}
	want := Evidence{Label: trace.WantLabel, Text: trace.EffectsText(f.Want)}
	for _, note := range f.Notes {
		want.Text += " (" + note + ")"
	}

	d := divergence{got: f.Got, want: f.Want}
	effect := first(f.Got)
	matches := func(e *trace.Event) bool { return sameEffect(e, &effect) }
	if len(f.Got) > 0 {
		got.Event = r.index.inStep(r.findLast(r.index.count, matches))
	}
	if got.Event == 0 {
		got.Event = r.add(KindGot, got.String(), client, causes)
	} else if n := r.findLast(got.Event-1, matches); n > 0 && effect.Kind == trace.FrameWritten {
		d.resent = true
		got.Text += fmt.Sprintf(", as it already did in step %d", r.event(n).Step)
	}
	want.Event = r.add(KindWant, want.String(), client, causes)
	d.reply = r.replyText(got.Event)

	r.timeline.Evidence = []Evidence{got, want}
	r.timeline.Run.Title = capitalize(d.headline())
	replies, settled := r.countInStep(trace.ReplyRead), r.countInStep(trace.OutcomeReached)
	if len(f.Got) == 0 && needsReply(f.Want[0]) && 0 < settled && settled < replies {
		r.timeline.Run.Title = fmt.Sprintf("Only %d of %d replies settle a request", settled, replies)
	}
}

// effectCauses returns the events that led to the reference model's effects.
func (r *Recorder) effectCauses(f *trace.Failure) []int {
	client := f.Event.Client
	causes := []int{r.stepInput(client)}
	for _, effect := range slices.Concat(f.Got, f.Want) {
		if effect.Cause == trace.CauseFull {
			causes = append(causes, r.pendingCalls(client)...)
		}
	}
	for _, effect := range f.Want {
		lastUse := r.findLast(r.index.stepStart-1, func(e *trace.Event) bool {
			used := e.Kind == trace.DialStarted || e.Kind == trace.ConnOpened || e.Kind == trace.FrameWritten
			return used && e.Client == client && e.Conn == effect.Conn
		})
		causes = append(causes, lastUse, r.index.get(lastCall, client, uint64(effect.Op)))
	}
	return causes
}

// inputNote describes an input that no numbered event shows: bytes that complete no frame, or a short write.
func (r *Recorder) inputNote(input *trace.Event) string {
	switch input.Kind {
	case trace.BytesReceived:
		if r.index.stepInput == 0 {
			return ", when " + input.String()
		}
	case trace.WriteEnded:
		writes := r.timeline.Select(func(e *Event) bool {
			return e.raw.Kind == trace.WriteStarted && e.Step < r.index.step &&
				e.raw.Client == input.Client && e.raw.Conn == input.Conn
		})
		if size := writes[len(writes)-1].raw.Size; input.Size < size {
			return fmt.Sprintf(", after %d of the %d bytes of a write were sent", input.Size, size)
		}
	}
	return ""
}

// replyText names the reply that caused event n.
func (r *Recorder) replyText(n int) string {
	for _, cause := range r.event(n).Causes {
		if e := &r.event(cause).raw; e.Kind == trace.ReplyRead {
			return fmt.Sprintf("the reply %q", e.Label())
		}
	}
	return "a reply"
}

// countInStep counts the events of a kind in the current step.
func (r *Recorder) countInStep(kind trace.Kind) int {
	return len(r.timeline.Select(func(e *Event) bool { return e.Step == r.index.step && e.raw.Kind == kind }))
}

// pendingCalls returns the call events of a client's operations that have no outcome.
func (r *Recorder) pendingCalls(client int16) []int { return r.index.all(pendingCall, client) }

// stepInput returns the client's first event in the current step or, if it has none, the latest event.
func (r *Recorder) stepInput(client int16) int {
	for n := r.index.stepStart; n <= r.index.count; n++ {
		if e := r.event(n); e.raw.Client == client && e.Fault == "" {
			return n
		}
	}
	return r.index.count
}

// add appends an event that is not part of the trace, and returns its number.
func (r *Recorder) add(kind, text string, client int16, causes []int) int {
	last := r.timeline.Events[len(r.timeline.Events)-1]
	r.index.count++
	r.append(Event{
		N:      r.index.count,
		Step:   last.Step,
		At:     last.At,
		Kind:   kind,
		Text:   text,
		Tables: r.tables[client],
		Client: hostName(client),
		Causes: normalize(causes),
	})
	return r.index.count
}
