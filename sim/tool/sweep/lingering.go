package sweep

import (
	"fmt"
	"slices"

	"ticketing/sim"
)

// A lingering finding is one that has no replay file and is carried over to later builds. For example, a failure caused
// by state leaking between runs has no file, because no single run reproduces it.
//
// We normally recheck a finding on a new build by replaying its file. If we dropped findings that have no file,
// recompiling would be enough to hide a bug. Instead, we keep reporting the finding until later builds have run as many
// seeds as the original sweep did. This gives the failure a fair chance to recur.
type lingering struct {
	finding   Finding  // Build is always set
	spec      sim.Spec // the original sweep's Spec, with Known cleared
	seedsLeft uint64
}

// updateLingering updates the lingering findings after the current sweep logs chunk c with the given findings.
// r.sweptSeeds must already include c.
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

// addLingering appends the lingering findings to findings, skipping any that are known or already listed as failing.
func (r *Results) addLingering(findings []Finding) []Finding {
	for _, l := range r.lingering {
		f := l.finding
		isListed := slices.ContainsFunc(findings, func(g Finding) bool { return g.ID == f.ID && g.Fails() })
		if isListed || f.acceptedBy(r.accepted("")) {
			continue
		}
		f.Note = fmt.Sprintf("it has no replay file, so it is reported until you run %d more seeds of %s "+
			"in its directory or remove the directory", l.seedsLeft, l.spec.Label())
		findings = append(findings, f)
	}
	return findings
}
