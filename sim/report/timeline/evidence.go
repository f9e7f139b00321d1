package timeline

import (
	"cmp"
	"slices"

	"ticketing/checker"
	"ticketing/model/trace"
	"ticketing/sim"
)

// explain sets the evidence of a run that did not pass.
func (r *Recorder) explain(res *sim.Result) {
	t := &r.timeline
	ofHistory := slices.ContainsFunc(checker.Properties, func(p checker.Property) bool { return p.ID == res.Property })
	switch f := res.Failure; {
	case f != nil && f.Property == sim.Divergence:
		r.explainDivergence(f)
		return
	case f != nil && f.Event.Kind != trace.Nothing:
		t.Evidence = r.invariantEvidence(f)
	case ofHistory && len(r.stamps) > 0:
		t.Evidence = r.historyEvidence()
	case len(res.Evidence) > 0:
		for _, text := range res.Evidence {
			t.Evidence = append(t.Evidence, Evidence{Text: text})
		}
		t.Evidence[0].Event = r.index.count
	}

	// A state that diverged before another check failed is the likely root cause.
	for _, d := range r.diverged {
		if d.evidence.Event > 0 {
			t.Evidence = slices.Insert(t.Evidence, 0, d.evidence)
			t.Run.Rule = cmp.Or(t.Run.Rule, d.rule)
			return
		}
	}
}

// invariantEvidence returns the event that violates an invariant and the earlier event that it contradicts.
func (r *Recorder) invariantEvidence(f *trace.Failure) []Evidence {
	x := &r.index
	n := r.findLast(x.count, func(e *trace.Event) bool { return e.Step == f.Event.Step && sameEffect(e, &f.Event) })
	violation := Evidence{Text: f.Event.String(), Event: cmp.Or(n, x.count)}
	e := r.event(violation.Event)
	related := Evidence{Text: f.Notes[0], Event: r.findRelated(e, f.Related)}
	if f.RelatedStep > 0 {
		related.Event = r.findLast(e.N, func(o *trace.Event) bool {
			return o.Kind == f.Related && o.Step == f.RelatedStep
		})
	}
	return []Evidence{violation, related}
}

// findRelated returns the earlier event of the given kind that is most closely related to e, or 0. In order of
// preference, that is a direct cause, or the latest one with the same owner, operation or key, or simply the latest.
func (r *Recorder) findRelated(e *Event, kind trace.Kind) int {
	for _, n := range e.Causes {
		if r.event(n).raw.Kind == kind {
			return n
		}
	}
	for _, related := range []func(*trace.Event) bool{
		func(o *trace.Event) bool { return e.Owner != "" && o.Owner == e.raw.Owner },
		func(o *trace.Event) bool { return e.Node == "" && clientOf(o) == e.raw.Client && o.Op == e.raw.Op },
		func(o *trace.Event) bool { return e.Lock != "" && o.Key == e.raw.Key },
		func(*trace.Event) bool { return true },
	} {
		if n := r.findLast(e.N-1, func(o *trace.Event) bool { return o.Kind == kind && related(o) }); n > 0 {
			return n
		}
	}
	return 0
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

// historyEvidence returns the returns of the operations that make the history non-linearizable, then the reason.
func (r *Recorder) historyEvidence() []Evidence {
	h := r.History()
	checked := checker.New().Check(h)

	var evidence []Evidence
	for _, i := range checked.Witness {
		if n := r.stamps[h.Ops[i].Return.Seq-1]; n > 0 {
			evidence = append(evidence, Evidence{Text: r.event(n).Text, Event: n})
		}
	}
	slices.SortFunc(evidence, func(a, b Evidence) int { return a.Event - b.Event })
	for _, reason := range checked.Evidence[len(checked.Witness):] {
		evidence = append(evidence, Evidence{Text: reason})
	}
	return evidence
}

// markCausal marks the evidence and, transitively, its causes. If the states diverged first, later evidence is only a
// consequence, so just its direct causes are marked.
func (r *Recorder) markCausal() {
	var roots, consequences []int
	for i, evidence := range r.timeline.Evidence {
		if evidence.Event == 0 {
			continue
		}
		events := append([]int{evidence.Event}, r.event(evidence.Event).Causes...)
		if i > 0 && r.timeline.Evidence[0].Want != "" {
			consequences = append(consequences, events...)
		} else {
			roots = append(roots, events...)
		}
	}

	r.markAncestors(roots)
	for _, n := range consequences {
		r.event(n).Causal = true
	}
}

// markAncestors marks events and their transitive causes. Every dial is caused by the end of the previous connection,
// which would mark all connections. So that link is followed only to a connection that is involved anyway.
func (r *Recorder) markAncestors(stack []int) {
	involved := map[int]bool{0: true}
	deferred := map[int][]int{} // causes of dials, by their connection
	for len(stack) > 0 {
		e := r.event(stack[len(stack)-1])
		stack = stack[:len(stack)-1]
		if e.Causal {
			continue
		}
		e.Causal = true
		involved[e.Connection] = true
		stack = append(stack, deferred[e.Connection]...)
		delete(deferred, e.Connection)

		for _, cause := range e.Causes {
			if conn := r.event(cause).Connection; e.raw.Kind == trace.DialStarted && !involved[conn] {
				deferred[conn] = append(deferred[conn], cause)
			} else {
				stack = append(stack, cause)
			}
		}
	}
}
