package sweep

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/tool/replay"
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

// night sweeps into dir, and returns the findings that a report reads from there.
func (v version) night(t *testing.T, ctx context.Context, dir string, seeds Range) []Finding {
	client := *v.client
	client.Build = v.source
	s, err := OpenStore(dir, &client, noComment)
	require.NoError(t, err)
	defer s.Close()
	p := Plan{Build: NewSession(&client).Build(), Spec: contended, Seeds: seeds}
	skip, err := s.Begin(p, false)
	require.NoError(t, err)
	o := Options{Spec: p.Spec, Seeds: seeds, Skip: skip, Workers: 1, Adapter: &client, Chunk: s.AddChunk}
	_, err = Run(t.Context(), o)
	require.NoError(t, err)
	require.NoError(t, s.End(ctx, 1))

	r := merged(t, dir)
	require.Equal(t, s.Findings(), r.Findings())
	return r.Findings()
}

// withFinding returns a directory in which busy has failed, and that finding.
func withFinding(t *testing.T) (dir string, f Finding) {
	dir = t.TempDir()
	findings := busy.night(t, t.Context(), dir, Range{To: 10})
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
		want ReplayState
	}{{version{4, busy.client}, StillFails}, {correct, NotReproduced}, {version{5, busy.client}, StillFails}} {
		findings := night.night(t, t.Context(), dir, Range{})
		require.Len(t, findings, 1)
		require.Equal(t, night.want, findings[0].Replay)
		require.Equal(t, night.want == StillFails, findings[0].Fails())
	}

	findings := tokenless.night(t, t.Context(), dir, Range{To: 5})
	require.NotEqual(t, found.ID, findings[0].ID)
	require.Equal(t, found.ID, findings[len(findings)-1].ID)
	require.Equal(t, saved, load(t, found.ReplayFile), "another failure has replaced the file")
}

// A file that passes may be the only test of a bug that has been fixed, so another bug with its ID must not replace it.
func TestNewHitLeavesFileThatPasses(t *testing.T) {
	dir, found := withFinding(t)
	old := load(t, found.ReplayFile)
	old.Ops, old.Callers, old.Clients = 2, 1, 1 // No acquire of a single caller times out.
	require.NoError(t, old.Save(found.ReplayFile))

	for source := range uint64(2) {
		findings := version{4 + source, busy.client}.night(t, t.Context(), dir, Range{To: 10})
		require.Len(t, findings, 1)
		require.Equal(t, strings.TrimSuffix(found.ReplayFile, replayExt)+"-2"+replayExt, findings[0].ReplayFile)
		require.Equal(t, StillFails, NewSession(busy.client).Replay(load(t, findings[0].ReplayFile), false).State)
		require.Equal(t, old, load(t, found.ReplayFile))
	}
}

func TestDamagedFileIsNotOfferedForReplay(t *testing.T) {
	dir, found := withFinding(t)
	require.NoError(t, os.WriteFile(found.ReplayFile, []byte("junk\n"), 0o666))
	findings := busy.night(t, t.Context(), dir, Range{To: 10})
	require.Len(t, findings, 2)
	require.Empty(t, findings[0].ReplayFile)
	require.Equal(t, Unreadable, findings[1].Replay)
}

func TestFilesOfOneIDAreBounded(t *testing.T) {
	s := open(t, t.TempDir())
	defer s.Close()
	failure := &sim.Result{Spec: sim.Spec{Scenario: "calm"}, Verdict: sim.Violation, Property: "match"}
	for i := range filesPerIDMax + 1 {
		clear(s.files) // as if all files had passed
		name, err := s.ensureFile(failure)
		require.NoError(t, err)
		require.Equal(t, i == filesPerIDMax, name == "")
	}
}

func TestKilledSweepKeepsSeedAndBuild(t *testing.T) {
	s, err := OpenStore(t.TempDir(), busy.client, noComment)
	require.NoError(t, err)
	defer s.Close()
	p := Plan{Build: 7, Spec: contended, Seeds: Range{To: 10}}
	_, err = s.Begin(p, false)
	require.NoError(t, err)
	o := Options{Spec: p.Spec, Seeds: p.Seeds, Workers: 1, Adapter: busy.client, Chunk: s.AddChunk}
	total, err := Run(t.Context(), o)
	require.NoError(t, err)

	names, _ := filepath.Glob(filepath.Join(s.dir, "*"+replayExt))
	file := load(t, names[0])
	require.True(t, file.Seeded)
	require.Equal(t, p.Build, file.Build)
	require.Equal(t, total.Findings[0].Example.Seed, file.Seed, "the file has the run that a report describes")
	require.Equal(t, StillFails, NewSession(busy.client).Replay(file, false).State)
}

func TestInterruptedSweepIsShrunkByTheNext(t *testing.T) {
	dir := t.TempDir()
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	name := busy.night(t, interrupted, dir, Range{To: 10})[0].ReplayFile
	require.True(t, load(t, name).Seeded)
	require.Equal(t, NotReproduced, correct.night(t, t.Context(), dir, Range{})[0].Replay)

	busy.night(t, t.Context(), dir, Range{To: 10})
	require.False(t, load(t, name).Seeded)

	require.NoError(t, os.Remove(name))
	busy.night(t, t.Context(), dir, Range{To: 10})
	require.False(t, load(t, name).Seeded, "the log still has the finding")
}

func TestRanking(t *testing.T) {
	violation := sim.Result{Verdict: sim.Violation}
	want := []Finding{
		{ID: "frequent", Runs: 5, Example: violation},
		{ID: "rare", Runs: 1, Example: violation},
		{ID: "forged", Runs: 90, FaultyServer: true, Example: violation},
		{ID: "earlier", Replay: StillFails, Example: violation},
		{ID: "leak", Runs: 999, Example: sim.Result{Verdict: sim.Violation, Property: adapter.PropertyDeterminism}},
		{ID: "limit", Runs: 99, Example: sim.Result{Verdict: sim.Unknown}},
		{ID: "damaged", Replay: Unreadable, Example: sim.Result{Verdict: sim.Unknown}},
		{ID: "gone", Replay: NotReproduced, Example: violation},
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

// A finding that only runs in sequence show has no file. It must outlive a second compilation of the same source.
func TestFindingWithoutFileOutlivesItsBuild(t *testing.T) {
	leaky := core.New(func(o demux.Options) (demux.Core, error) {
		m, err := demux.New(o)
		return &aging{Core: m}, err
	})
	leaky.Cost = 1000 // for small chunks
	dir := t.TempDir()
	findings := version{10, leaky}.night(t, t.Context(), dir, Range{To: 16})
	require.Len(t, findings, 1)
	require.Empty(t, findings[0].ReplayFile)

	findings = version{11, leaky}.night(t, t.Context(), dir, Range{From: 16, To: 18}) // too short for the leak to show
	require.Len(t, findings, 1)
	require.True(t, findings[0].Fails())
	require.Contains(t, findings[0].Note, "14 more seeds")

	require.Empty(t, correct.night(t, t.Context(), dir, Range{To: 14}))
}

// An aging core returns wrong tokens once it has been used for many runs.
type aging struct {
	demux.Core
	resets int
}

func (a *aging) Reset(o demux.Options) {
	a.Core.Reset(o)
	a.resets++
}

func (a *aging) CopyFrom(src demux.Core) { a.Core.CopyFrom(src.(*aging).Core) }

func (a *aging) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := a.Core.Step(now, in)
	for i := range effects {
		if a.resets > 12 && effects[i].Outcome == demux.Granted {
			effects[i].Token++
		}
	}
	return effects
}
