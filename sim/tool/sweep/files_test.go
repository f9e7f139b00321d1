package sweep

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
)

// A version is a client with a number that stands for its source.
type version struct {
	source uint64
	client *adapter.Adapter
}

var (
	correct = version{1, slow(demux.Core.Step)}
	busy    = version{2, slow(demuxtest.BusyForTimedOut)}
	// This one fails at the first grant, so it hides the bug of busy in most runs.
	tokenless = version{3, slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		effects := m.Step(now, in)
		for i := range effects {
			if effects[i].Outcome == demux.Granted {
				effects[i].Token++
			}
		}
		return effects
	})}
)

// contended makes an acquire time out in about three runs of four, so ten seeds are enough to expose busy.
var contended = sim.Spec{Scenario: "calm", Clients: 3, Callers: 8, Keys: 1, Ops: 32}

func slow(step func(demux.Core, demux.Time, *demux.Input) []demux.Effect) *adapter.Adapter {
	a := core.New(demuxtest.New(step))
	a.Cost = 1000           // for few repetitions
	a.ShrinkSteps = 100_000 // for little shrinking and few fuzzed runs
	return a
}

// planned returns a new sweep of the contended Spec into dir.
func planned(dir string, seeds Range) *Result {
	return (&Plan{Spec: contended, Flags: Flags{Seeds: seeds}, Dir: dir}).newResult()
}

// built returns v's client with a build that depends on its source.
func (v version) built() *adapter.Adapter {
	a := *v.client
	a.Build = v.source
	return &a
}

// begin opens a store for r and begins the sweep.
func (v version) begin(t *testing.T, r *Result) *store {
	s, err := openStore(r)
	require.NoError(t, err)
	t.Cleanup(func() { s.close() })
	runner := session.New(v.built())
	r.Build = runner.Build()
	require.NoError(t, s.begin(runner))
	return s
}

// sweep runs a whole sweep of the contended Spec, and returns the findings in its result file.
func (v version) sweep(t *testing.T, dir string, seeds Range, known spec.Known) []Finding {
	r, err := PlanOf(dir, contended, Flags{Seeds: seeds}, Inputs{Client: v.built(), Known: known}).Run(t.Context())
	require.NoError(t, err)

	saved, err := ReadResult(dir, slices.Max(numbersIn(t, dir)))
	require.NoError(t, err)
	require.NotNil(t, saved.Verdict)
	require.Equal(t, Findings(r), Findings(saved))
	return Findings(saved)
}

func (v version) night(t *testing.T, dir string, seeds Range) []Finding {
	return v.sweep(t, dir, seeds, "")
}

// withFinding returns a directory in which busy has failed, and that finding.
func withFinding(t *testing.T) (dir string, f Finding) {
	dir = t.TempDir()
	findings := busy.night(t, dir, Range{To: 10})
	require.Len(t, findings, 1)
	return dir, findings[0]
}

func load(t *testing.T, name string) *replay.File {
	file, err := replay.Load(name)
	require.NoError(t, err)
	return file
}

func TestFindingFailsWhileItsFileDoes(t *testing.T) {
	dir, found := withFinding(t)
	saved := load(t, found.ReplayFile)
	require.False(t, saved.Seeded)
	require.Equal(t, found.ID, saved.ID())

	for _, night := range []struct {
		version
		want session.ReplayState
	}{
		{version{4, busy.client}, session.StillFails},
		{correct, session.NotReproduced},
		{version{5, busy.client}, session.StillFails},
	} {
		findings := night.night(t, dir, Range{})
		require.Len(t, findings, 1)
		require.Equal(t, night.want, findings[0].Replay)
		require.Equal(t, night.want == session.StillFails, findings[0].Fails())
	}

	findings := tokenless.night(t, dir, Range{To: 5})
	require.NotEqual(t, found.ID, findings[0].ID)
	require.Equal(t, saved, load(t, found.ReplayFile), "another failure has replaced the file")
}

// A file that passes may be the only test of a bug that has been fixed, so another bug with its ID must not replace it.
func TestNewHitLeavesFileThatPasses(t *testing.T) {
	dir, found := withFinding(t)
	old := load(t, found.ReplayFile)
	old.Ops, old.Callers, old.Clients = 2, 1, 1 // No acquire of a single caller times out.
	require.NoError(t, old.Save(found.ReplayFile))

	for source := range uint64(2) {
		findings := version{4 + source, busy.client}.night(t, dir, Range{To: 10})
		require.Len(t, findings, 2)
		require.Equal(t, found.ReplayFile, findings[1].ReplayFile)
		require.Equal(t, strings.TrimSuffix(found.ReplayFile, replayExt)+"-2"+replayExt, findings[0].ReplayFile)
		again := MustReplay(t, session.New(busy.client), load(t, findings[0].ReplayFile))
		require.Equal(t, session.StillFails, again.State)
		require.Equal(t, old, load(t, found.ReplayFile))
	}
}

func TestDamagedFileIsNotOfferedForReplay(t *testing.T) {
	dir, found := withFinding(t)
	require.NoError(t, os.WriteFile(found.ReplayFile, []byte("junk\n"), 0o666))
	findings := busy.night(t, dir, Range{To: 10})
	require.Len(t, findings, 2)
	require.False(t, load(t, findings[0].ReplayFile).Seeded)
	require.Equal(t, session.Unreadable, findings[1].Replay)
}

func TestFindingGetsAFileHoweverManyHavePassed(t *testing.T) {
	dir, found := withFinding(t)
	fixed := &replay.File{Spec: contended, Verdict: sim.Pass, Seeded: true}
	fixed.Ops, fixed.Callers, fixed.Clients = 2, 1, 1
	stem := strings.TrimSuffix(found.ReplayFile, replayExt)
	require.NoError(t, fixed.Save(found.ReplayFile))
	for number := 2; number <= 20; number++ {
		require.NoError(t, fixed.Save(fmt.Sprint(stem, "-", number, replayExt)))
	}
	require.Equal(t, stem+"-21"+replayExt, busy.night(t, dir, Range{To: 10})[0].ReplayFile)
}

// checkpoint runs the seeds that s's sweep lacks up to the given one, and returns the only finding in its result file.
func (v version) checkpoint(t *testing.T, s *store, to uint64) Finding {
	r := s.result
	total, err := Run(t.Context(), Options{
		Spec: r.Spec, Seeds: Range{From: r.First, To: to}, Done: r.Sum, Workers: 1, Adapter: v.client,
	})
	require.NoError(t, err)
	r.Sum = total.Sum
	require.NoError(t, s.checkpoint())
	require.NoError(t, s.save())

	saved, err := ReadResult(r.Dir, s.number)
	require.NoError(t, err)
	require.Len(t, saved.Findings, 1)
	return Findings(saved)[0]
}

// killed returns a sweep that saved a finding in its first seed, and was killed. A later seed fails sooner.
func killed(t *testing.T) (r *Result, found Finding) {
	runner := session.New(busy.client)
	failingStep := func(seed uint64) int64 {
		res, err := runner.Run(seed, sim.Config{Spec: contended})
		require.NoError(t, err)
		if !res.Fails() {
			return 0
		}
		return res.Step
	}
	first := seedtest.Find(t, 1000, "fails later than the next seed", func(seed uint64) bool {
		next := failingStep(seed + 1)
		return next > 0 && failingStep(seed) > next
	})

	r = planned(t.TempDir(), Range{From: first, To: first + 2})
	s := busy.begin(t, r)
	defer s.close()
	return r, busy.checkpoint(t, s, first+1)
}

func TestFindingIsRecordedOnceAndImmediately(t *testing.T) {
	r, found := killed(t)
	file := load(t, found.ReplayFile)
	require.NotEmpty(t, file.Draws)
	require.Equal(t, r.Build, file.Build)
	require.Equal(t, session.StillFails, MustReplay(t, session.New(busy.client), file).State)

	s := busy.begin(t, planned(r.Dir, r.Flags.Seeds))
	require.NoError(t, s.replay(t.Context()))
	simpler := busy.checkpoint(t, s, r.First+2)
	require.Equal(t, r.First+1, simpler.Shown().Seed)
	require.Equal(t, file, load(t, simpler.ReplayFile))
}

func TestOnlyTheContinuationShrinksAFile(t *testing.T) {
	for name, c := range map[string]struct {
		version
		isDeleted, isShrunk bool
	}{
		"continuation":          {version: busy, isShrunk: true},
		"killed before writing": {version: busy, isDeleted: true, isShrunk: true},
		"another sweep":         {version: version{4, busy.client}},
	} {
		t.Run(name, func(t *testing.T) {
			r, found := killed(t)
			before := load(t, found.ReplayFile)
			if c.isDeleted {
				require.NoError(t, os.Remove(found.ReplayFile))
			}
			findings := c.night(t, r.Dir, r.Flags.Seeds)
			require.Equal(t, found.ReplayFile, findings[0].ReplayFile)
			require.Equal(t, c.isShrunk, findings[0].Shrunk)

			want := before
			if c.isShrunk {
				want = load(t, busy.night(t, t.TempDir(), r.Flags.Seeds)[0].ReplayFile)
				require.Less(t, want.Step, before.Step)
			}
			require.Equal(t, want, load(t, found.ReplayFile))
		})
	}
}

// A continuation announces its findings before it runs a seed, and may have none left to run.
func TestContinuationSavesAMissingFileFirst(t *testing.T) {
	r, found := killed(t)
	require.NoError(t, os.Remove(found.ReplayFile))
	require.NoError(t, busy.begin(t, planned(r.Dir, r.Flags.Seeds)).replay(t.Context()))
	require.NotEmpty(t, load(t, found.ReplayFile).Draws)
}

func TestFileIsNeverReplacedByALongerRun(t *testing.T) {
	r, found := killed(t)
	short := load(t, found.ReplayFile)
	short.Step = 1
	require.NoError(t, short.Save(found.ReplayFile))
	require.False(t, busy.night(t, r.Dir, r.Flags.Seeds)[0].Shrunk)
	require.Equal(t, short, load(t, found.ReplayFile))
}

// Whichever run is the first in which an intermittent bug no longer shows, the file keeps a run that failed.
func TestShrinkingNeverSavesAPass(t *testing.T) {
	r, found := killed(t)
	text, err := os.ReadFile(found.ReplayFile)
	require.NoError(t, err)

	var clientsLeft atomic.Int64 // how many more clients have the bug
	flaky := *busy.client
	flaky.ShrinkSteps = 1
	flaky.New = func() adapter.Client {
		if clientsLeft.Add(-1) < 0 {
			return correct.client.New()
		}
		return busy.client.New()
	}
	s := version{busy.source, &flaky}.begin(t, planned(r.Dir, r.Flags.Seeds))
	for n := int64(0); n == 0 || clientsLeft.Load() < 0; n++ {
		require.NoError(t, os.WriteFile(found.ReplayFile, text, 0o666))
		clientsLeft.Store(n)
		require.NoError(t, s.shrink(t.Context(), 1, func(_, _ int) {}))
		require.Equal(t, found.ID, load(t, found.ReplayFile).ID(), n)
	}
}

// saveResult adds res to a new sweep of the correct client, and returns its finding and the directory's replay files.
func saveResult(t *testing.T, res sim.Result) (f Finding, names []string) {
	r := planned(t.TempDir(), Range{To: 1})
	s := correct.begin(t, r)
	r.addResult(&res)
	require.NoError(t, s.checkpoint())
	var progress []int
	require.NoError(t, s.shrink(t.Context(), 1, func(done, total int) { progress = append(progress, total-done) }))
	names, _ = filepath.Glob(filepath.Join(r.Dir, "*"+replayExt))
	require.Equal(t, []int{len(names), 0}[:1+len(names)], progress)
	return Findings(r)[0], names
}

func TestRecordingThatFailsDifferentlyLeavesASeed(t *testing.T) {
	f, _ := saveResult(t, sim.Result{Spec: contended, Verdict: sim.Violation, Property: "match"})
	require.True(t, f.SeedOnly)
	file := load(t, f.ReplayFile)
	require.True(t, file.Seeded)
	require.Equal(t, "match", file.ID())
	require.Regexp(t, "(?m)^the recording ended with pass, .* valid only for this code", file.Comment)
}

func TestLimitGetsNoFile(t *testing.T) {
	for _, limit := range []string{property.StepLimit, property.HistoryLimit} {
		_, names := saveResult(t, sim.Result{Spec: contended, Verdict: sim.Unknown, Property: limit})
		require.Empty(t, names)
	}
}

func TestFuzzedRunWithoutARecordingKeepsTheEarlierFile(t *testing.T) {
	r := planned(t.TempDir(), Range{})
	failure := sim.Result{Spec: contended, Verdict: sim.Violation, Property: "match"}
	passing := &replay.File{Spec: contended, Verdict: sim.Pass}
	other := otherFailure{replay.Recording{Result: failure, File: passing}, "earlier.replay"}
	require.NoError(t, correct.begin(t, r).saveOther(other))
	require.True(t, r.Replayed[0].Fails())
	require.Equal(t, "earlier.replay", r.Replayed[0].ReplayFile)
}

func TestRanking(t *testing.T) {
	violation := sim.Result{Verdict: sim.Violation}
	want := []Finding{
		{ID: "frequent", Runs: 5, Example: violation},
		{ID: "rare", Runs: 1, Example: violation},
		{ID: "forged", Runs: 90, FaultyServer: true, Example: violation},
		{ID: "earlier", Replay: session.StillFails, Example: violation},
		{ID: "leak", Runs: 999, Example: sim.Result{Verdict: sim.Violation, Property: adapter.PropertyDeterminism}},
		{ID: "limit", Runs: 99, Example: sim.Result{Verdict: sim.Unknown}},
		{ID: "damaged", Replay: session.Unreadable, Example: sim.Result{Verdict: sim.Unknown}},
		{ID: "gone", Replay: session.NotReproduced, Example: violation},
	}
	reversed := slices.Clone(want)
	slices.Reverse(reversed)
	require.Equal(t, want, Ranked(reversed))
}

func TestExampleNeedsNoFaultyServerIfPossible(t *testing.T) {
	var sum Sum
	forged := sim.Result{Seed: 1, Step: 10, Verdict: sim.Violation, Property: "match"}
	forged.Summary.Faults = map[string]uint64{"byzantine-fault": 1}
	sum.addResult(&forged)
	require.True(t, sum.Findings[0].FaultyServer)

	sum.addResult(&sim.Result{Seed: 2, Step: 500, Verdict: sim.Violation, Property: "match"})
	require.False(t, sum.Findings[0].FaultyServer)
	require.EqualValues(t, 2, sum.Findings[0].Example.Seed)
	require.EqualValues(t, 2, sum.Findings[0].Runs)
}

// A failure that does not recur has no replay file.
func TestFindingWithoutFileFailsOnlyItsOwnSweep(t *testing.T) {
	hasStruck := false
	leaky := slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		effects := m.Step(now, in)
		for i := range effects {
			if effects[i].Outcome == demux.Granted && !hasStruck {
				effects[i].Token++
				hasStruck = true
			}
		}
		return effects
	})
	dir := t.TempDir()
	findings := version{10, leaky}.night(t, dir, Range{To: 2})
	require.Len(t, findings, 1)
	require.Empty(t, findings[0].ReplayFile)

	require.Empty(t, version{10, leaky}.night(t, dir, Range{To: 2}))
}

// A result file is JSON, so it would name another file.
func TestFileNameMustBeUTF8(t *testing.T) {
	dir, f := withFinding(t)
	if err := os.Rename(f.ReplayFile, filepath.Join(dir, "caf\xe9.replay")); err != nil {
		t.Skip("the file system allows only UTF-8:", err)
	}
	r, err := PlanOf(dir, contended, Flags{Seeds: Range{To: 1}}, Inputs{Client: correct.built()}).Run(t.Context())
	require.NoError(t, err)
	require.ErrorContains(t, r.Check(), `caf\xe9.replay" is not valid UTF-8; rename the file`)
}

func TestShardsShowTheShortestFile(t *testing.T) {
	run := func(steps int64) sim.Result {
		return sim.Result{Verdict: sim.Violation, Property: "match", Step: steps}
	}
	shard := func(f Finding) *Result {
		r := &Result{Dir: t.TempDir()}
		f.ID, f.ReplayFile = "match", "a.replay"
		require.NoError(t, os.WriteFile(filepath.Join(r.Dir, f.ReplayFile), nil, 0o666))
		if f.Runs > 0 {
			r.Findings = []Finding{f}
		} else {
			r.Replayed = []Finding{f}
		}
		return r
	}
	shrunk := func(from, to int64) *Result {
		return shard(Finding{Runs: 1, Example: run(from), Recorded: new(run(to)), Shrunk: true})
	}
	earlier := func(steps int64) *Result { return shard(Finding{Example: run(steps), Replay: session.StillFails}) }

	for name, shards := range map[string]struct{ long, short *Result }{
		"both shrunk":        {shrunk(50, 21), shrunk(90, 13)},
		"both earlier":       {earlier(21), earlier(13)},
		"earlier is shorter": {shrunk(50, 21), earlier(13)},
		"earlier is longer":  {earlier(21), shrunk(90, 13)},
	} {
		for _, findings := range [][]Finding{Findings(shards.long, shards.short), Findings(shards.short, shards.long)} {
			require.Len(t, findings, 1, name)
			require.EqualValues(t, 13, findings[0].Shown().Length(), name)
			require.Equal(t, shards.short.Dir, filepath.Dir(findings[0].ReplayFile), name)
			require.Len(t, append(shards.long.Findings, shards.short.Findings...), int(findings[0].Runs), name)
		}
	}
}
