package sweep

import (
	"path/filepath"
	"slices"
	"time"

	"ticketing/sim"
)

// This file checks whether results are complete, that is, whether every planned shard and seed actually ran.
//
// The shards of a nightly run are matched up by their nightly run ID. Timestamps would not reliably show which shards
// belong together. Neither would build hashes, because compiling the same source code can produce different builds.

// An attempt is one sweep logged in a directory. Its plan is zero if the sweep ended before logging a plan.
type attempt struct {
	dir      string
	plan     Plan
	began    time.Time // for display only
	complete bool      // the sweep ran to completion; see [Store.MarkComplete]
	replaced bool      // superseded by a later sweep in dir; see [Plan.replaces]
}

// sameSeeds reports whether p and q specify the same runs, ignoring sharding.
func (p *Plan) sameSeeds(q *Plan) bool {
	return ignoreKnown(p.Spec) == ignoreKnown(q.Spec) && p.Seeds == q.Seeds
}

// sameShard reports whether p and q have the same runs, shard and nightly run ID.
func (p *Plan) sameShard(q *Plan) bool {
	return p.NightlyID == q.NightlyID && p.sameSeeds(q) && p.Shard == q.Shard
}

// replaces reports whether p supersedes an earlier sweep in the same directory, so that the earlier sweep no longer
// needs to finish.
func (p *Plan) replaces(earlier *Plan) bool {
	if p.NightlyID != earlier.NightlyID {
		return earlier.NightlyID == "" // Keep earlier nightly runs, which a report can still request by ID.
	}
	if p.NightlyID == "" && p.Build != earlier.Build {
		return true // Sweeps of an outdated build will never be resumed.
	}
	isOtherShard := p.Shard.Count == earlier.Shard.Count && p.Shard.Number != earlier.Shard.Number
	return p.sameSeeds(earlier) && !isOtherShard
}

// HasNightlyID reports whether r has a sweep with the given [Plan.NightlyID].
func (r *Results) HasNightlyID(name string) bool {
	return slices.ContainsFunc(r.attempts, func(a attempt) bool { return a.plan.NightlyID == name })
}

// SetNightlyID selects the nightly run that [Results.Gaps], [Results.Unfinished] and [Results.Stale] check for
// completeness. By default, they check the latest nightly run in the logs and any sweeps without a nightly run ID.
// Totals and findings always cover all nightly runs.
func (r *Results) SetNightlyID(name string) { r.nightlyIDs = []string{name} }

// latestNightlyIDs returns the IDs of the most recent nightly runs. The result always includes "", which stands for
// sweeps without an ID.
//
// We take the last ID from each log, skipping logs that are out of date. For example, a log that ends with run A is out
// of date if another log contains A followed by B. This happens when a directory misses a run or is no longer used.
func latestNightlyIDs(logs []*Results) []string {
	var last, followed []string
	for _, log := range logs {
		// Order IDs by first appearance, so that rerunning an old shard does not make its nightly run the latest.
		var ids []string
		for _, a := range log.attempts {
			if a.plan.NightlyID != "" && !slices.Contains(ids, a.plan.NightlyID) {
				ids = append(ids, a.plan.NightlyID)
			}
		}
		if n := len(ids); n > 0 {
			last = append(last, ids[n-1])
			followed = append(followed, ids[:n-1]...)
		}
	}

	latest := slices.DeleteFunc(slices.Clone(last), func(id string) bool { return slices.Contains(followed, id) })
	if len(latest) == 0 { // The logs disagree on the order because a shard caught up on an old nightly run.
		latest = last
	}
	return append(latest, "")
}

// isRequired reports whether attempt a and its sibling shards must finish for the results to be complete.
func (r *Results) isRequired(a attempt) bool {
	return !a.replaced && slices.Contains(r.nightlyIDs, a.plan.NightlyID)
}

// A Gap describes the shards and seeds of a planned sweep that are missing from every directory.
type Gap struct {
	sim.Spec
	NightlyID string  `json:"night,omitempty"`
	Dir       string  `json:"dir,omitempty"`     // a directory containing part of the sweep
	Absent    []Shard `json:"absent,omitempty"`  // shards that never started
	Missing   Ranges  `json:"missing,omitempty"` // seeds with no result; unset for time-limited sweeps
}

// Gaps returns a Gap for each sweep with missing shards or seeds. Results from any build count toward a sweep.
func (r *Results) Gaps() (gaps []Gap) {
	var seen []Plan
	for _, a := range r.attempts {
		p := a.plan
		p.Shard.Number = 0 // All shards of a sweep have the same gap.
		isSame := func(q Plan) bool { return p.sameShard(&q) && p.Timed == q.Timed }
		if !r.isRequired(a) || slices.ContainsFunc(seen, isSame) {
			continue
		}
		seen = append(seen, p)

		g := Gap{Spec: ignoreKnown(p.Spec), NightlyID: p.NightlyID, Dir: a.dir, Absent: r.absentShards(p)}
		if !p.Timed {
			g.Missing = Ranges{p.Seeds}.without(r.ranOnAnyBuild[g.Spec])
		}
		if len(g.Absent)+len(g.Missing) > 0 {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// absentShards returns the shards of p that never started during p's nightly run.
func (r *Results) absentShards(p Plan) (absent []Shard) {
	if p.NightlyID == "" && r.hasAllSeeds(&p) { // Outside a nightly run, it does not matter which sweep ran a seed.
		return nil
	}
	for p.Shard.Number = range p.Shard.Count {
		// A required shard that started but did not finish is reported by Unfinished, which can name its directory.
		accountsForShard := func(a attempt) bool { return a.plan.sameShard(&p) && (a.complete || r.isRequired(a)) }
		if !slices.ContainsFunc(r.attempts, accountsForShard) {
			absent = append(absent, p.Shard)
		}
	}
	return absent
}

// hasAllSeeds reports whether r's totals cover every seed in p, across all shards.
func (r *Results) hasAllSeeds(p *Plan) bool {
	notRun := Ranges{p.Seeds}
	for _, t := range r.totals {
		if ignoreKnown(t.Spec) == ignoreKnown(p.Spec) {
			notRun = notRun.without(t.done)
		}
	}
	return len(notRun) == 0
}

// Unfinished returns the directories that contain an unfinished sweep, in sorted order. A sweep is unfinished if it is
// still running, stopped early, ran no seeds or never logged its plan.
//
// An unfinished sweep is ignored if all of its seeds have results anyway, or if another sweep completed the same shard
// of the same nightly run.
func (r *Results) Unfinished() (dirs []string) {
	for _, a := range r.attempts {
		completesShard := func(other attempt) bool {
			return a.plan.NightlyID != "" && other.complete && other.plan.sameShard(&a.plan)
		}
		switch {
		case a.plan == Plan{}:
			dirs = append(dirs, a.dir)
		case a.complete || !r.isRequired(a):
		case !r.hasAllSeeds(&a.plan) && !slices.ContainsFunc(r.attempts, completesShard):
			dirs = append(dirs, a.dir)
		}
	}
	return slices.Compact(dirs) // Already sorted by ReadResults.
}

// Stale returns a sorted list of directories whose failures may be out of date. A directory is stale if it contains a
// failing replay file but was not part of the selected nightly run. Its failures are reported until another sweep runs
// there, even if the bugs have been fixed.
func (r *Results) Stale() (dirs []string) {
	for _, f := range r.Findings() {
		dir := filepath.Dir(f.ReplayFile)
		isCurrentSweep := func(a attempt) bool { return filepath.Clean(a.dir) == dir && r.isRequired(a) }
		if f.Fails() && f.ReplayFile != "" && !slices.ContainsFunc(r.attempts, isCurrentSweep) {
			dirs = append(dirs, dir)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(dirs)))
}

// Began returns the time at which the latest sweep started, according to the clock of the machine that ran it. If there
// are no sweeps, Began returns the zero time.
func (r *Results) Began() (latest time.Time) {
	for _, a := range r.attempts {
		if a.began.After(latest) {
			latest = a.began
		}
	}
	return latest
}
