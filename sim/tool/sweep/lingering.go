package sweep

import (
	"fmt"
	"slices"

	"ticketing/sim"
)

// A lingering finding is one without a replay file, such as state that leaks from one run into the next.
//
// A new build starts without the results of the one before, and gets the earlier findings back by replaying their
// files. This one has none, and the new build may be just another compilation of the same source. So it stays until
// other builds have run as many seeds as the sweep that found it had: it may take that many for a leak to show.
type lingering struct {
	finding   Finding  // with its Build
	spec      sim.Spec // of its sweep, without the known violations
	seedsLeft uint64
}

// updateLingering takes account of a chunk of the current sweep and its findings. r.sweptSeeds includes the chunk.
func (r *Results) updateLingering(c *Chunk, findings []Finding) {
	spec := ignoreKnown(c.Spec)
	for _, f := range findings {
		isSame := func(l lingering) bool { return l.finding.ID == f.ID && l.finding.Build == c.Build && l.spec == spec }
		if f.ReplayFile == "" && !slices.ContainsFunc(r.lingering, isSame) {
			f.Build = c.Build
			r.lingering = append(r.lingering, lingering{finding: f, spec: spec})
		}
	}

	for i := range r.lingering {
		switch l := &r.lingering[i]; {
		case l.spec != spec:
		case l.finding.Build == c.Build:
			l.seedsLeft = max(l.seedsLeft, r.sweptSeeds)
		default:
			l.seedsLeft -= min(l.seedsLeft, c.Seeds)
		}
	}
	r.lingering = slices.DeleteFunc(r.lingering, func(l lingering) bool { return l.seedsLeft == 0 })
}

// addLingering appends the lingering findings whose ID does not fail in findings already.
func (r *Results) addLingering(findings []Finding) []Finding {
	for _, l := range r.lingering {
		f := l.finding
		isListed := slices.ContainsFunc(findings, func(g Finding) bool { return g.ID == f.ID && g.Fails() })
		if isListed || f.acceptedBy(r.accepted("")) {
			continue
		}
		f.Note = fmt.Sprintf("it has no replay file, so it stays until its directory has %d more seeds of %s, "+
			"or is removed", l.seedsLeft, l.spec.Label())
		findings = append(findings, f)
	}
	return findings
}
