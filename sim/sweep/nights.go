package sweep

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"ticketing/sim"
	"ticketing/sim/summary"
)

// nightSeconds is the window within which all sweeps of a night start.
const nightSeconds = 12 * 60 * 60

// State is the status of a finding as of the latest [Night].
type State string

// The states of a finding. A failure occurs in a night if a seed hits it or its replay file fails in any way.
const (
	New     State = "new"     // occurred in the latest night, for the first time
	Ongoing State = "ongoing" // occurred in the latest night and in an earlier one
	Back    State = "back"    // occurred in the latest night, after it had been Fixed
	Unseen  State = "unseen"  // its replay file and its seed pass, but it may just be rare
	Fixed   State = "fixed"   // there is enough [Evidence] that the failure is gone

	// Unverified means that the replay file is missing or no longer applies, and that too few seeds have passed to
	// conclude that the failure is gone.
	Unverified State = "unverified"
)

// rank orders states by urgency. It is lowest, and equal, for all that occurred in the latest night.
func (s State) rank() int { return slices.Index([]State{Unverified, Unseen, Fixed}, s) }

// Fails reports whether a finding in this state fails a report. It is true for the empty State, which the findings
// of a single sweep have.
func (s State) Fails() bool { return s != Unseen && s != Fixed }

// Evidence is the evidence that a failure is gone. A finding is [Fixed] once Clean reaches Needed.
type Evidence struct {
	// Replay is the outcome of replaying the finding. It is empty if there is no replay file.
	Replay ReplayState `json:"replay,omitempty"`
	// Clean counts the seeds that have run since the failure last occurred and that no sweep had run before.
	// Unless Replay is Passes, old seeds count too, once each: they no longer give the runs that they did.
	Clean uint64 `json:"clean"`
	// Needed is the number of seeds that would hit the failure with 95% probability at its former rate, or with
	// 99.99% unless Replay is Passes.
	Needed uint64 `json:"needed"`
}

// A Night summarizes the sweeps of one build that started within twelve hours of the first of them. It thus includes
// all shards of a nightly job, and any restarts. Nights are derived from the logs alone, so the directories of many
// machines yield the same nights as one directory with all their sweeps.
type Night struct {
	Build    sim.Hash `json:"build"`
	Began    int64    `json:"began"` // Unix time at which the first sweep started
	Runs     uint64   `json:"runs"`
	Failed   uint64   `json:"failed"`   // number of failing runs
	Findings int      `json:"findings"` // number of distinct signatures
}

// A sweepID identifies a sweep. Shards that start in the same second share an ID.
type sweepID struct {
	build build
	spec  sim.Spec
	began int64 // Unix time
}

// A tally counts the seeds and failures of one Spec.
type tally struct {
	seeds    Ranges
	failures map[string]uint64 // failing runs by signature
	searched uint64            // the seeds below this one passed in a search; set only in a night
	fresh    uint64            // number of seeds that no earlier night ran; set only in a night
}

// A sweepRecord is what the logs say about one sweep.
type sweepRecord struct {
	sweepID
	tally
	replays []replayEntry
	commit  string
}

// A night is the sum of the sweepRecords that make up a [Night].
type night struct {
	build    build
	began    int64
	specs    map[sim.Spec]tally
	failures map[string]uint64      // failing runs by signature, over all scenarios
	replays  map[string]ReplayState // outcomes of the replay files by signature
	found    []Finding              // the examples that rechecks have found
}

// nights groups the sweeps into nights, ordered by the start of their last sweep.
func (r *Results) nights() (nights []*night) {
	sweeps := slices.SortedFunc(maps.Values(r.sweeps), func(a, b *sweepRecord) int {
		return cmp.Or(
			cmp.Compare(a.began, b.began),
			cmp.Compare(a.build.String(), b.build.String()),
			cmp.Compare(a.spec.Label(), b.spec.Label()),
		)
	})
	for _, s := range sweeps {
		n := &night{build: s.build, began: s.began, specs: map[sim.Spec]tally{}, replays: map[string]ReplayState{}}
		i := slices.IndexFunc(nights, func(n *night) bool {
			return n.build == s.build && s.began-n.began < nightSeconds
		})
		if i >= 0 {
			n = nights[i]
			nights = slices.Delete(nights, i, i+1)
		}
		n.add(s)
		nights = append(nights, n)
	}

	seen := map[sim.Spec]Ranges{}
	for _, n := range nights {
		for spec, t := range n.specs {
			all := seen[spec]
			before := all.Seeds()
			all.add(t.seeds...)
			seen[spec] = all

			t.fresh = all.Seeds() - before
			n.specs[spec] = t
		}
	}
	return nights
}

func (n *night) add(s *sweepRecord) {
	spec := ignoreKnown(s.spec)
	t := n.specs[spec]
	t.seeds.add(s.seeds...)
	t.failures = summary.AddCounts(t.failures, s.failures)
	n.specs[spec] = t

	n.failures = summary.AddCounts(n.failures, s.failures)
	for _, e := range s.replays {
		if t := n.specs[e.Spec]; e.Searched > t.searched {
			t.searched = e.Searched
			n.specs[e.Spec] = t
		}
		if e.Example != nil {
			f := Finding{Signature: e.Signature, Example: *e.Example, Commit: s.commit}
			f.ReplayFile = replayFileName(e.dir, &f)
			n.found = append(n.found, f)
		}
		if e.State.overrides(n.replays[e.Signature]) {
			n.replays[e.Signature] = e.State
		}
	}
}

// Nights returns a summary of each night, oldest first.
func (r *Results) Nights() (nights []Night) {
	for _, n := range r.nights() {
		summary := Night{Build: n.build.fingerprint, Began: n.began, Findings: len(n.failures)}
		for _, t := range n.specs {
			summary.Runs += t.seeds.Seeds()
		}
		for _, runs := range n.failures {
			summary.Failed += runs
		}
		nights = append(nights, summary)
	}
	return nights
}

// Findings returns one finding for every signature in the logs, sorted by signature. Its counts and its example come
// from the latest build on which a seed hit it. Known violations are no findings.
func (r *Results) Findings() []Finding {
	nights := r.nights()
	lastNight := map[build]int{}
	for i, n := range nights {
		lastNight[n.build] = i
	}
	latestFirst := slices.SortedStableFunc(slices.Values(r.totals), func(a, b *Total) int {
		return lastNight[b.build] - lastNight[a.build]
	})

	sum := Sum{Findings: []Finding{}}
	latest := map[string]build{} // the latest build with each signature
	for _, t := range latestFirst {
		for _, f := range r.withKnown(*t).Findings {
			if b, ok := latest[f.Signature]; ok && b != t.build {
				continue
			}
			latest[f.Signature] = t.build
			f.State, f.Evidence = stateOf(f.Signature, nights)
			f.Stale = t.build != r.current.build
			for _, n := range nights[lastNight[t.build]+1:] {
				n.updateExample(&f, r.current.build)
			}
			sum.addFindings(f)
		}
	}
	sum.dropMissingReplayFiles()
	return sum.Findings
}

// updateExample gives f the seed with which a recheck in n has hit it, if any.
func (n *night) updateExample(f *Finding, current build) {
	for _, found := range n.found {
		// The property is part of the name of the replay file, so it must not change.
		if found.Signature == f.Signature && found.Example.Property == f.Example.Property {
			f.Example = found.Example
			f.ReplayFile = found.ReplayFile
			f.Commit = found.Commit
			f.Stale = n.build != current
		}
	}
}

// stateOf follows a signature through the nights and returns its state after the last one.
func stateOf(signature string, nights []*night) (state State, evidence *Evidence) {
	var first, last int // The failure rate is measured over nights[first:last+1].
	for i, n := range nights {
		hit := n.failures[signature] > 0
		open := state != "" && state != Fixed

		switch {
		case hit || n.replays[signature] == StillFails || open && n.replays[signature].Fails():
			if hit && !open {
				first = i
			}
			last = i
			evidence = nil

			switch state {
			case "":
				state = New
			case Fixed:
				state = Back
			default:
				state = Ongoing
			}

		case open:
			evidence = findEvidence(signature, nights[first:last+1], nights[last+1:i+1])
			switch {
			case evidence.Clean >= evidence.Needed:
				state = Fixed
			case evidence.Replay == Passes:
				state = Unseen
			default:
				state = Unverified
			}
		}
	}
	return state, evidence
}

// findEvidence compares the nights up to the last occurrence of a failure with the nights after it. If they swept
// several Specs, it uses the one with the strongest evidence.
func findEvidence(signature string, before, after []*night) *Evidence {
	best := &Evidence{Replay: after[len(after)-1].replays[signature], Needed: math.MaxUint64}
	for _, spec := range specsOf(before) {
		needed := seedsNeeded(signature, spec, before, best.Replay)
		clean := cleanSeeds(spec, after, best.Replay)
		if needed > 0 && float64(clean)/float64(needed) >= float64(best.Clean)/float64(best.Needed) {
			best.Clean = clean
			best.Needed = needed
		}
	}
	return best
}

// seedsNeeded returns [Evidence.Needed] for the rate of a failure in nights, or 0 if no seed of spec hit it.
func seedsNeeded(signature string, spec sim.Spec, nights []*night, replay ReplayState) uint64 {
	var failures, seeds uint64
	for _, n := range nights {
		failures += n.specs[spec].failures[signature]
		seeds += n.specs[spec].seeds.Seeds()
	}
	if failures == 0 {
		return 0
	}

	miss := 0.0001
	if replay == Passes {
		miss = 0.05
	}
	// Find the smallest n with (1-rate)^n <= miss.
	rate := float64(failures) / float64(seeds)
	return uint64(max(1, math.Ceil(math.Log(miss)/math.Log1p(-rate))))
}

// cleanSeeds returns [Evidence.Clean] for the nights after a failure.
func cleanSeeds(spec sim.Spec, nights []*night, replay ReplayState) uint64 {
	var fresh uint64
	var all Ranges
	for _, n := range nights {
		t := n.specs[spec]
		fresh += t.fresh
		all.add(t.seeds...)
		all.add(Range{To: t.searched})
	}
	if replay == Passes {
		return fresh
	}
	return all.Seeds()
}

// specsOf returns what the nights swept, sorted by label.
func specsOf(nights []*night) (specs []sim.Spec) {
	for _, n := range nights {
		specs = slices.AppendSeq(specs, maps.Keys(n.specs))
	}
	slices.SortFunc(specs, func(a, b sim.Spec) int { return cmp.Compare(a.Label(), b.Label()) })
	return slices.Compact(specs)
}
