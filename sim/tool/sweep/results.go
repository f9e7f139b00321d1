package sweep

import (
	"cmp"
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
}

// resumes reports whether p asks for the same runs as an earlier plan.
func (p *Plan) resumes(earlier *Plan) bool {
	sameRuns := p.Build == earlier.Build && ignoreKnown(p.Spec) == ignoreKnown(earlier.Spec)
	return sameRuns && p.Seeds == earlier.Seeds && p.Shard == earlier.Shard
}

// A Total is the sum of all stored chunks of one Spec on one build. Its seeds need not be consecutive.
type Total struct {
	Chunk
	Repeated Ranges  `json:"repeated,omitempty"` // seeds that ran more than once; see [Chunk.Repeats]
	Missing  Ranges  `json:"missing,omitempty"`  // seeds that an untimed plan asked for and that have no result
	Absent   []Shard `json:"absent,omitempty"`   // shards that never started, of a plan with seeds that have no result

	done  Ranges // the seeds in the sum
	plans []Plan // the distinct plans of the sweeps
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

// Results is the content of a [Store] directory, or of several whose latest sweeps ran the same build.
type Results struct {
	totals []*Total // one for each Spec and build; for a Store, the one of the latest sweep is last

	// current is the plan of the latest sweep. With several directories it is the latest plan of the first one, and its
	// Known has only the entries that the latest plans of all directories have.
	current Plan

	replayed []Finding   // the outcomes of the replay files in the latest sweep of each directory
	known    *spec.Known // the list that SetKnown has set, or nil
	attempts []attempt   // all sweeps, directory by directory and in the order of the log
	later    *Results    // those of the client's latest build, if this is an earlier one
}

// ReadResults reads and merges the logs in dirs, without locking them. It returns an error if a log is missing or
// damaged.
//
// A directory counts with the build of its latest sweep. Results of different builds are never added up, so there is
// one Results for each client and build. The core comes first, and of each client the build that was swept last.
//
// The seeds of the directories may overlap in any way. The totals have every seed, finding and violation of every
// directory, and do not depend on the order of dirs.
func ReadResults(dirs ...string) (all []*Results, err error) {
	type clientBuild struct {
		client sim.Spec
		build  sim.Hash
	}
	groups := map[clientBuild][]*Results{}
	for _, dir := range slices.Sorted(slices.Values(dirs)) {
		one := &Results{}
		if _, err := readLog(filepath.Join(dir, ChunkFile), func(e entry) { one.apply(dir, e) }); err != nil {
			return nil, err
		}
		if len(one.attempts) == 0 {
			one.attempts = []attempt{{dir: dir}}
		}
		key := clientBuild{one.current.OnlyClient(), one.current.Build}
		groups[key] = append(groups[key], one)
	}

	for _, group := range groups {
		all = append(all, mergeResults(group))
	}
	slices.SortFunc(all, func(a, b *Results) int {
		return cmp.Or(
			// The label of the core is a prefix of all others.
			cmp.Compare(a.current.OnlyClient().Label(), b.current.OnlyClient().Label()),
			b.Began().Compare(a.Began()),
			cmp.Compare(b.current.Build, a.current.Build))
	})
	for i := 1; i < len(all); i++ {
		if previous := all[i-1]; previous.current.OnlyClient() == all[i].current.OnlyClient() {
			all[i].later = cmp.Or(previous.later, previous)
		}
	}
	return all, nil
}

// mergeResults merges the results of directories that have the same client and build.
func mergeResults(dirs []*Results) *Results {
	r := &Results{current: dirs[0].current}
	var dirTotals []*Total
	for _, one := range dirs {
		// What a sweep has accepted in one directory must not excuse a finding in another.
		r.current.Known = commonKnown(r.current.Known, one.current.Known)
		r.replayed = append(r.replayed, one.replayed...)
		r.attempts = append(r.attempts, one.attempts...)
		dirTotals = append(dirTotals, one.totals...)
	}

	// The largest totals go first, so that a short sweep within a long one is left out and does not count twice.
	slices.SortStableFunc(dirTotals, func(a, b *Total) int { return cmp.Compare(b.Seeds, a.Seeds) })
	for _, part := range dirTotals {
		t := r.totalOf(&part.Chunk)
		t.merge(&part.Sum, part.done)
		t.Repeated.add(part.Repeated...)
		t.plans = append(t.plans, part.plans...)
		t.dirSums = append(t.dirSums, part.Sum)
	}
	return r
}

// apply updates r with the next entry of the log in dir.
func (r *Results) apply(dir string, e entry) {
	switch {
	case e.Plan != nil:
		r.addPlan(dir, e.Plan, e.At)
	case e.Complete:
		r.completeSweep(e.At)
	case e.Chunk != nil:
		r.addChunk(dir, e.Chunk, e.seeds())
	case e.Replayed != nil:
		r.addReplayed(dir, *e.Replayed)
	}
}

// addPlan notes that a sweep with the plan p has begun in dir. The entries that follow belong to it.
func (r *Results) addPlan(dir string, p *Plan, at time.Time) {
	r.current = *p
	r.attempts = append(r.attempts, attempt{dir: dir, plan: *p, began: at})
	t := r.Total(p)
	if !slices.Contains(t.plans, *p) {
		t.plans = append(t.plans, *p)
	}
	// Keep the totals in the order of their latest sweeps.
	r.totals = slices.DeleteFunc(r.totals, func(other *Total) bool { return other == t })
	r.totals = append(r.totals, t)

	// The sweep replays all files again, so forget the old outcomes, except for the failures. The sweep may be killed
	// before it has logged the new outcome of a file, and a finding must not disappear because of that.
	r.replayed = slices.DeleteFunc(r.replayed, func(f Finding) bool { return !f.Fails() })
}

// completeSweep notes that the current sweep has run out of seeds or time.
func (r *Results) completeSweep(at time.Time) {
	// A sweep whose time was up before its first seed has tested nothing. There is no attempt if the line with its plan
	// has been deleted.
	if len(r.attempts) > 0 && r.Total(&r.current).Seeds > 0 {
		a := &r.attempts[len(r.attempts)-1]
		a.complete, a.ended = true, at
	}
}

// addReplayed records f as the outcome of its replay file in dir, in place of any earlier one.
func (r *Results) addReplayed(dir string, f Finding) {
	f.ReplayFile = filepath.Join(dir, f.ReplayFile)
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
}

// Total returns the total for the Spec and build of p. If r has none yet, Total adds an empty one. Only
// [Results.Totals] fills in Missing and Absent.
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

// Totals returns a total for each Spec that the build of r ran, sorted by the label of the Spec. It leaves out the
// findings that are now accepted as known.
//
// Nobody is going to complete the sweeps of an earlier build, so nothing counts as missing from those.
func (r *Results) Totals() (totals []*Total) {
	for _, stored := range r.totals {
		if stored.Build != r.current.Build || r.later != nil && stored.Seeds == 0 {
			continue
		}
		t := r.withoutAccepted(*stored)
		if t.Earlier = r.later != nil; !t.Earlier {
			t.findMissing()
		}
		for i, f := range t.Findings {
			if !r.fileStillFails(f.ReplayFile) {
				t.Findings[i].ReplayFile = ""
			}
		}
		totals = append(totals, t)
	}
	slices.SortFunc(totals, func(a, b *Total) int { return cmp.Compare(a.Label(), b.Label()) })
	return totals
}

// fileStillFails reports whether the replay file of a finding can still be offered as a way to reproduce it. Since a
// seed hit the finding, the file may have been deleted. It may also have been damaged or edited, so that a later sweep
// has replayed it without a failure.
func (r *Results) fileStillFails(path string) bool {
	replayedWithoutFailure := func(f Finding) bool { return f.ReplayFile == path && !f.Fails() }
	return exists(path) && !slices.ContainsFunc(r.replayed, replayedWithoutFailure)
}

// Findings returns what the seeds of the build of r have hit, and the other findings whose files its sweeps have
// replayed, in the order of [Ranked]. Known violations are no findings.
func (r *Results) Findings() []Finding {
	var sum Sum
	for _, t := range r.Totals() {
		sum.addFindings(t.Findings...)
	}

	findings := sum.Findings

	// A replay file belongs to no sweep in particular, so no sweep's own list of known violations applies to it.
	known := r.accepted("")

	// Several directories can each have a file for the same ID, with different outcomes. Ranked puts the worst outcome
	// first, so that is the one that gets listed.
	for _, f := range Ranked(r.replayed) {
		listed := slices.ContainsFunc(findings, func(g Finding) bool { return g.ID == f.ID })
		if listed || !exists(f.ReplayFile) {
			continue
		}

		// What counts is how the file fails now, which is the ID of the example and can differ from the recorded f.ID.
		// All violations of the run must be known, so that a known one does not excuse a new one that comes later.
		if known.Accepts(f.Example.ID()) && acceptsAll(known, f.Example.Violations) {
			continue
		}
		findings = append(findings, f)
	}

	if r.later != nil {
		for i := range findings {
			findings[i].EarlierBuild = r.current.Build
		}
	}
	return Ranked(findings)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// notRun returns the seeds of p, in all of its shards, that are not in t.
func (t *Total) notRun(p *Plan) Ranges { return Ranges{p.Seeds}.without(t.done) }

// findMissing compares the plans of t with its results. It sets t.Missing to the seeds that should have run and have
// not, and t.Absent to the shards that have not even logged a plan.
func (t *Total) findMissing() {
	// A shard is identified by the seeds of its plan as well as its number, because both decide which seeds it runs.
	// Shard 1/4 of the seeds 0..1000 does not show that shard 1/4 of 1000..2000 has started.
	type planShard struct {
		seeds Range
		shard Shard
	}
	seen := map[planShard]bool{}
	for _, p := range t.plans {
		seen[planShard{p.Seeds, p.Shard}] = true
	}

	t.Missing, t.Absent = nil, nil
	for _, p := range t.plans {
		notRun := t.notRun(&p)
		if len(notRun) == 0 {
			continue
		}
		if !p.Timed {
			t.Missing.add(notRun...)
		}

		for i := range p.Shard.Count {
			s := planShard{p.Seeds, Shard{Number: i, Count: p.Shard.Count}}
			if !seen[s] && !slices.Contains(t.Absent, s.shard) {
				t.Absent = append(t.Absent, s.shard)
			}
			seen[s] = true
		}
	}
}
