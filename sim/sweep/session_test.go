package sweep_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
	"ticketing/sim/spec"
	"ticketing/sim/sweep"
)

// failing records a run of more than 20 steps that fails on s.
func failing(t *testing.T, s *sweep.Session) *replay.File {
	for seed := range uint64(100) {
		file, res, err := replay.Record(s, seed, sim.Config{Spec: sim.Spec{Scenario: "capacity"}})
		require.NoError(t, err)
		if res.Verdict == sim.Violation && res.Step > 20 {
			return file
		}
	}
	t.Fatal("no seed fails")
	return nil
}

func TestFailureIsShrunkAndExplained(t *testing.T) {
	slow := *buggy
	slow.Cost = 100 // a small budget suffices
	s := sweep.NewSession(&slow)
	long := failing(t, s)
	short, _, err := s.Shrink(context.Background(), long)
	require.NoError(t, err)
	require.Less(t, short.Step, long.Step)
	require.Equal(t, long.Property, short.Property)
	require.Equal(t, long.Symptom, short.Symptom)
	require.Contains(t, timeline.Of(s, short).Text(), "  1. ")

	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	same, minimal, err := s.Shrink(canceled, long)
	require.NoError(t, err)
	require.False(t, minimal)
	require.Equal(t, long.Step, same.Step)
}

func TestShrinkRejectsPassingRun(t *testing.T) {
	s := sweep.NewSession(nil)
	file, _, err := replay.Record(s, 1, sim.Config{})
	require.NoError(t, err)
	_, _, err = s.Shrink(context.Background(), file)
	require.EqualError(t, err, "the run passes, so there is nothing to shrink")
}

func TestReplayStates(t *testing.T) {
	correct, buggy := sweep.NewSession(nil), sweep.NewSession(buggy)
	bad := failing(t, buggy)
	good, _, err := replay.Record(correct, bad.Seed, sim.Config{Spec: sim.Spec{Scenario: bad.Scenario}})
	require.NoError(t, err)
	require.Equal(t, sweep.StillFails, buggy.Replay(bad, sim.Config{}).State)
	require.Equal(t, sweep.Passes, correct.Replay(bad, sim.Config{}).State)
	require.Equal(t, sweep.Passes, correct.Replay(good, sim.Config{}).State)
	require.Equal(t, sweep.FailsDifferently, buggy.Replay(good, sim.Config{}).State)

	for seed := uint64(0); ; seed++ {
		file, res, err := replay.Record(correct, seed, sim.Config{Spec: sim.Spec{Scenario: "token-from-backup"}})
		require.NoError(t, err)
		if res.Verdict == sim.Assumption {
			state := correct.Replay(file, sim.Config{}).State
			require.Equal(t, sweep.Passes, state, "the scenario breaks this assumption on purpose")
			break
		}
	}

	other := *bad
	other.Symptom = "another one"
	require.Equal(t, sweep.FailsDifferently, buggy.Replay(&other, sim.Config{}).State)

	other = *bad // Drop a draw, as if the simulator had gained one since the recording.
	other.Draws = append(bad.Draws[:len(bad.Draws)/2:len(bad.Draws)/2], bad.Draws[len(bad.Draws)/2+1:]...)
	ran := correct.Replay(&other, sim.Config{})
	require.Equal(t, sweep.Diverged, ran.State)
	require.Contains(t, ran.Why, "the recording has")
}

// buggySimulator returns an adapter that panics while the parameters of a run are drawn, outside any client.
func buggySimulator() *adapter.Adapter {
	a := *core.Default
	a.Traits = func(any) trace.Traits { panic("simulator bug") }
	return &a
}

func TestSimulatorPanicIsInternalError(t *testing.T) {
	o := sweep.Options{Spec: sim.Spec{Scenario: "calm"}, Seeds: sweep.Range{From: 127, To: 128}, Workers: 1}
	o.Adapter = buggySimulator()
	total, _ := run(o)
	require.Len(t, total.Findings, 1)
	require.Equal(t, "simulator-panic", total.Findings[0].Example.Property)
	require.Equal(t, sim.InternalError, total.Findings[0].Example.Verdict)
}

// A panic of the simulator yields a valid replay file, even if the scenario was given as the mix.
func TestSimulatorPanicIsReplayable(t *testing.T) {
	s := sweep.NewSession(buggySimulator())
	for _, scenario := range []string{"", spec.Mix, "calm"} {
		file, res, err := replay.Record(s, 1, sim.Config{Spec: sim.Spec{Scenario: scenario}})
		require.NoError(t, err)
		require.Equal(t, "simulator-panic", res.Property)
		require.Equal(t, "session-test-go", res.Symptom)

		again, err := replay.Parse(file.Text())
		require.NoError(t, err)
		require.Equal(t, sweep.StillFails, s.Replay(again, sim.Config{}).State)
	}
}

func TestSessionsOfOtherClients(t *testing.T) {
	guest := *core.Default
	guest.Name, guest.Build = "./guest", 1
	ours, theirs := sweep.NewSession(nil), sweep.NewSession(&guest)
	require.NotEqual(t, ours.Build(), theirs.Build())

	file, _, err := replay.Record(theirs, 1, sim.Config{})
	require.NoError(t, err)
	require.Contains(t, string(file.Text()), "\nclient ./guest\n")
	require.Equal(t, sweep.Passes, theirs.Replay(file, sim.Config{}).State)
	require.Equal(t, sweep.Diverged, ours.Replay(file, sim.Config{}).State)
}

func TestInvalidConfigIsAnError(t *testing.T) {
	for _, s := range []sim.Spec{{Scenario: "nonsense"}, {Nodes: 6}, {Client: "full"}} {
		_, err := sweep.NewSession(nil).Run(1, sim.Config{Spec: s})
		require.Error(t, err, "%+v", s)
	}
	_, err := sweep.NewSession(&adapter.Adapter{New: core.Default.New}).Run(1, sim.Config{})
	require.ErrorContains(t, err, "Traits")
}
