package sweep_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// failing is a case of the wrong client.
func failing(t *testing.T, s *sweep.Session) *replay.File {
	for seed := range uint64(100) {
		c, res, err := replay.Record(s, seed, sim.Config{Scenario: "capacity"})
		require.NoError(t, err)
		if res.Verdict == sim.Violation && res.Step > 20 {
			return c
		}
	}
	t.Fatal("no seed fails")
	return nil
}

func TestFailureIsShrunkAndExplained(t *testing.T) {
	s := sweep.NewSession(wrong)
	long := failing(t, s)
	short, _, err := s.Shrink(context.Background(), long)
	require.NoError(t, err)
	require.Less(t, short.Step, long.Step)
	require.Equal(t, long.Property, short.Property)
	require.Equal(t, long.Symptom, short.Symptom)
	require.NotEmpty(t, long.Symptom)
	require.Contains(t, timeline.Of(s, short).Text(), "  1. ")

	odds := s.FindCause(context.Background(), short)
	require.Equal(t, int64(0), odds[0].Step)
	require.False(t, odds[0].Turn)

	ended, cancel := context.WithCancel(context.Background())
	cancel()
	same, minimal, err := s.Shrink(ended, long)
	require.NoError(t, err)
	require.False(t, minimal)
	require.Equal(t, long.Step, same.Step)
}

func TestWhatPassesIsNotShrunk(t *testing.T) {
	s := sweep.NewSession(sim.NewRunner)
	c, _, err := replay.Record(s, 1, sim.Config{})
	require.NoError(t, err)
	_, _, err = s.Shrink(context.Background(), c)
	require.EqualError(t, err, "the run passes, so there is nothing to shrink")
}

func TestStatesOfACase(t *testing.T) {
	right, wrong := sweep.NewSession(sim.NewRunner), sweep.NewSession(wrong)
	bad := failing(t, wrong)
	good, _, err := replay.Record(right, bad.Seed, sim.Config{Scenario: bad.Scenario})
	require.NoError(t, err)
	require.Equal(t, sweep.StillFails, wrong.Replay(bad, sim.Config{}).State)
	require.Equal(t, sweep.Passes, right.Replay(bad, sim.Config{}).State)
	require.Equal(t, sweep.Passes, right.Replay(good, sim.Config{}).State)
	require.Equal(t, sweep.FailsOtherwise, wrong.Replay(good, sim.Config{}).State)

	for seed := uint64(0); ; seed++ {
		c, res, err := replay.Record(right, seed, sim.Config{Scenario: "token-from-backup"})
		require.NoError(t, err)
		if res.Verdict == sim.Assumption {
			state := right.Replay(c, sim.Config{}).State
			require.Equal(t, sweep.Passes, state, "the scenario is there to show it")
			break
		}
	}

	other := *bad
	other.Symptom = "another one"
	require.Equal(t, sweep.FailsOtherwise, wrong.Replay(&other, sim.Config{}).State)

	other = *bad // as if the worlds of this build asked other questions
	other.Draws = append(bad.Draws[:len(bad.Draws)/2:len(bad.Draws)/2], bad.Draws[len(bad.Draws)/2+1:]...)
	ran := right.Replay(&other, sim.Config{})
	require.Equal(t, sweep.Diverged, ran.State)
	require.Contains(t, ran.Why, "the recording has")
}

func TestFaultsOfTheTool(t *testing.T) {
	forgot := false
	for want, step := range map[string]demuxtest.Step{
		// One acquire in the life of the process is forgotten.
		sweep.Nondeterminism: func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			if in.Kind == demux.InputAcquire && !forgot {
				forgot = true
				return nil
			}
			return core.Step(now, in)
		},
		sweep.ToolPanic: func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
			if in.Kind == demux.InputOpened {
				panic("a bug of the tool")
			}
			return core.Step(now, in)
		},
	} {
		o := sweep.Options{Scenario: "calm", Seeds: sweep.Range{From: 127, To: 128}, Workers: 1}
		o.NewRunner = func() *sim.Runner { return sim.NewRunnerOf(demuxtest.New(step)) }
		total, _ := run(o)
		require.NotEmpty(t, total.Findings, want)
		require.Equal(t, want, total.Findings[0].Example.Property)
		require.Equal(t, sim.InternalError, total.Findings[0].Example.Verdict)
		require.Equal(t, 1, total.Signatures())
		require.Len(t, total.Findings[0].Example.Evidence, 2)
	}
}

// The seed of a world in which the simulator panics makes a case, whatever the scenario was called.
func TestPanicOfTheToolMakesACase(t *testing.T) {
	s := sweep.NewSession(func() *sim.Runner {
		return sim.NewRunnerOf(func(demux.Options) (demux.Core, error) { panic("a bug of the tool") })
	})
	for _, scenario := range []string{"", sim.Mix, "calm"} {
		c, res, err := replay.Record(s, 1, sim.Config{Scenario: scenario})
		require.NoError(t, err)
		require.Equal(t, sweep.ToolPanic, res.Property)
		again, err := replay.Parse(c.Text())
		require.NoError(t, err)
		require.Equal(t, sweep.StillFails, s.Replay(again, sim.Config{}).State)
	}
}

func TestEndlessLoop(t *testing.T) {
	defer func(cpu time.Duration, memory uint64) {
		sweep.StepCPU, sweep.StepMemory = cpu, memory
	}(sweep.StepCPU, sweep.StepMemory)
	for name, c := range map[string]struct {
		cpu    time.Duration
		memory uint64
		loop   func(hoard *[][]byte)
	}{
		"time": {50 * time.Millisecond, 1 << 40, func(*[][]byte) {}},
		"memory": {time.Hour, 32 << 20, func(hoard *[][]byte) {
			*hoard = append(*hoard, make([]byte, 1<<18))
			time.Sleep(time.Millisecond)
		}},
	} {
		sweep.StepCPU, sweep.StepMemory = c.cpu, c.memory
		var tested atomic.Bool // ends the loops
		o := sweep.Options{Scenario: "cancel-storm", Seeds: sweep.Range{To: 4096}, Workers: 1}
		o.NewRunner = func() *sim.Runner {
			return sim.NewRunnerOf(demuxtest.New(
				func(core demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
					var hoard [][]byte
					for in.Kind == demux.InputCancel && !tested.Load() {
						c.loop(&hoard)
					}
					return core.Step(now, in)
				}))
		}
		total, err := sweep.Run(context.Background(), o)
		require.ErrorIs(t, err, sweep.ErrHang)
		require.Equal(t, 1, total.Signatures())
		f := total.Findings[0]
		require.Equal(t, "violation hang", f.Signature, name)
		require.Equal(t, "cancel-storm", f.Example.Scenario)
		require.Contains(t, f.Example.Evidence[1], "at ticketing/client/demux")

		again := sim.Config{Scenario: "cancel-storm"}
		bad, res, err := replay.Record(sweep.NewSession(o.NewRunner), f.Example.Seed, again)
		require.NoError(t, err)
		require.Equal(t, f.Example.Step, res.Step)
		state := sweep.NewSession(sim.NewRunner).Replay(bad, sim.Config{}).State
		require.Equal(t, sweep.Passes, state, "the client that ships")
		tested.Store(true)
	}
}
