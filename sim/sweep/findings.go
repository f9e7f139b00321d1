package sweep

import (
	"cmp"
	"maps"
	"math"
	"os"
	"slices"

	"ticketing/sim"
)

// Nights
//
// Sweeps that run in one directory again and again show what becomes of a failure. Several machines may share the work
// of a night, and a sweep that was killed may go on. So a night is all sweeps of one build that begin within
// twelve hours of the first of them. A change of the build begins another night.
//
// A failure that a night does not show may be fixed, or rare. It is Fixed once its case passes and so many fresh seeds
// ran without it that a failure as frequent as before would have shown with a probability of 95 %. Seeds are fresh if
// no sweep ran them before.
//
// All of this follows from the stored lines. So the directories of many machines say together what the directory of
// one would say.

// nightLength is the time within which the sweeps of a night begin, in seconds.
const nightLength = 12 * 60 * 60

// State is what became of a finding over the nights.
type State string

// The states. The last night shows what is New, Ongoing or Back.
const (
	New     State = "new"     // no earlier night shows it
	Ongoing State = "ongoing" // an earlier night shows it as well
	Back    State = "back"    // it was fixed before
	Unseen  State = "unseen"  // the last night does not show it, which proves nothing yet
	Fixed   State = "fixed"
)

// Fails reports whether the last night shows the failure.
func (s State) Fails() bool { return s != Unseen && s != Fixed }

// Evidence says how well it is known that a failure is fixed.
type Evidence struct {
	Case   ReplayState `json:"case,omitempty"` // on the build of the last night; empty: there is no case
	Clean  uint64      `json:"clean"`          // fresh seeds that ran since the failure showed last
	Needed uint64      `json:"needed"`         // clean seeds that prove it fixed, if its case passes
}

func (e *Evidence) proves() bool { return e.Case == Passes && e.Clean >= e.Needed }

// run is what one sweep found.
type run struct {
	build    build
	scenario string
	began    int64 // Unix time
	seeds    Ranges
	worlds   map[string]uint64      // that fail, by kind
	cases    map[string]ReplayState // what became of the cases of earlier sweeps, by kind
}

// night is what the sweeps of a night found.
type night struct {
	build  build
	began  int64                  // Unix time
	sweeps map[string]*coverage   // by scenario
	cases  map[string]ReplayState // by kind
}

// coverage is what a night ran of one scenario.
type coverage struct {
	ranges Ranges
	fresh  uint64            // seeds
	worlds map[string]uint64 // that fail, by kind
}

// nights returns the nights in the order of their last sweeps.
func (r *Results) nights() []*night {
	runs := slices.SortedFunc(slices.Values(r.runs), func(a, b *run) int {
		return cmp.Or(cmp.Compare(a.began, b.began), cmp.Compare(a.build.String(), b.build.String()),
			cmp.Compare(a.scenario, b.scenario))
	})
	var nights []*night
	for _, x := range runs {
		n := &night{build: x.build, began: x.began, sweeps: map[string]*coverage{}, cases: map[string]ReplayState{}}
		i := slices.IndexFunc(nights, func(n *night) bool {
			return n.build == x.build && x.began-n.began < nightLength
		})
		if i >= 0 {
			n = nights[i]
			nights = slices.Delete(nights, i, i+1)
		}
		n.add(x)
		nights = append(nights, n)
	}
	seen := map[string]*Ranges{}
	for _, n := range nights {
		for scenario, c := range n.sweeps {
			if seen[scenario] == nil {
				seen[scenario] = &Ranges{}
			}
			before := seen[scenario].Seeds()
			seen[scenario].addAll(c.ranges)
			c.fresh = seen[scenario].Seeds() - before
		}
	}
	return nights
}

// Night is what the sweeps of one night found, in numbers.
type Night struct {
	Build    sim.Hash `json:"build"`
	Began    int64    `json:"began"` // Unix time
	Runs     uint64   `json:"worlds"`
	Failed   uint64   `json:"failed"`   // worlds
	Findings int      `json:"findings"` // kinds of failures
}

// Nights returns the nights, the last one at the end.
func (r *Results) Nights() (all []Night) {
	for _, n := range r.nights() {
		night, kinds := Night{Build: n.build.fingerprint, Began: n.began}, map[string]bool{}
		for _, c := range n.sweeps {
			night.Runs += c.ranges.Seeds()
			for kind, worlds := range c.worlds {
				night.Failed += worlds
				kinds[kind] = true
			}
		}
		night.Findings = len(kinds)
		all = append(all, night)
	}
	return all
}

func (n *night) add(x *run) {
	c := n.sweeps[x.scenario]
	if c == nil {
		c = &coverage{}
		n.sweeps[x.scenario] = c
	}
	c.ranges.addAll(x.seeds)
	c.worlds = addCounts(c.worlds, x.worlds)
	for kind, state := range x.cases {
		n.cases[kind] = mostTelling(n.cases[kind], state)
	}
}

// fails reports whether worlds of a night fail in this way.
func (n *night) fails(kind string) bool {
	for _, c := range n.sweeps {
		if c.worlds[kind] > 0 {
			return true
		}
	}
	return false
}

// follow follows a kind of failure through the nights.
func follow(kind string, nights []*night) (state State, evidence *Evidence) {
	first, last := 0, 0 // nights that show how frequent it is
	for i, n := range nights {
		switch {
		case n.fails(kind) || n.cases[kind] == StillFails:
			if (state == "" || state == Fixed) && n.fails(kind) {
				first = i
			}
			last, evidence = i, nil
			switch state {
			case "":
				state = New
			case Fixed:
				state = Back
			default:
				state = Ongoing
			}
		case state != "" && state != Fixed:
			state, evidence = Unseen, findEvidence(kind, nights[first:last+1], nights[last+1:i+1])
			if evidence.proves() {
				state = Fixed
			}
		}
	}
	return state, evidence
}

// findEvidence compares the nights before a failure ceased to show with those after. If these swept several scenarios,
// it returns the strongest evidence.
func findEvidence(kind string, before, after []*night) *Evidence {
	best := &Evidence{Needed: math.MaxUint64}
	for _, scenario := range append(sim.Scenarios(), sim.FullClient) {
		var worlds, seeds, clean uint64
		for _, n := range before {
			if c := n.sweeps[scenario]; c != nil {
				worlds, seeds = worlds+c.worlds[kind], seeds+c.ranges.Seeds()
			}
		}
		for _, n := range after {
			if c := n.sweeps[scenario]; c != nil {
				clean += c.fresh
			}
		}
		if worlds == 0 {
			continue
		}
		needed := cleanSeeds(float64(worlds) / float64(seeds))
		if float64(clean)/float64(needed) >= float64(best.Clean)/float64(best.Needed) {
			best.Clean, best.Needed = clean, needed
		}
	}
	best.Case = after[len(after)-1].cases[kind]
	return best
}

// cleanSeeds is the number of seeds of which one fails with a probability of 95 %, if each fails with probability p.
func cleanSeeds(p float64) uint64 { return uint64(max(1, math.Ceil(math.Log(0.05)/math.Log1p(-p)))) }

// Findings returns a finding for each kind of failure that the directories have ever shown, sorted by kind. Its numbers
// are those of the last build that showed it.
func (r *Results) Findings() []Finding {
	nights := r.nights()
	last := map[build]int{} // night of each build
	for i, n := range nights {
		last[n.build] = i
	}
	totals := slices.SortedStableFunc(slices.Values(r.totals), func(a, b *Total) int {
		return cmp.Compare(last[a.build], last[b.build])
	})
	found := map[string]*Sum{} // one finding by kind
	builds := map[string]build{}
	for _, t := range totals {
		for _, f := range t.Findings {
			if found[f.Signature] == nil || builds[f.Signature] != t.build {
				found[f.Signature], builds[f.Signature] = &Sum{}, t.build
			}
			found[f.Signature].addFinding(f)
		}
	}
	findings := make([]Finding, 0, len(found))
	for _, kind := range slices.Sorted(maps.Keys(found)) {
		f := found[kind].Findings[0]
		f.State, f.Evidence = follow(kind, nights)
		f.Stale = builds[kind] != r.build
		if _, err := os.Stat(f.ReplayFile); err != nil {
			f.ReplayFile = ""
		}
		findings = append(findings, f)
	}
	return findings
}
