package sweep

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"os"
	"path/filepath"
	"slices"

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

	// Program is the [ProgramHash]. Unlike Build, it also changes with an edit that affects only rare seeds.
	Program sim.Hash `json:"program,omitzero"`
	// Commit is the commit of the program, if known.
	Commit string `json:"commit,omitempty"`
}

// A build identifies the executable that ran a sweep. Results of different builds are never added up.
type build struct{ fingerprint, program sim.Hash }

func (b build) String() string { return fmt.Sprintf("%v of program %v", b.fingerprint, b.program) }

func (p *Plan) build() build { return build{fingerprint: p.Build, program: p.Program} }

// resumes reports whether p asks for the same runs as an earlier plan.
func (p *Plan) resumes(earlier *Plan) bool {
	sameRuns := p.build() == earlier.build() && ignoreKnown(p.Spec) == ignoreKnown(earlier.Spec)
	return sameRuns && p.Seeds == earlier.Seeds && p.Shard == earlier.Shard
}

// ProgramHash returns a checksum of the running executable, or an error if its file cannot be read.
func ProgramHash() (sim.Hash, error) {
	name, err := os.Executable()
	if err != nil {
		return 0, err
	}
	program, err := os.ReadFile(name)
	return sim.Hash(crc32.Checksum(program, castagnoli)), err
}

// A Total is the sum of all stored chunks of one Spec on one build. Its seeds need not be consecutive.
type Total struct {
	Chunk
	Repeated Ranges  `json:"repeated,omitempty"` // seeds that ran more than once; see [Chunk.Repeats]
	Missing  Ranges  `json:"missing,omitempty"`  // seeds that an untimed plan asked for and that have no result
	Absent   []Shard `json:"absent,omitempty"`   // shards that never started, of a plan with seeds that have no result

	build build
	done  Ranges // the seeds in the sum
	plans []Plan
}

// add adds the sum of the given seeds to t, unless t has all of those seeds and every failure in the sum.
//
// A sum cannot be split by seed. If it overlaps t in part, leaving it out would lose the failures of its other seeds.
// So it is added whole, and the seeds in the overlap count twice in all numbers, which keeps those consistent.
func (t *Total) add(sum *Sum, seeds Ranges) {
	overlap := t.done.common(seeds)
	t.Repeated.add(overlap...)
	// A seed can pass on one machine and fail on another, for example if the client is not deterministic.
	if overlap.Seeds() == seeds.Seeds() && t.hasFailuresOf(sum) {
		return
	}

	t.Add(sum)
	t.done.add(seeds...)
	t.First = t.done[0].From
	t.Repeats = t.Seeds - t.done.Seeds()
}

// Results is the content of one or more [Store] directories.
type Results struct {
	totals   []*Total    // for a Store, in the order of their latest sweeps
	current  Plan        // the latest plan; of several directories, with the Known entries that all have
	replayed []Finding   // the outcomes of the replay files in the latest sweep of each directory
	known    *spec.Known // see SetKnown

	unfinished []attempt // see Unfinished
}

// An attempt is a sweep into a directory. Its plan is zero if the sweep ended before it had logged one.
type attempt struct {
	dir  string
	plan Plan
}

// ReadResults reads and merges the logs in dirs, without locking them. It returns an error if a log is missing or
// damaged, or if the latest sweeps in the directories ran on different builds.
//
// The seeds of the directories may overlap in any way. The totals have every seed, finding and violation of every
// directory, and do not depend on the order of dirs.
func ReadResults(dirs ...string) (*Results, error) {
	var r Results
	var firstDir string // the first directory with a plan
	var parts []*Total  // the totals of each directory
	for _, dir := range slices.Sorted(slices.Values(dirs)) {
		var one Results
		if _, err := readLog(filepath.Join(dir, ChunkFile), func(e entry) { one.add(dir, e) }); err != nil {
			return nil, err
		}
		if one.current == (Plan{}) {
			r.unfinished = append(r.unfinished, attempt{dir: dir})
			continue
		}

		if firstDir == "" {
			firstDir, r.current = dir, one.current
		}
		if first, this := r.current.build(), one.current.build(); this != first {
			return nil, fmt.Errorf("different builds: %v in %s, %v in %s", first, firstDir, this, dir)
		}
		// What a sweep has accepted in one directory must not excuse a finding in another.
		r.current.Known = commonKnown(r.current.Known, one.current.Known)
		r.replayed = append(r.replayed, one.replayed...)
		r.unfinished = append(r.unfinished, one.unfinished...)
		parts = append(parts, one.totals...)
	}

	// The largest parts go first, so that a short sweep within a long one is left out and does not count twice.
	slices.SortStableFunc(parts, func(a, b *Total) int { return cmp.Compare(b.Seeds, a.Seeds) })
	for _, part := range parts {
		t := r.Total(&Plan{Build: part.Build, Spec: part.Spec, Program: part.build.program})
		t.add(&part.Sum, part.done)
		t.Repeated.add(part.Repeated...)
		t.plans = append(t.plans, part.plans...)
		t.parts = append(t.parts, part.Sum)
	}
	return &r, nil
}

// SplitByClient groups directories by the client whose results they hold, so that each group suits [ReadResults]. The
// core comes first. It returns an error if a log is missing or damaged.
func SplitByClient(dirs []string) (groups [][]string, err error) {
	byClient := map[string][]string{}
	for _, dir := range dirs {
		r, err := ReadResults(dir)
		if err != nil {
			return nil, err
		}
		client := r.current.OnlyClient().Label()
		byClient[client] = append(byClient[client], dir)
	}
	for _, client := range slices.Sorted(maps.Keys(byClient)) {
		groups = append(groups, byClient[client])
	}
	return groups, nil
}

// add applies an entry of the log in dir.
func (r *Results) add(dir string, e entry) {
	switch {
	case e.Plan != nil:
		r.current = *e.Plan
		t := r.Total(e.Plan)
		if !slices.Contains(t.plans, *e.Plan) {
			t.plans = append(t.plans, *e.Plan)
		}
		r.totals = append(slices.DeleteFunc(r.totals, func(other *Total) bool { return other == t }), t)
		// A file that has failed stays so until it has a new outcome, because the sweep may be killed before that.
		r.replayed = slices.DeleteFunc(r.replayed, func(f Finding) bool { return !f.Fails() })
		if e.Plan.Timed {
			r.unfinished = append(r.unfinished, attempt{dir: dir, plan: *e.Plan})
		}
	case e.Complete && r.Total(&r.current).Seeds > 0: // A sweep whose time was up before its first seed tested nothing.
		r.unfinished = slices.DeleteFunc(r.unfinished, func(a attempt) bool { return r.current.resumes(&a.plan) })
	case e.Chunk != nil:
		r.addChunk(dir, e.Chunk, e.seeds())
	case e.Replayed != nil:
		f := *e.Replayed
		f.ReplayFile = filepath.Join(dir, f.ReplayFile)
		sameFile := func(old Finding) bool { return old.ReplayFile == f.ReplayFile }
		r.replayed = append(slices.DeleteFunc(r.replayed, sameFile), f)
	}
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
	r.totalOf(c).add(&sum, seeds)
}

// Total returns the total for the Spec and build of p, which is empty if nothing has run. Only [Results.Totals]
// fills in Missing and Absent.
func (r *Results) Total(p *Plan) *Total {
	for _, t := range r.totals {
		if t.build == p.build() && t.Spec == p.Spec {
			return t
		}
	}
	t := &Total{Chunk: Chunk{Build: p.Build, Spec: p.Spec}, build: p.build()}
	r.totals = append(r.totals, t)
	return t
}

// totalOf returns the total to which a chunk of the current sweep belongs.
func (r *Results) totalOf(c *Chunk) *Total {
	return r.Total(&Plan{Build: c.Build, Spec: c.Spec, Program: r.current.Program})
}

// Totals returns a total for each Spec that the latest build ran, sorted by label.
func (r *Results) Totals() (totals []*Total) {
	for _, t := range r.totals {
		if t.build == r.current.build() {
			t.findMissing()
			t = r.withKnown(*t)
			for i, f := range t.Findings {
				// The file may have been deleted, damaged or edited since a seed of this build has hit the finding.
				spoiled := func(g Finding) bool { return g.ReplayFile == f.ReplayFile && !g.Fails() }
				if !exists(f.ReplayFile) || slices.ContainsFunc(r.replayed, spoiled) {
					t.Findings[i].ReplayFile = ""
				}
			}
			totals = append(totals, t)
		}
	}
	slices.SortFunc(totals, func(a, b *Total) int { return cmp.Compare(a.Label(), b.Label()) })
	return totals
}

// Findings returns what the seeds of the latest build have hit, and the other findings whose files its sweeps have
// replayed, in the order of [Ranked]. Known violations are no findings.
func (r *Results) Findings() []Finding {
	var sum Sum
	for _, t := range r.Totals() {
		sum.addFindings(t.Findings...)
	}

	// Each shard has its own file of a finding, and the worst outcome counts.
	findings := sum.Findings
	known := r.accepted("")
	for _, f := range Ranked(r.replayed) {
		listed := slices.ContainsFunc(findings, func(g Finding) bool { return g.ID == f.ID })
		// As with a seed, a known violation does not excuse a new one later in the same run.
		accepted := known.Accepts(f.Example.ID()) && acceptsAll(known, f.Example.Violations)
		if !listed && exists(f.ReplayFile) && !accepted {
			findings = append(findings, f)
		}
	}
	return Ranked(findings)
}

// Unfinished returns the sorted directories whose results are incomplete although no total lists their seeds as
// missing. Either the log has no plan, or a timed sweep of the latest build has stopped early, is still running or ran
// no seed. A later sweep with the same plan makes up for such a sweep, and so do results for all of its seeds.
func (r *Results) Unfinished() (dirs []string) {
	for _, a := range r.unfinished {
		switch {
		case a.plan == Plan{}:
			dirs = append(dirs, a.dir)
		case a.plan.build() == r.current.build() && len(r.Total(&a.plan).notRun(&a.plan)) > 0:
			dirs = append(dirs, a.dir)
		}
	}
	return slices.Compact(dirs) // ReadResults has read the directories in sorted order.
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// notRun returns the seeds of p, in all of its shards, that are not in t.
func (t *Total) notRun(p *Plan) Ranges { return Ranges{p.Seeds}.without(t.done) }

// findMissing sets t.Missing and t.Absent.
func (t *Total) findMissing() {
	// Which seeds a shard runs depends on the seeds of its plan, so a shard of other seeds cannot stand in for it.
	type share struct {
		seeds Range
		shard Shard
	}
	seen := map[share]bool{}
	for _, p := range t.plans {
		seen[share{p.Seeds, p.Shard}] = true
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
			s := share{p.Seeds, Shard{Number: i, Count: p.Shard.Count}}
			if !seen[s] && !slices.Contains(t.Absent, s.shard) {
				t.Absent = append(t.Absent, s.shard)
			}
			seen[s] = true
		}
	}
}
