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

	Commit string `json:"commit,omitempty"` // the commit of the build, if known

	// Night is a name that all shards of one nightly run have in common, and that no other run has. It may be empty.
	// With a name, a report can tell that a shard has only the results of earlier nights.
	Night string `json:"night,omitempty"`
}

// A Total is the sum of all stored chunks of one Spec on one build. Its seeds need not be consecutive.
type Total struct {
	Chunk
	Repeated Ranges `json:"repeated,omitempty"` // seeds that ran more than once; see [Chunk.Repeats]

	done       Ranges // the seeds in the sum
	superseded bool   // the latest sweep into its directory has another build
}

// merge adds the sum of the given seeds to t, unless t has all of those seeds and every failure in the sum.
//
// A sum cannot be split by seed. If it overlaps t in part, leaving it out would lose the failures of its other seeds.
// So it is added whole, and the seeds in the overlap count twice in all numbers, which keeps those consistent.
func (t *Total) merge(sum *Sum, seeds Ranges) {
	overlap := t.done.common(seeds)
	t.Repeated.add(overlap...)
	// Having the seeds is not enough. A seed can pass on one machine and fail on another, for example if the client is
	// not deterministic.
	if overlap.Seeds() == seeds.Seeds() && t.hasFailuresOf(sum) {
		return
	}

	t.Add(sum)
	t.done.add(seeds...)
	t.First = t.done[0].From
	t.Repeats = t.Seeds - t.done.Seeds()
}

// Results is the content of a [Store] directory, or of several that have the same client.
type Results struct {
	totals []*Total // one for each Spec and build

	// current is the plan of the latest sweep. With several directories it is the latest plan of the first one, and its
	// Known has only the entries that the latest plans of all directories have.
	current Plan

	replayed []Finding   // the outcomes of the replay files in the latest sweep of each directory
	known    *spec.Known // the list that SetKnown has set, or nil
	attempts []attempt   // all sweeps, directory by directory and in the order of the log

	lingering  []lingering // the findings without a replay file
	sweptSeeds uint64      // how many seeds the latest sweep of a single directory has run

	// ReadResults sets these.
	nights        []string            // the nights that must be complete; see SetNight
	ranOnAnyBuild map[sim.Spec]Ranges // the seeds in all logs, by their Spec without its known violations
}

// ReadResults reads and merges the logs in dirs, without locking them. It returns one Results for each client, with the
// core first, or an error if a log is missing or damaged.
//
// A directory counts with the build of its latest sweep. Results of different builds are never added up: they stand
// side by side, and the findings of each count.
//
// The seeds of the directories may overlap in any way. The totals have every seed, finding and violation of every
// directory, and do not depend on the order of dirs.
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
	// The label of the core is a prefix of all others.
	slices.SortFunc(all, func(a, b *Results) int { return cmp.Compare(a.Client().Label(), b.Client().Label()) })
	return all, nil
}

// Client returns a Spec that has only the client of r.
func (r *Results) Client() sim.Spec { return r.current.OnlyClient() }

// mergeResults merges the results of directories that have the same client.
func mergeResults(dirs []*Results) *Results {
	r := &Results{current: dirs[0].current, nights: latestNights(dirs), ranOnAnyBuild: map[sim.Spec]Ranges{}}
	var dirTotals []*Total
	for _, one := range dirs {
		// What a sweep has accepted in one directory must not excuse a finding in another.
		r.current.Known = commonKnown(r.current.Known, one.current.Known)
		r.replayed = append(r.replayed, one.replayed...)
		r.attempts = append(r.attempts, one.attempts...)
		r.lingering = append(r.lingering, one.lingering...)
		dirTotals = append(dirTotals, one.totals...)
	}

	// The largest totals go first, so that a short sweep within a long one is left out and does not count twice.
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

// addPlan notes that a sweep with the plan p has begun in dir. The entries that follow belong to it.
func (r *Results) addPlan(dir string, p *Plan, at time.Time) {
	r.current = *p
	r.sweptSeeds = 0
	for i := range r.attempts {
		earlier := &r.attempts[i]
		earlier.replaced = earlier.replaced || p.replaces(&earlier.plan)
	}
	r.attempts = append(r.attempts, attempt{dir: dir, plan: *p, began: at})

	r.Total(p) // A sweep has a total even if it runs no seed.
	for _, t := range r.totals {
		t.superseded = t.Build != p.Build
	}

	// The sweep replays all files again, so forget the old outcomes, except for the failures. The sweep may be killed
	// before it has logged the new outcome of a file, and a finding must not disappear because of that.
	r.replayed = slices.DeleteFunc(r.replayed, func(f Finding) bool { return !f.Fails() })
}

// completeSweep notes that the current sweep has run out of seeds or time.
func (r *Results) completeSweep() {
	// A sweep whose time was up before its first seed has tested nothing. There is no attempt if the line with its plan
	// has been deleted.
	if len(r.attempts) > 0 && r.Total(&r.current).Seeds > 0 {
		r.attempts[len(r.attempts)-1].complete = true
	}
}

// addReplayed records f as the outcome of its replay file in dir, in place of any earlier one.
func (r *Results) addReplayed(dir string, f Finding) {
	f.ReplayFile = filepath.Join(dir, f.ReplayFile)
	f.Build = r.current.Build
	r.replayed = slices.DeleteFunc(r.replayed, func(old Finding) bool { return old.ReplayFile == f.ReplayFile })
	r.replayed = append(r.replayed, f)
}

// addChunk adds c, which has the given seeds and is from the log in dir, to its total.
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

// Total returns the total for the Spec and build of p. If r has none yet, Total adds an empty one.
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

// Totals returns a total for each Spec and each build that is the latest of a directory, sorted by their labels. It
// leaves out the findings that are now accepted as known.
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

// showsEmpty reports whether a total without seeds is worth showing, which fails a report because nothing ran. It is
// not if no sweep owes those seeds any more, or if another build has some, as when a shard has no share of them.
func (r *Results) showsEmpty(t *Total) bool {
	owesSeeds := func(a attempt) bool { return r.isOwed(a) && a.plan.Build == t.Build && a.plan.Spec == t.Spec }
	hasSeeds := func(other *Total) bool { return other.Spec == t.Spec && other.Seeds > 0 }
	return slices.ContainsFunc(r.attempts, owesSeeds) && !slices.ContainsFunc(r.totals, hasSeeds)
}

// hasSeveralBuilds reports whether the directories differ in the builds of their latest sweeps.
func (r *Results) hasSeveralBuilds() bool {
	return slices.ContainsFunc(r.totals, func(t *Total) bool { return !t.superseded && t.Build != r.current.Build })
}

// fileStillFails reports whether the replay file of a finding can still be offered as a way to reproduce it. Since a
// seed hit the finding, the file may have been deleted. It may also have been damaged or edited, so that a later sweep
// has replayed it without a failure.
func (r *Results) fileStillFails(path string) bool {
	replayedWithoutFailure := func(f Finding) bool { return f.ReplayFile == path && !f.Fails() }
	return exists(path) && !slices.ContainsFunc(r.replayed, replayedWithoutFailure)
}

// Findings returns what the seeds in the totals have hit, the other findings whose files the latest sweeps have
// replayed, and the lingering ones, which are of earlier builds and have no file. They are in the order of [Ranked].
// Each build has findings of its own. Known violations are no findings.
func (r *Results) Findings() (findings []Finding) {
	byBuild := map[sim.Hash]*Sum{}
	for _, t := range r.Totals() {
		byBuild[t.Build] = cmp.Or(byBuild[t.Build], &Sum{})
		byBuild[t.Build].addFindings(t.Findings...)
	}
	for _, build := range slices.Sorted(maps.Keys(byBuild)) {
		findings = append(findings, byBuild[build].Findings...)
	}

	// A replay file belongs to no sweep in particular, so no sweep's own list of known violations applies to it.
	known := r.accepted("")

	// Several directories can each have a file for the same ID, with different outcomes. Ranked puts the worst outcome
	// first, so that is the one that gets listed.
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
