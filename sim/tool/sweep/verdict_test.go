package sweep

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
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
	c := Total{Scenario: spec.Mix, Known: "leak",
		Seeds: 10_000, Verdicts: map[sim.Verdict]uint64{sim.Pass: 10_000},
		Probes: map[string]uint64{"match/acquire": 0}, Violations: map[string]Occurrences{"leak": {Runs: 1}}}
	require.Equal(t, []string{"match/acquire"}, c.NotCovered())
}

// replayDir returns the failing findings after a sweep of no seeds has replayed the files in dir.
func replayDir(t *testing.T, dir string, v version, known spec.Known) (failing []Finding) {
	for _, f := range v.sweep(t, dir, Range{}, known) {
		if f.Fails() {
			failing = append(failing, f)
		}
	}
	return failing
}

func TestFailureOfFuzzedRunBecomesAFinding(t *testing.T) {
	// Without draws, the file's own run makes no call.
	fixed := &replay.File{Scenario: "calm", Verdict: sim.Violation, Property: "stall", Step: 1000}
	buggy := version{4, slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		if in.Kind == demux.InputRelease {
			panic("bug")
		}
		return m.Step(now, in)
	})}
	r := MustReplay(t, session.New(buggy.client), fixed)
	require.Equal(t, session.NotReproduced, r.State)
	require.True(t, r.Fails())

	dir := t.TempDir()
	require.NoError(t, fixed.Save(filepath.Join(dir, "fixed.replay")))
	require.Empty(t, replayDir(t, dir, buggy, spec.Known(r.Result.ID())))
	for range 2 { // The second sweep must not save the failure again.
		findings := replayDir(t, dir, buggy, "")
		require.Len(t, findings, len(r.Others))
		again := MustReplay(t, session.New(buggy.client), load(t, findings[0].ReplayFile))
		require.Equal(t, session.StillFails, again.State)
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

func TestTooFrequentNeedsTenRunsAndThreeTimesTheRate(t *testing.T) {
	tooFrequent := func(known spec.Known, runs uint64) bool {
		total := Total{Known: known, Seeds: 100}
		total.addViolation("match", Occurrences{Runs: runs})
		total.applyKnown()
		return total.TooFrequent("match")
	}
	require.False(t, tooFrequent("match=10%", 30))
	require.True(t, tooFrequent("match=10%", 31))
	require.False(t, tooFrequent("match=1%", 9))
	require.True(t, tooFrequent("match=1%", 10))
}

func TestOneShardCannotAcceptAViolationForAnother(t *testing.T) {
	for _, shards := range [][]bool{{true, false}, {false, true}} {
		var sum Sum
		for _, accepted := range shards {
			sum.Add(&Sum{Violations: map[string]Occurrences{"match": {Runs: 10, Accepted: accepted}}})
		}
		require.Equal(t, []string{"match"}, sum.NewViolations())
	}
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
	o := Options{Scenario: "calm", Ops: 8, Seeds: Range{To: 3}, Workers: 1, Adapter: randomTokens}
	total, err := Run(t.Context(), o)
	require.NoError(t, err)
	o.Known = spec.KnownOf(slices.DeleteFunc(total.ViolationIDs(), property.NeedsRepeat)...)
	total, err = Run(t.Context(), o)
	require.NoError(t, err)
	require.NotEmpty(t, total.Findings)
}

func TestAcceptedFileHidesNoLaterFailure(t *testing.T) {
	dir, found := withFinding(t)
	require.Empty(t, replayDir(t, dir, version{4, busy.client}, "register-first,values"))

	findings := replayDir(t, dir, version{5, panicsAtClose(demuxtest.BusyForTimedOut)}, spec.Known(found.ID))
	require.Len(t, findings, 1)
	require.Equal(t, "panic", findings[0].Example.Property)
	require.NotEqual(t, found.ReplayFile, findings[0].ReplayFile)
	require.EqualValues(t, found.ID, findings[0].ReplayKnown, "the new file's run passes through the accepted failure")
}

func TestAcceptedFileIsStillFuzzed(t *testing.T) {
	// Without draws, the file's own run makes no call. Its fuzzed runs break the same rule in another way.
	spec := contended
	spec.Faults = "caller.forget=1"
	old := &replay.File{Spec: spec, Verdict: sim.Violation, Property: "values", Symptom: "a:b", Step: 1000}
	s := session.New(busy.client)
	s.Known = "values:a:b"
	r := MustReplay(t, s, old)
	require.Equal(t, session.Accepted, r.State)
	require.True(t, slices.ContainsFunc(r.Others, func(other replay.Recording) bool {
		return other.Result.ID() == "values:outcome-reached.busy:reply-read"
	}))
}
