package checker

import (
	"cmp"
	"slices"

	"ticketing/model"
)

// earliestFirst returns the findings in the order of time. The first one explains the shortest prefix of the history
// that is not linearizable. Afterwards a holds the analysis of some prefix.
//
// The linear pass alone cannot provide that, because it works in token order. If a restarted server hands out an old
// token again, the pass blames the innocent grant that followed the first use of that token.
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
		// No violation can be evident while the history is still linearizable.
		findings[i].At = max(findings[i].At, first.At)
	}
	return slices.Insert(findings, 0, first)
}

func compareFindings(x, y Finding) int { return cmp.Compare(x.position, y.position) }

func earliestOf(findings []Finding) Finding { return slices.MinFunc(findings, compareFindings) }

// shortestFailingPrefix returns a finding for the shortest prefix that is not linearizable. best is a finding for the
// whole history. Linearizability is prefix-closed, so a binary search over the returns finds that prefix. The position
// of best is usually the answer, so the search tries it and its predecessor first.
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

// truncate fills ops with the operations of h as they were known at instant end. Those that had not returned become
// Indeterminate. They all stay in the history, so that indices remain valid; one that is called after end cannot
// affect anything before it.
func truncate(ops []model.Op, h *model.History, end model.Stamp) {
	for i, op := range h.Ops {
		switch {
		case !end.Before(op.Return):
			// The outcome was known.
		case op.Kind == model.Acquire:
			op.Outcome = model.Indeterminate
			op.Token = 0
		default:
			// A later release that was never sent keeps its outcome. Otherwise an explanation might cite it as the end
			// of its grant.
			if op.Outcome != model.NotSent || op.Call.Before(end) {
				op.Outcome = model.Indeterminate
			}
		}
		ops[i] = op
	}
}
