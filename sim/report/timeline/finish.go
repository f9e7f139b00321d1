package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/model"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
)

// Timeline returns the story of the run, which ended with this result.
func (r *Recorder) Timeline(res *sim.Result) *Timeline {
	p, s := &r.params, &r.s
	s.Run = Run{Version: Version, Seed: strconv.FormatUint(res.Seed, 10), Scenario: res.Scenario,
		Verdict: res.Verdict.String(), Property: res.Property, Step: res.Step, At: int64(res.At), Steps: res.Steps,
		Hash: res.Hash.String(), Nodes: p.Nodes, Clients: p.Clients, Callers: p.Callers, Legend: s.Run.Legend,
		Locks: []Name{}}
	for i, key := range p.Keys {
		if r.keys[int16(i)] {
			s.Run.Locks = append(s.Run.Locks, Name{trace.KeyText(int16(i)), key})
		}
	}
	property, ok := sim.FindProperty(res.Property)
	if ok {
		s.Run.Statement, s.Run.Rules, s.Run.Title = property.Statement, property.Rules, property.Title
	}
	since := r.since()
	if r.acted() {
		did, asked := r.failure.Evidence[len(r.failure.Evidence)-2], r.failure.Evidence[len(r.failure.Evidence)-1]
		s.Run.Title, since.rule = headline(did, asked, r.reply()), cmp.Or(since.rule, r.failure.Rule)
	}
	if since.event > 0 && res.Verdict != sim.Pass {
		s.Evidence = []Evidence{{r.event(since.event).Text, since.event}}
		if r.failure != nil && r.failure.Rule != "" {
			client, specified, _ := strings.Cut(s.Evidence[0].Text, "; ")
			s.Run.Title = headline(client, specified, "")
		}
	}
	if res.Verdict != sim.Pass {
		s.Evidence = append(s.Evidence, r.facts(res)...)
	}
	if id := cmp.Or(since.rule, ruleOf(property, s.Evidence)); id != "" {
		s.Run.Rule, s.Run.RuleText = id, rule.Find(id).Text
	}
	r.settle()
	r.followBack()
	return s
}

// facts are those that contradict, each with the event that shows it.
func (r *Recorder) facts(res *sim.Result) (all []Evidence) {
	history := slices.ContainsFunc(checker.Properties, func(p checker.Property) bool { return p.ID == res.Property })
	switch {
	case history:
		return r.historyFacts(res)
	case r.failure == nil || r.failure.Property != res.Property || r.links.count == 0:
		for _, text := range res.Evidence {
			all = append(all, Evidence{Text: text})
		}
		if len(all) > 0 {
			all[0].Event = r.links.count
		}
		return all
	case res.Property == sim.Divergence:
		return r.specificationFacts()
	}
	first := r.event(r.saying(res.Evidence[0], res.Step, r.links.count))
	if res.Property == invariant.NeverSettled && len(r.links.waiting) > 0 {
		w := r.links.waiting[0]
		last := r.event(max(w.event, r.links.of(theFrame, w.client, uint64(w.op))))
		why := Evidence{Text: res.Evidence[0]}
		if last.Connection > 0 && r.s.Connections[last.Connection-1].Ended > 0 {
			why = Evidence{"its connection has ended, and " + why.Text, r.s.Connections[last.Connection-1].Ended}
		}
		return []Evidence{{res.Evidence[1], last.N}, why}
	}
	if res.Property == invariant.NoSuchReply && first.Token != "" {
		for _, n := range first.Causes { // the client took another reply for the one to this request
			if e := r.event(n); e.Kind == trace.ReplyRead.String() && e.Token == first.Token {
				lock := r.event(first.Causes[0]).Lock
				other := map[bool]string{true: "not for it", false: "for another lock"}[e.Lock == lock]
				why := "it is about lock " + lock + ", and this reply is " + other + ": "
				return []Evidence{{res.Evidence[0], first.N}, {why + e.Text, n}}
			}
		}
	}
	return []Evidence{{res.Evidence[0], first.N}, {res.Evidence[1], r.shown(first, r.failure.Shown.String())}}
}

// specificationFacts are what the client did, and what the protocol asks for instead.
func (r *Recorder) specificationFacts() (all []Evidence) {
	if r.lines[1] == 0 {
		return nil
	}
	short := strings.NewReplacer(fmt.Sprintf("; client %d writes ", r.failure.Client), ", then ")
	for i, text := range r.failure.Evidence[len(r.failure.Evidence)-2:] {
		when := r.failure.Evidence[len(r.failure.Evidence)-3]
		if i == 0 && r.links.input == 0 && strings.Contains(when, " receives ") { // no event shows these bytes
			text += ", " + when
		} else if i == 0 {
			text += r.sentBytes(when)
		}
		all = append(all, Evidence{short.Replace(text), r.lines[i]})
	}
	return all
}

// reply names the reply after which a client did something wrong.
func (r *Recorder) reply() string {
	for _, n := range r.event(max(1, r.lines[0])).Causes {
		if e := r.event(n); e.Kind == trace.ReplyRead.String() && e.Message > 0 {
			return `the reply "` + r.s.Messages[e.Message-1].Label + `"`
		}
	}
	return "a reply"
}

// saying is the last event of a step whose sentence is in a text, or other.
func (r *Recorder) saying(text string, step int64, other int) int {
	for n := r.links.count; n > 0 && r.event(n).Step >= step; n-- {
		if e := r.event(n); e.Step == step && strings.Contains(text, e.Text) {
			return n
		}
	}
	return other
}

// shown is the event of a kind that shows a fact which contradicts another event: the last one that led to it, or that
// is about the same owner, operation or lock. 0: there is none.
func (r *Recorder) shown(first *Event, kind string) int {
	for _, n := range first.Causes {
		if r.event(n).Kind == kind {
			return n
		}
	}
	call := 0 // operations have their numbers again after their outcomes
	if len(first.Causes) > 0 {
		call = first.Causes[0]
	}
	for _, same := range []func(e *Event) bool{
		func(e *Event) bool { return e.Owner != "" && e.Owner == first.Owner },
		func(e *Event) bool {
			return first.Node == "" && e.N >= call && e.Client == first.Client && e.Caller == first.Caller &&
				e.Operation == first.Operation
		},
		func(e *Event) bool { return e.Lock != "" && e.Lock == first.Lock },
		func(*Event) bool { return true },
	} {
		for n := first.N - 1; n > 0; n-- {
			if e := r.event(n); e.Kind == kind && same(e) {
				return n
			}
		}
	}
	return 0
}

// History is what the callers of the run saw.
func (r *Recorder) History() *model.History {
	h := r.history.History()
	h.Keys, h.Header.DriftPPM = r.params.Keys, uint32(r.params.DriftPPM)
	return h
}

// historyFacts judges the history again, and finds the events in which the operations ended that contradict each other.
func (r *Recorder) historyFacts(res *sim.Result) (all []Evidence) {
	h := r.History()
	for _, i := range checker.New().CheckFast(h).Witness {
		if n := r.stamps[h.Ops[i].Return.Seq-1]; n > 0 {
			all = append(all, Evidence{r.event(n).Text, n})
		}
	}
	slices.SortFunc(all, func(a, b Evidence) int { return a.Event - b.Event })
	return append(all, Evidence{Text: res.Evidence[len(res.Evidence)-1]})
}

// followBack marks the events that led to the facts. A dial leads back to an earlier connection only if that has a part
// in it anyway, or if the dial is one of the facts.
func (r *Recorder) followBack() {
	var next, near []int
	since := r.since().event
	for _, f := range r.s.Evidence {
		if f.Event == 0 {
			continue
		}
		all := append([]int{f.Event}, r.event(f.Event).Causes...)
		if since == 0 || f.Event == since {
			next = append(next, all...)
		} else {
			near = append(near, all...) // it follows from the first difference
		}
	}
	conns := map[int]bool{0: true}
	var ends []int // that dials followed
	for len(next) > 0 {
		n := next[len(next)-1]
		next = next[:len(next)-1]
		if n == 0 || r.event(n).Causal {
			continue
		}
		e := r.event(n)
		e.Causal = true
		conns[e.Connection] = true
		for _, before := range e.Causes {
			if e.Kind == trace.DialStarted.String() && r.event(before).Connection != 0 {
				ends = append(ends, before)
			} else {
				next = append(next, before)
			}
		}
		for _, end := range ends {
			if conns[r.event(end).Connection] {
				next = append(next, end)
			}
		}
	}
	for _, n := range near {
		r.event(n).Causal = true
	}
}
