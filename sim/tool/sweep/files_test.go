package sweep

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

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

func noComment(*Session, *replay.File, *sim.Result) string { return "" }

// planned returns a new sweep of the contended Spec into dir.
func planned(dir string, seeds Range) *Result {
	r := NewResult(contended, "", Flags{Seeds: seeds}, "")
	r.Dir = dir
	return r
}

// begin opens a Store for r and begins the sweep.
func (v version) begin(t *testing.T, r *Result) *Store {
	s, err := OpenStore(r)
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	r.Build = sim.Hash(v.source)
	require.NoError(t, s.Begin(v.client, noComment))
	return s
}

// sweep runs r and returns the findings in its result file. If ctx is done, the findings are not shrunk.
func (v version) sweep(t *testing.T, ctx context.Context, r *Result) []Finding {
	s := v.begin(t, r)
	defer s.Close()
	require.NoError(t, s.Replay(t.Context()))
	_, err := Run(t.Context(), Options{
		Spec: r.Spec, Known: r.Known, Seeds: r.Range(), Workers: 1, Adapter: v.client,
		Progress: func(total *Total) error {
			r.Sum = total.Sum
			return s.Checkpoint()
		},
	})
	require.NoError(t, err)
	require.NoError(t, s.Shrink(ctx, 1))
	r.Verdict = &Verdict{}
	require.NoError(t, s.Save())

	saved, err := ReadResult(r.Dir, s.number)
	require.NoError(t, err)
	require.Equal(t, Findings(r), Findings(saved))
	return Findings(saved)
}

func (v version) night(t *testing.T, ctx context.Context, dir string, seeds Range) []Finding {
	return v.sweep(t, ctx, planned(dir, seeds))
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
	require.False(t, load(t, findings[0].ReplayFile).Seeded)
	require.Equal(t, Unreadable, findings[1].Replay)
}

func TestFilesOfOneIDAreBounded(t *testing.T) {
	r := planned(t.TempDir(), Range{To: 1})
	s := correct.begin(t, r)
	r.addResult(&sim.Result{Spec: sim.Spec{Scenario: "calm"}, Verdict: sim.Violation, Property: "match"})
	for i := range filesPerIDMax + 1 {
		clear(s.files) // as if all files had passed
		require.NoError(t, s.saveSeeds())
		require.Equal(t, i == filesPerIDMax, r.Findings[0].ReplayFile == "")
	}
}

func TestFindingIsSavedImmediately(t *testing.T) {
	r := planned(t.TempDir(), Range{To: 10})
	s := busy.begin(t, r)
	require.NoError(t, s.Checkpoint())
	total, err := Run(t.Context(), Options{Spec: r.Spec, Seeds: r.Range(), Workers: 1, Adapter: busy.client})
	require.NoError(t, err)
	r.Sum = total.Sum
	s.savedAt = time.Now().Add(time.Hour)
	require.NoError(t, s.Checkpoint())

	saved, err := ReadResult(r.Dir, 1)
	require.NoError(t, err)
	file := load(t, Findings(saved)[0].ReplayFile)
	require.True(t, file.Seeded)
	require.Equal(t, r.Build, file.Build)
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

	busy.night(t, t.Context(), dir, Range{}) // No seed has to hit the finding again.
	require.False(t, load(t, name).Seeded)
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

// A failure that appears only after other runs has no replay file.
func TestFindingWithoutFileFailsOnlyItsOwnSweep(t *testing.T) {
	leaky := core.New(func(o demux.Options) (demux.Core, error) {
		m, err := demux.New(o)
		return &aging{Core: m}, err
	})
	leaky.Cost = 1000 // for small batches
	dir := t.TempDir()
	findings := version{10, leaky}.night(t, t.Context(), dir, Range{To: 16})
	require.Len(t, findings, 1)
	require.Empty(t, findings[0].ReplayFile)

	require.Empty(t, version{10, leaky}.night(t, t.Context(), dir, Range{To: 2})) // too short for the leak to show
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
