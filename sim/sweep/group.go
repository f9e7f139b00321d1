package sweep

import (
	"cmp"
	"slices"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/model/rule"
	"ticketing/sim"
)

// Group returns one finding for each probable bug, the most urgent first. That finding is the best clue, and has the
// other symptoms in Related. The grouping is a guess, so it hides nothing: every signature keeps its own example,
// replay file and state. Group does not modify findings, which must not be grouped already.
func Group(findings []Finding) []Finding {
	groups := []Finding{}
	for _, f := range slices.SortedStableFunc(slices.Values(findings), compareFindings) {
		i := slices.IndexFunc(groups, func(g Finding) bool { return slices.ContainsFunc(g.Symptoms(), f.sharesCause) })
		if i < 0 {
			groups = append(groups, f)
		} else {
			groups[i].Related = append(groups[i].Related, f)
		}
	}
	return groups
}

// Symptoms returns f followed by f.Related.
func (f *Finding) Symptoms() []Finding { return append([]Finding{*f}, f.Related...) }

// compareFindings puts current failures before past ones. It then orders by the severity of the verdict, causes before
// consequences, and frequent failures before rare ones.
func compareFindings(a, b Finding) int {
	severity := []sim.Verdict{sim.Violation, sim.InternalError, sim.Assumption, sim.Unknown}
	return cmp.Or(
		a.State.rank()-b.State.rank(),
		slices.Index(severity, a.Example.Verdict)-slices.Index(severity, b.Example.Verdict),
		a.distance()-b.distance(),
		cmp.Compare(b.Runs, a.Runs))
}

// distance estimates how far from its cause a failure is detected. A broken rule or a panic names the faulty step. A
// broken guarantee is its effect on a caller, and the history is checked only when the run is over.
func (f *Finding) distance() int {
	id := f.Example.Property
	switch {
	case slices.ContainsFunc(checker.Properties, func(p checker.Property) bool { return p.ID == id }):
		return 2
	case rule.KindOf(id) == rule.Guarantee:
		return 1
	}
	return 0
}

// sharesCause reports whether f and g give the same reason, or if one usually leads to the other.
func (f *Finding) sharesCause(g Finding) bool {
	sameReason := f.Reason != "" && f.Reason == g.Reason
	return f.sameClass(&g) && (sameReason || f.leadsTo(&g) || g.leadsTo(f))
}

// leadsTo reports whether at least half of the runs of f also break the invariant that g is about.
func (f *Finding) leadsTo(g *Finding) bool { return 2*f.Broken[g.Example.Property] >= max(1, f.Runs) }

func (f *Finding) sameClass(g *Finding) bool {
	return f.Example.OnlyClient() == g.Example.OnlyClient() && f.Example.Verdict == g.Example.Verdict &&
		f.State.rank() == g.State.rank()
}

// setClues records what [Group] needs to know about r, the only run of f.
func (f *Finding) setClues(r *sim.Result) {
	f.Broken = map[string]uint64{}
	for i, x := range rule.Invariants {
		if r.Score.Broken&(1<<i) != 0 {
			f.Broken[x.ID] = 1
		}
	}
	// The note of an omission says only what is missing, which unrelated bugs have in common.
	if x := r.Failure; x != nil && invariant.SetOf(x.Property) != 0 && !x.Omission && len(x.Notes) > 0 {
		f.Reason = x.Notes[0]
	}
}
