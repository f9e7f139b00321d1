package main

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// madeUp is a client that a report may not run, so it does not try to reproduce the invented findings.
var madeUp = sim.Spec{Scenario: "calm", Client: "./made-up"}

// A split writes the directories of invented sweeps over a few seeds, and notes what their report must say.
type split struct {
	*testing.T
	random *rand.Rand
	root   string
	bad    []uint64 // the seeds that fail, each with its own ID
	flaky  bool     // the bad seeds fail in only half of their runs

	dirs  []string
	ran   map[uint64]bool
	found map[string]bool // the IDs of the findings in any directory
	owed  []sweep.Range   // the report is incomplete unless all of these seeds have run
}

func newSplit(t *testing.T, seed uint64) *split {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &split{T: t, random: random, root: t.TempDir(), ran: map[uint64]bool{}, found: map[string]bool{}}
	s.flaky = random.IntN(4) == 0
	for range random.IntN(4) {
		s.bad = append(s.bad, random.Uint64N(25))
	}

	// No two plans end at the same seed, so no shard can stand in for one of another plan.
	for _, n := range random.Perm(20)[:2+random.IntN(2)] {
		p := sweep.Plan{Build: 7, Spec: madeUp, Timed: random.IntN(2) == 0}
		p.Seeds.To = 10 + uint64(n)
		p.Seeds.From = random.Uint64N(p.Seeds.To)
		p.Shard.Count = random.Uint64N(4)
		s.sweep(p)
	}
	return s
}

// sweep runs the shards of p. Some never start, some are killed, and some of those are resumed.
func (s *split) sweep(p sweep.Plan) {
	chunkSeeds := 2 + s.random.Uint64N(8)
	complete := true
	for p.Shard.Number = range max(1, p.Shard.Count) {
		if p.Shard.Number > 0 && s.random.IntN(6) == 0 {
			complete = false
			continue
		}

		dir := filepath.Join(s.root, fmt.Sprint(s.random.Uint64())) // The names must not follow the order of writing.
		s.dirs = append(s.dirs, dir)
		killed := s.random.IntN(4) == 0
		seeds := s.shard(dir, p, chunkSeeds, killed)
		if killed && s.random.IntN(2) == 0 {
			killed = false
			seeds += s.shard(dir, p, chunkSeeds, killed)
		}
		complete = complete && !killed && seeds > 0
	}
	if !p.Timed || !complete {
		s.owed = append(s.owed, p.Seeds)
	}
}

// shard runs one shard into dir, and returns the number of seeds that it has added.
func (s *split) shard(dir string, p sweep.Plan, chunkSeeds uint64, killed bool) (seeds uint64) {
	store, err := sweep.OpenStore(dir, nil, report.Comment)
	require.NoError(s, err)
	defer store.Close()
	skip, err := store.Begin(p, false)
	require.NoError(s, err)

	stride := chunkSeeds * max(1, p.Shard.Count)
	for first := p.Seeds.From + chunkSeeds*p.Shard.Number; first < p.Seeds.To; first += stride {
		if slices.ContainsFunc(skip, func(r sweep.Range) bool { return r.From <= first && first < r.To }) {
			continue
		}
		if (killed || p.Timed) && s.random.IntN(3) == 0 {
			break
		}
		c := &sweep.Chunk{Build: p.Build, Spec: p.Spec, First: first}
		for seed := first; seed < min(first+chunkSeeds, p.Seeds.To); seed++ {
			c.Add(s.run(seed))
		}
		require.NoError(s, store.AddChunk(c))
		seeds += c.Seeds
	}
	if !killed {
		require.NoError(s, store.MarkComplete())
	}
	return seeds
}

// run returns the sum of one seed.
func (s *split) run(seed uint64) *sweep.Sum {
	s.ran[seed] = true
	if !slices.Contains(s.bad, seed) || s.flaky && s.random.IntN(2) == 0 {
		return &sweep.Sum{Seeds: 1, Verdicts: map[sim.Verdict]uint64{sim.Pass: 1}}
	}

	r := sim.Result{Seed: seed, Spec: madeUp, Verdict: sim.Violation, Property: "match", Symptom: fmt.Sprint(seed)}
	s.found[r.ID()] = true
	return &sweep.Sum{
		Seeds:      1,
		Verdicts:   map[sim.Verdict]uint64{sim.Violation: 1},
		Findings:   []sweep.Finding{{ID: r.ID(), Runs: 1, Example: r, Violations: []string{r.ID()}}},
		Violations: map[string]sweep.Occurrences{r.ID(): {Runs: 1, FirstSeed: seed}},
	}
}

// want returns the exit status that the report must have.
func (s *split) want() status {
	if len(s.found) > 0 {
		return statusViolation
	}
	for _, r := range s.owed {
		for seed := r.From; seed < r.To; seed++ {
			if !s.ran[seed] {
				return statusUnknown
			}
		}
	}
	return statusPassed
}

// report merges the directories in a random order, checks the exit status, and returns what was printed.
func (s *split) report(flags ...string) string {
	s.random.Shuffle(len(s.dirs), func(i, j int) { s.dirs[i], s.dirs[j] = s.dirs[j], s.dirs[i] })
	var stdout, stderr strings.Builder
	got := testTool(&stdout, &stderr).run(slices.Concat([]string{"report", "--out", s.root}, flags, s.dirs))
	require.Equal(s, s.want(), got, stdout.String()+stderr.String())
	return stdout.String()
}

func (s *split) file(name string) string {
	text, err := os.ReadFile(filepath.Join(s.root, name))
	require.NoError(s, err)
	return string(text)
}

// However the seeds are split into sweeps, shards and chunks, the report has every finding of every directory. It
// passes if and only if there is none and nothing is missing.
func TestNoMergeLosesAFinding(t *testing.T) {
	for seed := range long.N[uint64](10, 150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSplit(t, seed)
			passed := s.want() == statusPassed

			require.Equal(t, passed, strings.Contains(s.report(), "passed"))
			require.Equal(t, passed, strings.HasPrefix(s.file("summary.md"), "## Passed"))
			require.Equal(t, passed, !strings.Contains(s.file("junit.xml"), "<error "))
			findings := s.file("findings.json")
			require.Equal(t, passed, !strings.Contains(findings, `"failed":`))
			for id := range s.found {
				require.Contains(t, findings, fmt.Sprintf(`"id": %q`, id))
			}

			line := s.report("--json")
			require.Equal(t, findings, s.file("findings.json"), "the order of the directories matters")
			require.Equal(t, passed, !strings.Contains(line, `"failed":`))

			var total sweep.Total
			require.NoError(t, json.Unmarshal([]byte(line), &total))
			require.EqualValues(t, len(s.ran), total.Seeds-total.Repeats)
			require.Equal(t, total.Seeds, total.Verdicts[sim.Pass]+total.Verdicts[sim.Violation])
			require.Len(t, total.Violations, len(s.found))
			var failed uint64
			for _, f := range total.Findings {
				failed += f.Runs
			}
			require.Equal(t, total.Failed(), failed)
		})
	}
}
