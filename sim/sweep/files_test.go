package sweep

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/replay"
)

// A version is a client with the hash of the program that contains it.
type version struct {
	program sim.Hash
	client  *adapter.Adapter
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

func slow(step func(demux.Core, demux.Time, *demux.Input) []demux.Effect) *adapter.Adapter {
	a := core.New(demuxtest.New(step))
	a.Cost = 1000 // for little shrinking
	return a
}

// night sweeps into dir, and returns the findings that a report reads from there.
func (v version) night(t *testing.T, ctx context.Context, dir string, seeds Range) []Finding {
	s, err := OpenStore(dir, v.client, noComment)
	require.NoError(t, err)
	defer s.Close()
	p := Plan{Program: v.program, Spec: sim.Spec{Scenario: "calm", Ops: 16}, Seeds: seeds}
	p.Build = NewSession(nil).Build()
	skip, err := s.Begin(p, false)
	require.NoError(t, err)
	o := Options{Spec: p.Spec, Seeds: seeds, Skip: skip, Workers: 1, Adapter: v.client, Chunk: s.AddChunk}
	_, err = Run(t.Context(), o)
	require.NoError(t, err)
	require.NoError(t, s.End(ctx, 1))

	r, err := ReadResults(dir)
	require.NoError(t, err)
	require.Equal(t, s.Findings(), r.Findings())
	return r.Findings()
}

// withFinding returns a directory in which busy has failed, and that finding.
func withFinding(t *testing.T) (dir string, f Finding) {
	dir = t.TempDir()
	findings := busy.night(t, t.Context(), dir, Range{To: 20})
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
	require.True(t, saved.Shrunk)
	require.Equal(t, found.ID, saved.ID())

	for _, night := range []struct {
		version
		want ReplayState
	}{{version{4, busy.client}, StillFails}, {correct, Passes}, {version{5, busy.client}, StillFails}} {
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

// diverge edits a replay file as if the simulator had come to draw differently.
func diverge(t *testing.T, name string) *replay.File {
	file := load(t, name)
	for i := range file.Draws {
		file.Draws[i].Name += "-renamed"
	}
	require.NoError(t, file.Save(name))
	return file
}

func TestStaleFindingIsArchivedByCleanSeeds(t *testing.T) {
	dir, found := withFinding(t)
	file := diverge(t, found.ReplayFile)
	needed := 10 * 20 / found.Runs
	stateAfter := func(v version, seeds Range) Finding {
		findings := v.night(t, t.Context(), dir, seeds)
		f := findings[slices.IndexFunc(findings, func(f Finding) bool { return f.ID == found.ID })]
		require.Equal(t, Diverged, f.Replay)
		require.False(t, f.Fails())
		return f
	}

	f := stateAfter(correct, Range{To: needed - 1})
	require.False(t, f.Archived())
	f = stateAfter(version{4, correct.client}, Range{To: needed - 1})
	require.False(t, f.Archived(), "the same seeds are no further evidence")

	// A sweep that fails otherwise is not clean.
	s := open(t, dir)
	p := Plan{Program: 5, Spec: sim.Spec{Scenario: "calm", Ops: 16}}
	_, err := s.Begin(p, false)
	require.NoError(t, err)
	require.NoError(t, s.AddChunk(&Chunk{Spec: p.Spec, First: 1000, Sum: Sum{Seeds: 1000}}))
	require.NoError(t, s.End(t.Context(), 1))
	require.False(t, s.Findings()[0].Archived())
	require.NoError(t, s.Close())

	f = stateAfter(version{6, correct.client}, Range{From: needed - 1, To: needed})
	require.True(t, f.Archived())
	require.Equal(t, file, load(t, f.ReplayFile))
	require.Empty(t, correct.night(t, t.Context(), dir, Range{}), "it is listed only once as archived")
}

func TestNewHitArchivesFileThatNoLongerFails(t *testing.T) {
	dir, found := withFinding(t)
	old := diverge(t, found.ReplayFile)

	findings := version{4, busy.client}.night(t, t.Context(), dir, Range{To: 20})
	require.Len(t, findings, 1)
	require.Equal(t, StillFails, NewSession(busy.client).Replay(load(t, findings[0].ReplayFile), sim.Config{}).State)
	archived, _ := filepath.Glob(filepath.Join(dir, "*"+archivedExt))
	require.Len(t, archived, 1)
	require.Equal(t, old, load(t, archived[0]))
}

func TestKilledSweepKeepsSeedAndBuild(t *testing.T) {
	s, err := OpenStore(t.TempDir(), busy.client, noComment)
	require.NoError(t, err)
	defer s.Close()
	p := Plan{Build: 7, Spec: sim.Spec{Scenario: "calm", Ops: 16}, Seeds: Range{To: 20}}
	_, err = s.Begin(p, false)
	require.NoError(t, err)
	o := Options{Spec: p.Spec, Seeds: p.Seeds, Workers: 1, Adapter: busy.client, Chunk: s.AddChunk}
	total, err := Run(t.Context(), o)
	require.NoError(t, err)

	file := load(t, replayFileName(s.dir, &total.Findings[0].Example))
	require.True(t, file.Seeded)
	require.Equal(t, p.Build, file.Build)
	require.Equal(t, StillFails, NewSession(busy.client).Replay(file, sim.Config{}).State)
}

func TestInterruptedSweepIsShrunkByTheNext(t *testing.T) {
	dir := t.TempDir()
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	name := busy.night(t, interrupted, dir, Range{To: 20})[0].ReplayFile
	require.NotEmpty(t, load(t, name).Draws)
	require.False(t, load(t, name).Shrunk)

	busy.night(t, t.Context(), dir, Range{To: 20})
	require.True(t, load(t, name).Shrunk)

	require.NoError(t, os.Remove(name))
	busy.night(t, t.Context(), dir, Range{To: 20})
	require.True(t, load(t, name).Shrunk, "the log still has the finding")
}

func TestRanking(t *testing.T) {
	violation := sim.Result{Verdict: sim.Violation}
	want := []Finding{
		{ID: "frequent", Runs: 5, Example: violation},
		{ID: "rare", Runs: 1, Example: violation},
		{ID: "forged", Runs: 90, FaultyServer: true, Example: violation},
		{ID: "earlier", Replay: StillFails, Example: violation},
		{ID: "limit", Runs: 99, Example: sim.Result{Verdict: sim.Unknown}},
		{ID: "stale", Replay: Diverged, Example: violation},
		{ID: "archived", Replay: Diverged, ReplayFile: "a" + archivedExt, Example: violation},
		{ID: "fixed", Replay: Passes, Example: violation},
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
