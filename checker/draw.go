package checker

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
	"ticketing/model/history"
)

// ErrNoGrants is the error of Draw if a history has no grant.
var ErrNoGrants = errors.New("nothing to draw: the history has no grant")

// Visualize writes a page with Porcupine's picture of a history: of the key and the grants around the first violation, or of
// the last ones if there is none. The page shows how far an order of the steps can be found.
func (j *Checker) Visualize(w io.Writer, h *model.History) error {
	r := j.CheckFast(h)
	gs := &j.grants
	h = gs.h
	switch {
	case r.Verdict == Invalid:
		return errors.New(r.Evidence[0])
	case len(gs.list) == 0:
		return ErrNoGrants
	}
	last := int32(len(gs.list) - 1)
	if len(r.Witness) > 0 {
		refuted := &h.Ops[r.Witness[0]]
		last = int32(slices.IndexFunc(gs.list, func(g grant) bool {
			return g.token == refuted.Token && h.Ops[g.op].Key == refuted.Key
		}))
	}
	first := last
	for n := 1; n < j.search.segmentGrants/2 && gs.list[first].previous >= 0; n++ {
		first = gs.list[first].previous
	}
	start := model.Lock{Now: model.Always}
	if p := gs.list[first].previous; p >= 0 {
		start = model.Lock{Now: gs.list[p].end, Token: gs.list[p].token}
	}
	j.search.clear()
	for i := first; i >= 0 && j.search.count < j.search.segmentGrants; i = gs.list[i].next {
		j.search.add(i)
	}
	j.search.makeOperations()
	j.search.left, j.search.tries = j.Budget, math.MaxInt // now calls have their times, so others are tried first
	operations := j.search.operations
	j.search.setTimes()
	setRows(operations)
	m := j.search.adapter
	m.Init = func() any { return &start }
	m.DescribeOperation = func(input, _ any) string {
		names := [...]string{model.Grant: "granted", model.End: "ended", model.Extend: "renewed"}
		return fmt.Sprintf("%s #%d", names[input.(*model.Step).Effect], input.(*model.Step).Token)
	}
	m.DescribeState = func(state any) string {
		if l := state.(*model.Lock); l.Held {
			return fmt.Sprintf("held by #%d", l.Token)
		}
		return "free"
	}
	_, info := porcupine.CheckOperationsVerbose(m, operations, 0)
	if len(r.Witness) > 0 {
		info.AddAnnotations(marks(h, &r))
	}
	return porcupine.Visualize(m, info, w)
}

// setTimes gives the operations the times between which they can take effect: positions, or times if those order more.
func (s *search) setTimes() {
	at := func(t model.Stamp) int64 {
		if s.h.Header.UncertaintyNanos > 0 {
			return t.At
		}
		return t.Seq
	}
	end := int64(0)
	for n := range s.steps {
		if to := s.steps[n].To; to != model.Never {
			end = max(end, at(to)+1)
		}
	}
	for n := range s.steps {
		o, step := &s.operations[n], &s.steps[n]
		o.Call, o.Return = at(step.From), min(at(step.To), end)
		if step.Effect == model.End && s.steps[n-1].Lease != model.Unending {
			o.Call = s.operations[n-1].Call // the lease can end at any time
		}
		o.Call = min(o.Call, o.Return) // what comes too late is drawn at its last instant
	}
}

// setRows gives each operation the first row of the picture that is free, for a client has many callers.
func setRows(operations []porcupine.Operation) {
	slices.SortFunc(operations, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var busy []int64 // by row: until when
	for i := range operations {
		o := &operations[i]
		o.ClientId = slices.IndexFunc(busy, func(until int64) bool { return until < o.Call })
		if o.ClientId < 0 {
			o.ClientId = len(busy)
			busy = append(busy, 0)
		}
		busy[o.ClientId] = o.Return
	}
}

// marks are notes on the operations that contradict each other.
func marks(h *model.History, r *Result) (all []porcupine.Annotation) {
	for i, op := range r.Witness {
		o := &h.Ops[op]
		start, end := o.Call.Seq, o.Return.Seq
		if h.Header.UncertaintyNanos > 0 {
			start, end = o.Call.At, o.Return.At
		}
		all = append(all, porcupine.Annotation{Tag: "contradiction", Start: start, End: end,
			Description: fmt.Sprint("fact ", i+1), Details: history.Describe(h, op) + ": " + r.Evidence[len(r.Evidence)-1],
			TextColor: "#ffffff", BackgroundColor: "#c02607"})
	}
	return all
}
