package sweep

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
)

func TestSweepWithoutEvidenceIsUnknown(t *testing.T) {
	refusesAll := slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		if in.Kind == demux.InputAcquire {
			return []demux.Effect{{Kind: demux.EffectComplete, Op: in.Op, Outcome: demux.NotSent}}
		}
		return m.Step(now, in)
	})
	s := sim.Spec{Scenario: "calm", Ops: 8, Checks: spec.CheckLinearizability}
	total, err := Run(t.Context(), Options{Spec: s, Seeds: Range{To: 5}, Workers: 1, Adapter: refusesAll})
	require.NoError(t, err)
	require.Zero(t, total.Failed())
	want := Shortfall{sim.Unknown, s.Label() + ": no seed exercised the checks for linearizability"}
	require.Equal(t, []Shortfall{want}, total.Shortfalls())

	total.Checks = 0
	require.Empty(t, total.Shortfalls(), "a short sweep with the default checks")
	total.Seeds, total.Verdicts[sim.Pass] = shortSweepSeeds, shortSweepSeeds
	require.NotEmpty(t, total.Shortfalls())
}

func TestKnownViolationKeepsCoverageProbes(t *testing.T) {
	c := Chunk{Spec: sim.Spec{Scenario: spec.Mix, Known: "leak"}, Sum: Sum{
		Seeds: 10_000, Verdicts: map[sim.Verdict]uint64{sim.Pass: 10_000},
		Probes: map[string]uint64{"match/acquire": 0}, Violations: map[string]Occurrences{"leak": {Runs: 1}},
	}}
	require.Equal(t, []string{"match/acquire"}, c.NotCovered())
}

// replayDir returns the failing findings after a sweep of no seeds has replayed the files in dir.
func replayDir(t *testing.T, dir string, v version, known spec.Known) (failing []Finding) {
	s, err := OpenStore(dir, v.client, noComment)
	require.NoError(t, err)
	defer s.Close()
	_, err = s.Begin(Plan{Build: sim.Hash(v.source), Spec: sim.Spec{Scenario: "calm", Known: known}}, false)
	require.NoError(t, err)
	for _, f := range merged(t, dir).Findings() {
		if f.Fails() {
			failing = append(failing, f)
		}
	}
	return failing
}

func TestFailureOfFuzzedRunBecomesAFinding(t *testing.T) {
	// Without draws, the file's own run makes no call.
	fixed := &replay.File{Spec: sim.Spec{Scenario: "calm"}, Verdict: sim.Violation, Property: "stall", Step: 1000}
	buggy := version{4, slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		if in.Kind == demux.InputRelease {
			panic("bug")
		}
		return m.Step(now, in)
	})}
	r := NewSession(buggy.client).Replay(fixed, false)
	require.Equal(t, NotReproduced, r.State)
	require.True(t, r.Fails())

	dir := t.TempDir()
	require.NoError(t, fixed.Save(filepath.Join(dir, "fixed.replay")))
	require.Empty(t, replayDir(t, dir, buggy, spec.Known(r.Result.ID())))
	for range 2 { // The second sweep must not save the failure again.
		findings := replayDir(t, dir, buggy, "")
		require.Len(t, findings, len(r.Others))
		again := NewSession(buggy.client).Replay(load(t, findings[0].ReplayFile), false)
		require.Equal(t, StillFails, again.State)
		require.Equal(t, findings[0].ID, again.Result.ID())

		names, _ := filepath.Glob(filepath.Join(dir, "*"+replayExt))
		require.Len(t, names, 1+len(r.Others))
	}
	require.Empty(t, replayDir(t, dir, correct, ""))
}

func panicsAtClose(step demuxtest.Step) *adapter.Adapter {
	return slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		if in.Kind == demux.InputClose {
			panic("bug")
		}
		return step(m, now, in)
	})
}

func TestSecondaryViolationOutlivesTheFirst(t *testing.T) {
	_, example := withFinding(t)
	seed, dir := example.Example.Seed, t.TempDir()
	first := version{4, panicsAtClose(demuxtest.BusyForTimedOut)}.night(t, t.Context(), dir, Range{seed, seed + 1})
	require.Len(t, first, 1)
	require.Equal(t, example.ID, first[0].ID)
	require.NoError(t, os.Remove(first[0].ReplayFile)) // Its replay would find the panic too.

	second := replayDir(t, dir, version{5, panicsAtClose(demux.Core.Step)}, "")
	require.Len(t, second, 1)
	require.Equal(t, "panic", second[0].Example.Property)
	require.Empty(t, replayDir(t, dir, correct, ""))
}

func TestNondeterminismBehindAViolationIsNotAccepted(t *testing.T) {
	token := uint64(1 << 40)
	randomTokens := slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		effects := m.Step(now, in)
		for i := range effects {
			if token++; effects[i].Outcome == demux.Granted {
				effects[i].Token = token
			}
		}
		return effects
	})
	s := sim.Spec{Scenario: "calm", Ops: 8}
	total, err := Run(t.Context(), Options{Spec: s, Seeds: Range{To: 3}, Workers: 1, Adapter: randomTokens})
	require.NoError(t, err)
	require.False(t, total.Findings[0].acceptedBy(spec.KnownOf(total.ViolationIDs()...)))
}

func TestAcceptedFileHidesNoLaterFailure(t *testing.T) {
	dir, found := withFinding(t)
	require.Empty(t, replayDir(t, dir, version{4, busy.client}, "register-first,values"))

	findings := replayDir(t, dir, version{5, panicsAtClose(demuxtest.BusyForTimedOut)}, spec.Known(found.ID))
	require.Len(t, findings, 1)
	require.Equal(t, "panic", findings[0].Example.Property)
}

func TestFuzzedRunsOutlastALateFailure(t *testing.T) {
	late := &replay.File{Spec: sim.Spec{Scenario: "calm"}, Verdict: sim.Violation, Step: 500_000, Seeded: true}
	x := NewSession(nil).newSearch(late, &Replayed{Recording: Recording{File: late}}, nil)
	_, c := x.fuzzedRun(1)
	require.Greater(t, c.StepsMax, late.Step)
	require.Nil(t, c.Source, "only a seed can reproduce a run of this length")
}
