package sweep

import (
	"path/filepath"
	"slices"
	"time"

	"ticketing/sim"
)

// This file decides whether the directories of a report have all the results that their sweeps were asked for.
//
// That depends on the names of the nights, and not on times or builds. Clocks say nothing about which sweeps belong
// together, and two builds may be two compilations of the same source.

// An attempt is a sweep into a directory. Its plan is zero if the sweep ended before it had logged one.
type attempt struct {
	dir      string
	plan     Plan
	began    time.Time // only for the readers of a report
	complete bool      // it has run to its end; see [Store.MarkComplete]
	replaced bool      // a later sweep into dir has taken its place; see [Plan.replaces]
}

// sameSeeds reports whether p and q ask for the same runs, however they divide them into shards.
func (p *Plan) sameSeeds(q *Plan) bool {
	return ignoreKnown(p.Spec) == ignoreKnown(q.Spec) && p.Seeds == q.Seeds
}

// sameShard reports whether p and q ask for the same part of the same runs, in the same night.
func (p *Plan) sameShard(q *Plan) bool {
	return p.Night == q.Night && p.sameSeeds(q) && p.Shard == q.Shard
}

// replaces reports whether an earlier sweep into the same directory need not be complete any more, now that p has
// begun there.
func (p *Plan) replaces(earlier *Plan) bool {
	if p.Night != earlier.Night {
		return earlier.Night == "" // A night with a name can still be asked for by that name.
	}
	if p.Night == "" && p.Build != earlier.Build {
		return true // Nobody is going to finish the sweeps of a build that has been replaced.
	}
	isOtherShard := p.Shard.Count == earlier.Shard.Count && p.Shard.Number != earlier.Shard.Number
	return p.sameSeeds(earlier) && !isOtherShard
}

// HasNight reports whether r has a sweep with the given [Plan.Night].
func (r *Results) HasNight(name string) bool {
	return slices.ContainsFunc(r.attempts, func(a attempt) bool { return a.plan.Night == name })
}

// SetNight says which night must be complete, for [Results.Gaps], [Results.Unfinished] and [Results.Stale]. By default
// that holds for the latest night that the logs show, and for the sweeps that have no night. The totals and the
// findings are those of all nights in either case.
func (r *Results) SetNight(name string) { r.nights = []string{name} }

// latestNights returns the latest night of each log, unless another log shows that a newer night has followed it. A
// directory with such a night has either missed the newer one or been retired. The result always includes "", which
// stands for the sweeps without a night.
func latestNights(logs []*Results) []string {
	var last, followed []string
	for _, log := range logs {
		// To run a shard of an old night again does not make that night new, so only its first sweep counts.
		var nights []string
		for _, a := range log.attempts {
			if a.plan.Night != "" && !slices.Contains(nights, a.plan.Night) {
				nights = append(nights, a.plan.Night)
			}
		}
		if n := len(nights); n > 0 {
			last = append(last, nights[n-1])
			followed = append(followed, nights[:n-1]...)
		}
	}

	latest := slices.DeleteFunc(slices.Clone(last), func(night string) bool { return slices.Contains(followed, night) })
	if len(latest) == 0 { // A shard has made up for an old night later, so the logs disagree about the order.
		latest = last
	}
	return append(latest, "")
}

// isOwed reports whether the results are incomplete unless a, and the other shards of its plan, have run to their ends.
func (r *Results) isOwed(a attempt) bool {
	return !a.replaced && slices.Contains(r.nights, a.plan.Night)
}

// A Gap is what a sweep was asked to run, in all of its shards, and no directory has.
type Gap struct {
	sim.Spec
	Night   string  `json:"night,omitempty"`
	Dir     string  `json:"dir,omitempty"`     // a directory that has a part of the sweep
	Absent  []Shard `json:"absent,omitempty"`  // the shards that have not even started
	Missing Ranges  `json:"missing,omitempty"` // the seeds without a result, if the sweep has no time limit
}

// Gaps returns a Gap for each sweep that lacks shards or seeds. They may have been run by any build.
func (r *Results) Gaps() (gaps []Gap) {
	var seen []Plan
	for _, a := range r.attempts {
		p := a.plan
		p.Shard.Number = 0 // All shards of a sweep have the same gap.
		isSame := func(q Plan) bool { return p.sameShard(&q) && p.Timed == q.Timed }
		if !r.isOwed(a) || slices.ContainsFunc(seen, isSame) {
			continue
		}
		seen = append(seen, p)

		g := Gap{Spec: ignoreKnown(p.Spec), Night: p.Night, Dir: a.dir, Absent: r.absentShards(p)}
		if !p.Timed {
			g.Missing = Ranges{p.Seeds}.without(r.ranOnAnyBuild[g.Spec])
		}
		if len(g.Absent)+len(g.Missing) > 0 {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// absentShards returns the shards of p that have no sweep in its night.
func (r *Results) absentShards(p Plan) (absent []Shard) {
	if p.Night == "" && r.hasAllSeeds(&p) { // Without a night, it does not matter which sweep has run a seed.
		return nil
	}
	for p.Shard.Number = range p.Shard.Count {
		// An attempt that is owed and not complete is left to Unfinished, which can name its directory.
		accountsForShard := func(a attempt) bool { return a.plan.sameShard(&p) && (a.complete || r.isOwed(a)) }
		if !slices.ContainsFunc(r.attempts, accountsForShard) {
			absent = append(absent, p.Shard)
		}
	}
	return absent
}

// hasAllSeeds reports whether the totals of r together have every seed of p, in all of its shards.
func (r *Results) hasAllSeeds(p *Plan) bool {
	notRun := Ranges{p.Seeds}
	for _, t := range r.totals {
		if ignoreKnown(t.Spec) == ignoreKnown(p.Spec) {
			notRun = notRun.without(t.done)
		}
	}
	return len(notRun) == 0
}

// Unfinished returns the sorted directories whose log has no plan, or whose sweep has stopped early, is still running
// or ran no seed. Results for all of its seeds make up for such a sweep, and so does a complete one of the same shard
// under the same name.
func (r *Results) Unfinished() (dirs []string) {
	for _, a := range r.attempts {
		makesUp := func(other attempt) bool {
			return a.plan.Night != "" && other.complete && other.plan.sameShard(&a.plan)
		}
		switch {
		case a.plan == Plan{}:
			dirs = append(dirs, a.dir)
		case a.complete || !r.isOwed(a):
		case !r.hasAllSeeds(&a.plan) && !slices.ContainsFunc(r.attempts, makesUp):
			dirs = append(dirs, a.dir)
		}
	}
	return slices.Compact(dirs) // ReadResults has read the directories in sorted order.
}

// Stale returns the sorted directories that have the replay file of a failure, but no sweep of the night. Such a
// failure stays after its bug has been fixed, until a sweep into its directory has replayed the file.
func (r *Results) Stale() (dirs []string) {
	for _, f := range r.Findings() {
		dir := filepath.Dir(f.ReplayFile)
		isSweptTonight := func(a attempt) bool { return filepath.Clean(a.dir) == dir && r.isOwed(a) }
		if f.Fails() && f.ReplayFile != "" && !slices.ContainsFunc(r.attempts, isSweptTonight) {
			dirs = append(dirs, dir)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(dirs)))
}

// Began returns when the latest sweep began, by the clock of its machine. It is zero if there is no sweep.
func (r *Results) Began() (latest time.Time) {
	for _, a := range r.attempts {
		if a.began.After(latest) {
			latest = a.began
		}
	}
	return latest
}
