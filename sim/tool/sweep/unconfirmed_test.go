package sweep

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/sim"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/session"
)

// stoppedAfter leaves the directory of a sweep that was stopped after it saw the given failure.
func (v version) stoppedAfter(t *testing.T, plan *Plan, failure sim.Result) {
	r := plan.newResult()
	s := v.begin(t, r)
	defer s.close()
	r.addUnconfirmed(findingOf(&failure))
	require.NoError(t, s.checkpoint())

	require.Empty(t, r.Findings)
	require.True(t, Findings(r)[0].Fails())
	require.Equal(t, failure.ID(), load(t, Findings(r)[0].ReplayFile).ID())
}

// seedOf returns the result of a seed that fails or passes with busy, and whose successor fails.
func seedOf(t *testing.T, fails bool) sim.Result {
	runner := session.New(busy.client)
	run := func(seed uint64) sim.Result {
		res, err := runner.Run(seed, sim.Config{Spec: contended})
		require.NoError(t, err)
		return res
	}
	return run(seedtest.Find(t, 1000, "precedes a failing seed", func(seed uint64) bool {
		this, next := run(seed), run(seed+1)
		return this.Fails() == fails && next.Fails()
	}))
}

func replayNames(dir string) []string {
	names, _ := filepath.Glob(filepath.Join(dir, "*"+replayExt))
	return names
}

func TestUnconfirmedFailureThatDoesNotRecur(t *testing.T) {
	failure := seedOf(t, true)
	seeds := Range{From: failure.Seed, To: failure.Seed + 2}
	plan := PlanOf(t.TempDir(), contended, Flags{Seeds: seeds}, Inputs{Client: correct.built()})
	correct.stoppedAfter(t, plan, failure)

	r, err := plan.Run(t.Context())
	require.NoError(t, err)
	require.Empty(t, r.Unconfirmed)
	require.Equal(t, map[sim.Verdict]uint64{sim.Pass: 1, sim.Violation: 1}, r.Verdicts)
	findings := Findings(r)
	require.Len(t, findings, 1)
	require.Equal(t, "client-determinism:only-within-the-sweep", findings[0].ID)
	require.Contains(t, findings[0].Example.Evidence[1], failure.ID())
	require.Empty(t, replayNames(plan.Dir))
}

// The search for a crash's step may be interrupted, and no recording is shorter than step 0.
func TestDrawsReplaceTheSeedOfAnUnconfirmedFailure(t *testing.T) {
	once := seedOf(t, false)
	flags := Flags{Seeds: Range{From: once.Seed, To: once.Seed + 2}}
	want := busy.night(t, t.TempDir(), flags.Seeds)[0]
	once.Verdict, once.Property, once.Symptom, once.Step = sim.Violation, want.Example.Property, want.Example.Symptom, 0

	plan := PlanOf(t.TempDir(), contended, flags, Inputs{Client: busy.built()})
	busy.stoppedAfter(t, plan, once)
	_, err := plan.Run(t.Context())
	require.NoError(t, err)
	name := filepath.Join(plan.Dir, filepath.Base(want.ReplayFile))
	require.Equal(t, []string{name}, replayNames(plan.Dir))
	require.Equal(t, load(t, want.ReplayFile), load(t, name))
}

func TestTimeLimitLeavesNothingUnconfirmed(t *testing.T) {
	failure := seedOf(t, true)
	failure.Seed += 3
	synctest.Test(t, func(t *testing.T) {
		slowly := version{1, slow(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			time.Sleep(time.Second)
			return m.Step(now, in)
		})}
		flags := Flags{Seeds: Range{From: failure.Seed - 3, To: failure.Seed + 9}, For: time.Second}
		plan := PlanOf(t.TempDir(), contended, flags, Inputs{Client: slowly.built()})
		slowly.stoppedAfter(t, plan, failure)

		r, err := plan.Run(t.Context())
		require.NoError(t, err)
		require.Empty(t, r.Unconfirmed)
		require.Equal(t, map[sim.Verdict]uint64{sim.Pass: 3, sim.Violation: 1}, r.Verdicts)
	})
}

func TestFileThatFailedBeforeAStopStillCounts(t *testing.T) {
	for _, isDeleted := range []bool{false, true} {
		dir, found := withFinding(t)
		s := busy.begin(t, planned(dir, Range{}))
		require.NoError(t, s.replay(t.Context()))
		require.NoError(t, s.close())
		if isDeleted {
			require.NoError(t, os.Remove(found.ReplayFile))
		}

		findings := version{busy.source, correct.client}.night(t, dir, Range{})
		require.Len(t, findings, 1)
		require.True(t, findings[0].Fails())
	}
}

func TestSweepThatEndsEarlyKeepsOnlyNewFailuresUnconfirmed(t *testing.T) {
	failure := seedOf(t, true)
	flags := Flags{Seeds: Range{From: failure.Seed, To: failure.Seed + 9}, FindingsMax: 1}
	failure.Seed += 8
	for symptom, want := range map[string]int{failure.Symptom: 0, "other": 1} {
		failure.Symptom = symptom
		plan := PlanOf(t.TempDir(), contended, flags, Inputs{Client: busy.built()})
		busy.stoppedAfter(t, plan, failure)

		r, err := plan.Run(t.Context())
		require.NoError(t, err)
		require.ErrorIs(t, r.Stopped, ErrFindingsMax)
		require.Len(t, r.Unconfirmed, want)
		require.Len(t, Findings(r), 1+want)
		require.Len(t, replayNames(plan.Dir), 1+want)
	}
}

func TestAbandonedBatchBehindAnotherKeepsItsFailures(t *testing.T) {
	abandoned := Sum{UnconfirmedCrash: "exit status 7"}
	abandoned.addUnconfirmed(findingOf(&sim.Result{Seed: 9, Verdict: sim.Violation, Property: "match"}))
	s := &scheduler{ahead: map[uint64]outcome{8: {sum: abandoned}}}
	s.keepFindingsAhead()
	require.Equal(t, abandoned.Unconfirmed, s.total.Unconfirmed)
	require.Equal(t, abandoned.UnconfirmedCrash, s.total.UnconfirmedCrash)
}

// A run may crash after it has failed a check, which then takes precedence.
func TestUnconfirmedFailureThatGetsAnotherID(t *testing.T) {
	failure := seedOf(t, true)
	failure.Symptom = "other"
	flags := Flags{Seeds: Range{From: failure.Seed, To: failure.Seed + 1}}
	plan := PlanOf(t.TempDir(), contended, flags, Inputs{Client: busy.built()})
	busy.stoppedAfter(t, plan, failure)

	r, err := plan.Run(t.Context())
	require.NoError(t, err)
	require.Empty(t, r.Replayed)
	require.True(t, r.Findings[0].Shrunk)
	require.Equal(t, []string{Findings(r)[0].ReplayFile}, replayNames(plan.Dir))
}
