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

// ErrNoGrants is returned by Visualize for a history without grants.
var ErrNoGrants = errors.New("nothing to draw: the history has no grant")

// Visualize checks h and writes Porcupine's visualization as a self-contained HTML page. The page shows the longest
// partial linearization of up to 32 grants of one key: those around the first violation, or else the last ones.
// It returns [ErrNoGrants] if there is nothing to show, and another error if h is malformed or w fails.
func (c *Checker) Visualize(w io.Writer, h *model.History) error {
	r := c.CheckFast(h)
	s := c.search
	switch {
	case r.Verdict == Invalid:
		return errors.New(r.Evidence[0])
	case len(s.grants) == 0:
		return ErrNoGrants
	}

	first := s.firstShown(r.Witness)
	start := model.Lock{Now: model.Always}
	if p := s.grants[first].previous; p != none {
		start = model.Lock{Now: s.grants[p].end, Token: s.grants[p].token}
	}

	s.clear()
	for i := first; i != none && s.count < s.segmentGrants; i = s.grants[i].next {
		s.add(i)
	}
	s.makeOperations()
	s.setTimes()
	setRows(s.operations)
	s.budget = c.Budget
	s.stepsLeft = math.MaxInt // with real call times, Porcupine may have to backtrack

	m := s.adapter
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

	_, info := porcupine.CheckOperationsVerbose(m, s.operations, 0)
	info.AddAnnotations(s.annotations(&r))
	return porcupine.Visualize(m, info, w)
}

// firstShown returns the grant half a segment before that of the witness, or before the last grant if there is none.
func (s *search) firstShown(witness []int) grantIndex {
	first := grantIndex(len(s.grants) - 1)
	if len(witness) > 0 {
		if i, ok := findToken(s.index, &s.h.Ops[witness[0]]); ok {
			first = grantIndex(i)
		}
	}
	for n := 1; n < s.segmentGrants/2 && s.grants[first].previous != none; n++ {
		first = s.grants[first].previous
	}
	return first
}

// axis maps t to the time axis of the chart: its position, or its time if uncertain clocks make positions meaningless.
func (s *search) axis(t model.Stamp) int64 {
	if s.h.Header.UncertaintyNanos > 0 {
		return t.At
	}
	return t.Seq
}

// setTimes gives each operation the interval in which its step can take effect.
func (s *search) setTimes() {
	end := int64(0)
	for n := range s.steps {
		if to := s.steps[n].To; to != model.Never {
			end = max(end, s.axis(to)+1)
		}
	}
	for n := range s.steps {
		o, step := &s.operations[n], &s.steps[n]
		o.Call, o.Return = s.axis(step.From), min(s.axis(step.To), end)
		if step.Effect == model.End && s.steps[n-1].Lease != model.Unending {
			o.Call = s.operations[n-1].Call // the lease can end at any time
		}
		o.Call = min(o.Call, o.Return) // a step that cannot meet its deadline is drawn at that deadline
	}
}

// setRows puts each operation in the first free row. One row per client would not do, because a client's calls overlap.
func setRows(operations []porcupine.Operation) {
	slices.SortFunc(operations, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var busy []int64 // when each row becomes free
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

// annotations highlights the witness operations.
func (s *search) annotations(r *Result) (all []porcupine.Annotation) {
	for n, i := range r.Witness {
		all = append(all, porcupine.Annotation{
			Tag:             "contradiction",
			Start:           s.axis(s.h.Ops[i].Call),
			End:             s.axis(s.h.Ops[i].Return),
			Description:     fmt.Sprint("witness ", n+1),
			Details:         history.Describe(s.h, i) + ": " + r.Evidence[len(r.Evidence)-1],
			TextColor:       "#ffffff",
			BackgroundColor: "#c02607",
		})
	}
	return all
}
