package checker

import (
	"cmp"
	"slices"

	"ticketing/model"
)

// earliestFirst returns the findings in chronological order. The first finding explains where the history stopped being
// linearizable. earliestFirst overwrites the analysis, so the caller must reload it before using it again.
//
// The linear pass cannot find the earliest violation by itself, because it works in token order. For example, if a
// restarted server reissues an old token, the pass blames the valid grant that followed the token's first use.
func (a *analysis) earliestFirst() []Finding {
	findings := a.findings.list
	first := a.shortestFailingPrefix(earliestOf(findings))
	slices.SortStableFunc(findings, compareFindings)
	for i, f := range findings {
		if f.Property == first.Property && f.Key == first.Key {
			first.Count = f.Count
			findings = slices.Delete(findings, i, i+1)
			break
		}
	}
	for i := range findings {
		// A violation cannot become evident before the history stops being linearizable.
		findings[i].At = max(findings[i].At, first.At)
	}
	return slices.Insert(findings, 0, first)
}

func compareFindings(x, y Finding) int { return cmp.Compare(x.position, y.position) }

func earliestOf(findings []Finding) Finding { return slices.MinFunc(findings, compareFindings) }

// shortestFailingPrefix finds the shortest prefix of the history that is not linearizable and returns a finding that
// explains why. Once a prefix fails, every longer prefix fails too, so a binary search is sufficient.
//
// The argument is the earliest finding for the whole history. The shortest failing prefix usually ends at that finding,
// so the search starts there.
func (a *analysis) shortestFailingPrefix(best Finding) Finding {
	h := a.whole
	returns := make([]model.Stamp, len(h.Ops))
	for i := range h.Ops {
		returns[i] = h.Ops[i].Return
	}
	slices.SortFunc(returns, model.Stamp.Compare)

	guess := slices.IndexFunc(returns, func(s model.Stamp) bool { return s.Seq == best.position })
	passes, fails := -1, len(returns)-1
	prefix := *h
	prefix.Ops = make([]model.Op, len(h.Ops))
	for fails-passes > 1 {
		n := (passes + fails) / 2
		// Try the guess first and, if that prefix fails, the one before it. Only then bisect.
		if near := min(guess, fails-1); near >= guess-1 && near > passes {
			n = near
		}

		truncate(prefix.Ops, h, returns[n])
		if findings := a.findingsOfPrefix(&prefix); len(findings) > 0 {
			fails = n
			best = earliestOf(findings)
		} else {
			passes = n
		}
	}

	best.At = returns[fails].At
	return best
}

// findingsOfPrefix runs the linear pass on a prefix of the history.
func (a *analysis) findingsOfPrefix(prefix *model.History) []Finding {
	if err := a.load(prefix); err != nil {
		panic(err) // truncate keeps a history well-formed
	}
	a.runLinearPass()
	a.checkAcrossKeys()
	return a.findings.list
}

// truncate fills ops with h's operations as they would appear if recording had stopped at the given end time.
// Operations that had not yet returned become Indeterminate. Operations that had not yet started cannot affect the
// result, but are kept so that indices remain valid.
func truncate(ops []model.Op, h *model.History, end model.Stamp) {
	for i, op := range h.Ops {
		switch {
		case !end.Before(op.Return):
			// The outcome was known.
		case op.Kind == model.Acquire:
			op.Outcome = model.Indeterminate
			op.Token = 0
		default:
			// Skip unsent releases that started after the cutoff. If we marked them Indeterminate, the report could
			// wrongly claim that they freed the lock.
			if op.Outcome != model.NotSent || op.Call.Before(end) {
				op.Outcome = model.Indeterminate
			}
		}
		ops[i] = op
	}
}
