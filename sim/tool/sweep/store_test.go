package sweep

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
)

// testPlan asks for four chunks of ten seeds.
var testPlan = Plan{Build: 7, Spec: sim.Spec{Scenario: "swarm"}, Seeds: Range{From: 0, To: 40}}

// resume imitates a sweep of testPlan: it adds the chunks that the store lacks, and stops at the first error.
func resume(s *Store) error {
	skip, err := s.Begin(testPlan, false)
	for first := uint64(0); first < 40 && err == nil; first += 10 {
		if skip.gap(Range{From: first, To: first + 10}) != (Range{From: first, To: first + 10}) {
			continue
		}
		sum := Sum{Seeds: 10, Verdicts: map[sim.Verdict]uint64{sim.Pass: 10}, Hash: sim.Hash(first * first)}
		err = s.AddChunk(&Chunk{Build: 7, Spec: sim.Spec{Scenario: "swarm"}, First: first, Sum: sum})
	}
	return err
}

func open(t *testing.T, dir string) *Store {
	s, err := OpenStore(dir, correct.client, noComment)
	require.NoError(t, err)
	return s
}

// requireComplete resumes the sweep in dir and checks that each chunk then counts exactly once.
func requireComplete(t *testing.T, dir string) {
	s := open(t, dir)
	require.NoError(t, resume(s))
	require.NoError(t, s.Close())
	totals := merged(t, dir).Totals()
	require.Len(t, totals, 1)
	require.Equal(t, Ranges{{From: 0, To: 40}}, totals[0].done)
	require.EqualValues(t, 40, totals[0].Seeds)
	require.EqualValues(t, 100+400+900, totals[0].Hash)
	require.Empty(t, merged(t, dir).Gaps())
	require.Empty(t, totals[0].Repeated)
}

// A failingFile fails after a number of calls. A failing write writes half of its data.
type failingFile struct {
	*os.File
	calls int // successful calls remaining
}

var errFull = errors.New("no space left")

func (f *failingFile) fails() bool {
	f.calls--
	return f.calls < 0
}

func (f *failingFile) Write(b []byte) (int, error) {
	if f.fails() {
		n, _ := f.File.Write(b[:len(b)/2])
		return n, errFull
	}
	return f.File.Write(b)
}

func (f *failingFile) Sync() error {
	if f.fails() {
		return errFull
	}
	return f.File.Sync()
}

func TestOnlyDurableChunksCount(t *testing.T) {
	for calls := range 10 { // a write and a sync for the plan and each chunk
		dir := t.TempDir()
		s := open(t, dir)
		s.log = &failingFile{File: s.log.(*os.File), calls: calls}
		require.ErrorIs(t, resume(s), errFull)
		require.ErrorIs(t, resume(s), errFull, "nothing follows a torn line")
		counted := s.Total(&testPlan).done
		require.EqualValues(t, max(0, calls/2-1)*10, counted.Seeds())
		require.NoError(t, s.Close())

		s = open(t, dir)
		for _, x := range counted {
			require.Zero(t, Ranges{s.Total(&testPlan).done.gap(x)}.Seeds())
		}
		require.NoError(t, s.Close())
		requireComplete(t, dir)
	}
}

func TestTornLastLineIsRepaired(t *testing.T) {
	whole := t.TempDir()
	requireComplete(t, whole)
	text, err := os.ReadFile(filepath.Join(whole, ChunkFile))
	require.NoError(t, err)
	for size := 0; size < len(text); size += long.N(293, 7) {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, ChunkFile), text[:size], 0o666))
		requireComplete(t, dir)
	}
	for _, at := range []int{3, 30, 300} {
		dir := t.TempDir()
		damaged := append([]byte(nil), text...)
		damaged[at] ^= 1
		require.NoError(t, os.WriteFile(filepath.Join(dir, ChunkFile), damaged, 0o666))
		_, err := OpenStore(dir, nil, noComment)
		require.ErrorContains(t, err, "is damaged")
		_, err = ReadResults(dir)
		require.ErrorContains(t, err, "is damaged")
	}
}

func TestCompactionPreservesResults(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	for build := sim.Hash(1); build <= 3; build++ {
		p := Plan{
			Build: build, Spec: sim.Spec{Scenario: "swarm"}, Shard: Shard{Number: 0, Count: 2},
			Seeds: Range{From: 0, To: 100},
		}
		_, err := s.Begin(p, false)
		require.NoError(t, err)
		for first := uint64(0); first < 100; first += 20 {
			sum := Sum{Seeds: 10, Hash: sim.Hash(first), Probes: map[string]uint64{"a": first}}
			sum.addResult(&sim.Result{Seed: first, Spec: p.Spec, Verdict: sim.Violation, Property: "match"})
			if build == 2 && first == 40 {
				s.written = compactEveryBytes // Force a compaction in the middle of a sweep.
			}
			c := Chunk{Build: build, Spec: sim.Spec{Scenario: "swarm"}, First: first, Sum: sum}
			require.NoError(t, s.AddChunk(&c))
		}
	}
	require.NoError(t, s.Close())
	read := func() *Results {
		s := open(t, dir)
		require.NoError(t, s.Close())
		return &s.Results
	}
	whole := read()
	sum := func(build sim.Hash) Sum {
		return whole.Total(&Plan{Build: build, Spec: sim.Spec{Scenario: "swarm"}}).Sum
	}
	require.Equal(t, sum(1), sum(2))
	for range 2 {
		require.NoError(t, compact(filepath.Join(dir, ChunkFile)))
		require.Equal(t, whole, read())
	}
	text, err := os.ReadFile(filepath.Join(dir, ChunkFile))
	require.NoError(t, err)
	require.Equal(t, 3*2+2, bytes.Count(text, []byte("\n")), "a plan and a chunk for each build, and two replays")
}

func TestStoreLocksDirectory(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	_, err := OpenStore(dir, nil, noComment)
	require.ErrorContains(t, err, "is in use by process ")
	require.NoError(t, s.Close())
	require.NoError(t, open(t, dir).Close())
}

func TestMerge(t *testing.T) {
	// store returns a new directory with a chunk of ten seeds for each of firsts.
	store := func(p Plan, firsts ...uint64) string {
		dir := t.TempDir()
		s := open(t, dir)
		_, err := s.Begin(p, false)
		require.NoError(t, err)
		for _, first := range firsts {
			c := Chunk{Build: p.Build, Spec: sim.Spec{Scenario: p.Scenario}, First: first, Sum: Sum{Seeds: 10}}
			require.NoError(t, s.AddChunk(&c))
		}
		require.NoError(t, s.Close())
		return dir
	}
	read := func(dirs ...string) *Total {
		r := merged(t, dirs...)
		require.Len(t, r.Totals(), 1)
		return r.Totals()[0]
	}
	one, two := testPlan, testPlan
	one.Shard, two.Shard = Shard{Number: 0, Count: 2}, Shard{Number: 1, Count: 2}
	a, b := store(one, 0, 20), store(two, 10)
	require.Equal(t, []Gap{{Spec: one.Spec, Dir: a, Missing: Ranges{{From: 30, To: 40}}}}, merged(t, a, b).Gaps())
	require.Equal(t, []Shard{two.Shard}, merged(t, a).Gaps()[0].Absent)
	twice := read(a, b, a)
	require.Equal(t, Ranges{{From: 0, To: 10}, {From: 20, To: 30}}, twice.Repeated)
	require.EqualValues(t, 30, twice.Seeds)

	one.Timed = true
	one.Seeds.To = 1 << 63
	timed := store(one, 0)
	require.Equal(t, []Gap{{Spec: one.Spec, Dir: timed, Absent: []Shard{two.Shard}}}, merged(t, timed).Gaps())

	_, err := ReadResults(a, t.TempDir())
	require.ErrorIs(t, err, os.ErrNotExist)
}

func TestAnotherBuildRunsAllSeeds(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	require.NoError(t, resume(s))
	skip, err := s.Begin(testPlan, false)
	require.NoError(t, err)
	require.Equal(t, Ranges{{From: 0, To: 40}}, skip)
	next := testPlan
	next.Build = 8
	for _, next.Scenario = range []string{spec.Mix, testPlan.Scenario} {
		skip, err = s.Begin(next, false)
		require.NoError(t, err)
		require.Empty(t, skip)
	}
	require.NoError(t, s.Close())
	for _, total := range merged(t, dir).Totals() {
		require.Zero(t, total.Seeds, "the results of the other build do not count")
	}
}

func TestNewSeedsAreNewToEveryBuild(t *testing.T) {
	s := open(t, t.TempDir())
	require.NoError(t, resume(s))
	next := testPlan
	next.Build = 8
	skip, err := s.Begin(next, false)
	require.NoError(t, err)
	require.Empty(t, skip)
	skip, err = s.Begin(next, true)
	require.NoError(t, err)
	require.Equal(t, Ranges{{From: 0, To: 40}}, skip)
	require.NoError(t, s.Close())
}

func noComment(*Session, *replay.File, *sim.Result) string { return "" }

func TestOpenStoreRemovesTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	for name, kept := range map[string]bool{".a.replay123": false, ".chunks.jsonl45": false, "a.replay": true} {
		name = filepath.Join(dir, name)
		require.NoError(t, os.WriteFile(name, nil, 0o666))
		require.NoError(t, open(t, dir).Close())
		require.Equal(t, kept, exists(name), name)
	}
}

func TestStoreHoldsOneClient(t *testing.T) {
	s, err := OpenStore(t.TempDir(), nil, noComment)
	require.NoError(t, err)
	defer s.Close()

	p := Plan{Spec: sim.Spec{Scenario: spec.Mix}}
	_, err = s.Begin(p, false)
	require.NoError(t, err)
	p.Client = "full"
	_, err = s.Begin(p, false)
	require.ErrorContains(t, err, `holds results for client "core"`)
}

func TestReplacedDirectory(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	defer s.Close()
	require.NoError(t, resume(s))
	if os.RemoveAll(dir) != nil {
		t.Skip("this system does not remove open files")
	}
	requireComplete(t, dir) // Another sweep takes over the name.

	require.ErrorContains(t, s.AddChunk(&Chunk{}), "was removed or replaced")
	require.ErrorContains(t, s.MarkComplete(), "was removed or replaced")
	require.ErrorContains(t, s.End(t.Context(), 1), "was removed or replaced")
}
