package sweep

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"ticketing/sim"
	"ticketing/sim/spec"
)

// A Plan records what a sweep was asked to run, so that a report can tell which seeds are missing.
type Plan struct {
	Build sim.Hash `json:"build"` // see [Session.Build]
	sim.Spec
	Seeds Range `json:"seeds"`
	Shard Shard `json:"shard,omitzero"`
	Timed bool  `json:"timed,omitempty"` // the sweep has a time limit and need not run all of Seeds

	Commit string `json:"commit,omitempty"` // the commit the build was made from, if known

	// NightlyID is an optional ID shared by all shards of a nightly run and unique to that run. It lets a report detect
	// shards that only have results from earlier nightly runs.
	NightlyID string `json:"night,omitempty"`
}

// A Total is the sum of all stored chunks for one Spec and build. Its seeds need not be consecutive.
type Total struct {
	Chunk
	Repeated Ranges `json:"repeated,omitempty"` // seeds that ran more than once; see [Chunk.Repeats]

	done       Ranges // the seeds in the sum
	superseded bool   // the directory's latest sweep used a different build
}

// merge adds the results for the given seeds to t, unless t already contains all of those seeds and their failures.
//
// A sum cannot be split by seed. If it partially overlaps t, we add the whole sum to avoid losing failures. The
// statistics stay consistent with each other because they all count the overlapping seeds twice.
func (t *Total) merge(sum *Sum, seeds Ranges) {
	overlap := t.done.common(seeds)
	t.Repeated.add(overlap...)
	// Compare failures as well as seeds, because a seed can pass on one machine and fail on another, for example if the
	// client is nondeterministic.
	if overlap.Seeds() == seeds.Seeds() && t.hasFailuresOf(sum) {
		return
	}

	t.Add(sum)
	t.done.add(seeds...)
	t.First = t.done[0].From
	t.Repeats = t.Seeds - t.done.Seeds()
}

// Results holds the contents of one or more [Store] directories for the same client.
type Results struct {
	totals []*Total // one for each Spec and build

	// current is the plan of the latest sweep. Merged results use the plan from the first directory, but restrict
	// current.Known to the entries that all directories share.
	current Plan

	replayed []Finding   // replay outcomes from each directory's latest sweep
	known    *spec.Known // the list passed to SetKnown, or nil
	attempts []attempt   // all sweeps, grouped by directory, in log order

	lingering  []lingering // the findings without a replay file
	sweptSeeds uint64      // number of seeds run by the latest sweep; unset in merged results

	// The remaining fields are set by ReadResults.
	nightlyIDs    []string            // IDs of the nightly runs that must be complete; see SetNightlyID
	ranOnAnyBuild map[sim.Spec]Ranges // seeds found in any log, keyed by Spec with Known cleared
}

// ReadResults reads and merges the logs in dirs, without locking the directories. It returns one Results for each
// client that was tested, starting with this module's client core. It returns an error if a log is missing or damaged.
//
// Only the most recently used build in each directory is included. If the directories used different builds, each build
// gets its own totals and findings.
//
// The directories' seeds may overlap arbitrarily. The totals include every seed, finding and violation from every
// directory and do not depend on the order of dirs.
func ReadResults(dirs ...string) (all []*Results, err error) {
	byClient := map[sim.Spec][]*Results{}
	for _, dir := range slices.Sorted(slices.Values(dirs)) {
		one := &Results{}
		if _, err := readLog(filepath.Join(dir, ChunkFile), func(e entry) { one.apply(dir, e) }); err != nil {
			return nil, err
		}
		if len(one.attempts) == 0 {
			one.attempts = []attempt{{dir: dir}}
		}
		byClient[one.Client()] = append(byClient[one.Client()], one)
	}

	for _, group := range byClient {
		all = append(all, mergeResults(group))
	}
	// The core sorts first because its label is a prefix of every other label.
	slices.SortFunc(all, func(a, b *Results) int { return cmp.Compare(a.Client().Label(), b.Client().Label()) })
	return all, nil
}

// Client returns a Spec that identifies r's client and has no other fields set.
func (r *Results) Client() sim.Spec { return r.current.OnlyClient() }

// mergeResults merges results from several directories for the same client.
func mergeResults(dirs []*Results) *Results {
	r := &Results{current: dirs[0].current, nightlyIDs: latestNightlyIDs(dirs), ranOnAnyBuild: map[sim.Spec]Ranges{}}
	var dirTotals []*Total
	for _, one := range dirs {
		// One directory's known violations must not suppress findings in another.
		r.current.Known = commonKnown(r.current.Known, one.current.Known)
		r.replayed = append(r.replayed, one.replayed...)
		r.attempts = append(r.attempts, one.attempts...)
		r.lingering = append(r.lingering, one.lingering...)
		dirTotals = append(dirTotals, one.totals...)
	}

	// Merge the largest totals first, so that a short sweep contained in a longer one is not counted twice.
	slices.SortStableFunc(dirTotals, func(a, b *Total) int { return cmp.Compare(b.Seeds, a.Seeds) })
	allBuilds := map[sim.Spec]*Total{}
	for _, part := range dirTotals {
		ran := r.ranOnAnyBuild[ignoreKnown(part.Spec)]
		ran.add(part.done...)
		r.ranOnAnyBuild[ignoreKnown(part.Spec)] = ran
		if part.superseded {
			continue
		}

		t := r.totalOf(&part.Chunk)
		t.merge(&part.Sum, part.done)
		t.Repeated.add(part.Repeated...)
		t.otherSums = append(t.otherSums, part.Sum)

		allBuilds[part.Spec] = cmp.Or(allBuilds[part.Spec], &Total{})
		allBuilds[part.Spec].merge(&part.Sum, part.done)
	}
	for _, t := range r.totals {
		t.otherSums = append(t.otherSums, allBuilds[t.Spec].Sum)
	}
	return r
}

// apply updates r with the next entry of the log in dir.
func (r *Results) apply(dir string, e entry) {
	switch {
	case e.Plan != nil:
		r.addPlan(dir, e.Plan, e.At)
	case e.Complete:
		r.completeSweep()
	case e.Chunk != nil:
		r.addChunk(dir, e.Chunk, e.seeds())
	case e.Replayed != nil:
		r.addReplayed(dir, *e.Replayed)
	}
}

// addPlan records the start of a sweep with plan p in dir. Subsequent log entries belong to this sweep.
func (r *Results) addPlan(dir string, p *Plan, at time.Time) {
	r.current = *p
	r.sweptSeeds = 0
	for i := range r.attempts {
		earlier := &r.attempts[i]
		earlier.replaced = earlier.replaced || p.replaces(&earlier.plan)
	}
	r.attempts = append(r.attempts, attempt{dir: dir, plan: *p, began: at})

	r.Total(p) // Create the total even if the sweep runs no seeds.
	for _, t := range r.totals {
		t.superseded = t.Build != p.Build
	}

	// Drop the old replay outcomes, since the new sweep replays every file. Keep the failures, though, so that no
	// finding is lost if the sweep is killed before it logs the new outcomes.
	r.replayed = slices.DeleteFunc(r.replayed, func(f Finding) bool { return !f.Fails() })
}

// completeSweep records that the current sweep ran out of seeds or time.
func (r *Results) completeSweep() {
	// If the time limit expired before any seed ran, the sweep tested nothing, so do not mark it as complete. The
	// length check guards against a log from which the plan entry was deleted.
	if len(r.attempts) > 0 && r.Total(&r.current).Seeds > 0 {
		r.attempts[len(r.attempts)-1].complete = true
	}
}

// addReplayed records f as the outcome of its replay file in dir, replacing any earlier outcome.
func (r *Results) addReplayed(dir string, f Finding) {
	f.ReplayFile = filepath.Join(dir, f.ReplayFile)
	f.Build = r.current.Build
	r.replayed = slices.DeleteFunc(r.replayed, func(old Finding) bool { return old.ReplayFile == f.ReplayFile })
	r.replayed = append(r.replayed, f)
}

// addChunk adds a chunk from dir's log, covering the given seeds, to the matching total.
func (r *Results) addChunk(dir string, c *Chunk, seeds Ranges) {
	sum := c.Sum
	sum.Findings = nil
	for _, f := range c.Findings {
		if f.ReplayFile != "" {
			f.ReplayFile = filepath.Join(dir, f.ReplayFile)
		}
		f.Commit = r.current.Commit
		sum.Findings = append(sum.Findings, f)
	}
	r.totalOf(c).merge(&sum, seeds)
	r.sweptSeeds += c.Seeds
	r.updateLingering(c, sum.Findings)
}

// Total returns the total for p's Spec and build, creating an empty one if necessary.
func (r *Results) Total(p *Plan) *Total {
	for _, t := range r.totals {
		if t.Build == p.Build && t.Spec == p.Spec {
			return t
		}
	}
	t := &Total{Chunk: Chunk{Build: p.Build, Spec: p.Spec}}
	r.totals = append(r.totals, t)
	return t
}

// totalOf returns the total to which c belongs.
func (r *Results) totalOf(c *Chunk) *Total { return r.Total(&Plan{Build: c.Build, Spec: c.Spec}) }

// Totals returns one total per Spec and build, sorted by label. It includes only each directory's latest build and
// omits findings for known violations.
func (r *Results) Totals() (totals []*Total) {
	for _, stored := range r.totals {
		if stored.superseded || stored.Seeds == 0 && !r.showsEmpty(stored) {
			continue
		}
		t := r.withoutAccepted(*stored)
		t.OneOfBuilds = r.hasSeveralBuilds()
		for i, f := range t.Findings {
			if !r.fileStillFails(f.ReplayFile) {
				t.Findings[i].ReplayFile = ""
			}
			if t.OneOfBuilds {
				t.Findings[i].Build = t.Build
			}
		}
		totals = append(totals, t)
	}
	slices.SortFunc(totals, func(a, b *Total) int { return cmp.Compare(a.Label(), b.Label()) })
	return totals
}

// showsEmpty reports whether t, a total with no seeds, should appear in the report. An empty total makes the report
// fail with "nothing ran", so we hide t in two harmless cases:
//
//   - The sweep no longer needs to finish; see isRequired.
//   - Another build ran seeds for the same Spec, so t may just belong to a shard that had no seeds to run.
func (r *Results) showsEmpty(t *Total) bool {
	needsSeeds := func(a attempt) bool { return r.isRequired(a) && a.plan.Build == t.Build && a.plan.Spec == t.Spec }
	hasSeeds := func(other *Total) bool { return other.Spec == t.Spec && other.Seeds > 0 }
	return slices.ContainsFunc(r.attempts, needsSeeds) && !slices.ContainsFunc(r.totals, hasSeeds)
}

// hasSeveralBuilds reports whether the directories' latest sweeps used different builds.
func (r *Results) hasSeveralBuilds() bool {
	return slices.ContainsFunc(r.totals, func(t *Total) bool { return !t.superseded && t.Build != r.current.Build })
}

// fileStillFails reports whether a replay file still reproduces its finding. It returns false if the file was deleted
// or did not fail in a later sweep (for example, because it was edited or corrupted).
func (r *Results) fileStillFails(path string) bool {
	replayedWithoutFailure := func(f Finding) bool { return f.ReplayFile == path && !f.Fails() }
	return exists(path) && !slices.ContainsFunc(r.replayed, replayedWithoutFailure)
}

// Findings returns all findings other than known violations, in [Ranked] order. They come from:
//
//   - failing seeds in the totals;
//   - files replayed by the latest sweeps;
//   - failures on earlier builds that have no replay file.
//
// Findings from different builds are listed separately.
func (r *Results) Findings() (findings []Finding) {
	byBuild := map[sim.Hash]*Sum{}
	for _, t := range r.Totals() {
		byBuild[t.Build] = cmp.Or(byBuild[t.Build], &Sum{})
		byBuild[t.Build].addFindings(t.Findings...)
	}
	for _, build := range slices.Sorted(maps.Keys(byBuild)) {
		findings = append(findings, byBuild[build].Findings...)
	}

	// Replay files are not tied to a particular sweep, so only the current known list applies.
	known := r.accepted("")

	// Several directories may report different outcomes for the same ID. List only the worst, which Ranked sorts first.
	for _, f := range Ranked(r.replayed) {
		if !r.hasSeveralBuilds() {
			f.Build = 0
		}
		listed := slices.ContainsFunc(findings, func(g Finding) bool { return g.ID == f.ID && g.Build == f.Build })
		if listed || !exists(f.ReplayFile) || f.acceptedBy(known) {
			continue
		}
		findings = append(findings, f)
	}
	return Ranked(r.addLingering(findings))
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
