package session_test

import (
	"context"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

var newBuggyCore = demuxtest.New(demuxtest.BusyForTimedOut)

var buggy = core.New(newBuggyCore)

func investigate(t *testing.T, s *session.Session, r session.Request) session.Account {
	account, err := s.Investigate(t.Context(), r)
	require.NoError(t, err)
	return account
}

func mustReplay(t *testing.T, s *session.Session, f *replay.File) session.Account {
	return investigate(t, s, session.Request{File: f})
}

// record returns the recording and the result of one seed.
func record(t *testing.T, s *session.Session, seed uint64, spec sim.Spec) (*replay.File, sim.Result) {
	run := investigate(t, s, session.Request{Seed: seed, Spec: spec, Record: true})
	return run.File, run.Result
}

// contended makes an acquire time out in most runs, which exposes the buggy core.
var contended = sim.Spec{Scenario: "capacity", Callers: 8, Keys: 1, Ops: 64}

// failing records a run that fails on s, late enough to leave something to shrink.
func failing(t *testing.T, s *session.Session) (file *replay.File) {
	seedtest.Find(t, 1000, "fails after step 100", func(seed uint64) bool {
		file, _ = record(t, s, seed, contended)
		return file.Verdict == sim.Violation && file.Step > 100
	})
	return file
}

// frugal returns a session that spends few steps on shrinking and on fuzzed runs.
func frugal(a *adapter.Adapter) *session.Session {
	slow := *a
	slow.Cost = 100
	return session.New(&slow)
}

func TestFailureIsShrunkAndExplained(t *testing.T) {
	s := frugal(buggy)
	long := failing(t, s)
	short := investigate(t, s, session.Request{File: long, Shrink: 1})
	require.Less(t, short.File.Step, long.Step)
	require.Equal(t, long.Property, short.File.Property)
	require.Equal(t, long.Symptom, short.File.Symptom)
	require.Contains(t, short.Timeline.Text(), " calls acquire: ")

	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	same, err := s.Investigate(canceled, session.Request{File: long, Shrink: 1})
	require.NoError(t, err)
	require.Contains(t, same.Timeline.Run.ShrinkNote, "stopped early")
	require.Equal(t, long.Step, same.File.Step)
}

// A client can leave state in a package variable that makes a later, shorter run fail.
func TestShrinkKeepsTheOriginalIfTheShorterRunPassesAlone(t *testing.T) {
	grants := 0 // in this process
	leaky := core.New(demuxtest.New(func(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		effects := m.Step(now, in)
		for i := range effects {
			if effects[i].Outcome != demux.Granted {
				continue
			}
			if grants++; grants >= 3 {
				effects[i].Token++
			}
		}
		return effects
	}))
	s := frugal(session.Isolate(leaky, "-test.run=^"+t.Name()+"$"))
	defer s.Close()

	seedtest.Find(t, 100, "shrinks to a run that passes alone", func(seed uint64) bool {
		s.Close() // Start each job in a new process.
		long, res := record(t, s, seed, sim.Spec{Scenario: "calm", Ops: 16, Clients: 1, Callers: 1})
		if !res.Fails() {
			return false
		}
		s.Close()
		run := investigate(t, s, session.Request{Seen: &replay.Recording{File: long, Result: res}, Shrink: 1})
		return strings.Contains(run.Timeline.Run.ShrinkNote, "is not shrunk") && slices.Equal(long.Draws, run.File.Draws)
	})
}

// A greedy client runs out of memory at its start, if its function says so.
type greedy struct {
	adapter.Client
	exhausts func() bool
}

func (c greedy) Start(now trace.Time, s *adapter.Setup) error {
	if c.exhausts() {
		return &trace.Failure{Property: adapter.PropertyPanic, OutOfMemory: true}
	}
	return c.Client.Start(now, s)
}

// A run that exhausts memory takes about a second, however few steps it has.
func TestShrinkingRarelyRunsOutOfMemory(t *testing.T) {
	starts, exhaustsFrom := 0, math.MaxInt
	a := *buggy
	a.New = func() adapter.Client {
		return greedy{buggy.New(), func() bool {
			starts++
			return starts >= exhaustsFrom && starts < exhaustsFrom+worker.CrashesMax
		}}
	}
	s := session.New(&a)
	var run replay.Recording
	seedtest.Find(t, 1000, "fails", func(seed uint64) bool {
		run.File, run.Result = record(t, s, seed, sim.Spec{Scenario: "capacity", Clients: 1, Callers: 8, Keys: 1})
		return run.Result.Fails()
	})

	starts, exhaustsFrom = 0, 100
	shrunk := investigate(t, s, session.Request{Seen: &run, Shrink: 1})
	require.Contains(t, shrunk.Timeline.Run.ShrinkNote, "a candidate run crashed")

	starts, exhaustsFrom = 0, 1
	exhausted := investigate(t, s, session.Request{Seed: run.Result.Seed, Spec: run.Result.Spec, Shrink: 1})
	require.Nil(t, exhausted.Original)
	require.ErrorContains(t, exhausted.NotShrunk, "runs out of memory")
	require.Equal(t, 2, starts, "the first run, and one for its events")
}

func TestShrinkRejectsPassingRun(t *testing.T) {
	run := investigate(t, session.New(nil), session.Request{Seed: 1, Spec: contended, Shrink: 1})
	require.EqualError(t, run.NotShrunk, "the run passes, so there is nothing to shrink")
}

func TestReplayStates(t *testing.T) {
	correct, buggy := frugal(core.Default), frugal(buggy)
	bad := failing(t, buggy)
	good, _ := record(t, correct, bad.Seed, contended)
	require.Equal(t, session.StillFails, mustReplay(t, buggy, bad).State)
	require.Equal(t, session.NotReproduced, mustReplay(t, correct, bad).State)
	require.Equal(t, session.Passes, mustReplay(t, correct, good).State)
	require.Equal(t, session.FailsDifferently, mustReplay(t, buggy, good).State)

	var file *replay.File
	seedtest.Find(t, 1000, "breaks an assumption", func(seed uint64) bool {
		file, _ = record(t, correct, seed, sim.Spec{Scenario: "token-from-backup"})
		return file.Verdict == sim.Assumption
	})
	require.Equal(t, session.Passes, mustReplay(t, correct, file).State,
		"the scenario breaks this assumption on purpose")

	other := *bad
	other.Symptom = "another one"
	require.Equal(t, session.FailsDifferently, mustReplay(t, buggy, &other).State)
}

// usuallyFails reports whether nearly every run with the scenario settings of file fails like file, and about as soon.
// Any sound search then finds the failure, whichever random numbers it uses.
func usuallyFails(t *testing.T, s *session.Session, file *replay.File) bool {
	var branch choice.Branch
	c := sim.Config{Spec: file.Spec, Source: &branch, StepsMax: 2 * file.Step, FailFast: true}
	for i := range uint64(10) {
		branch.Reset(file.Draws[:choice.ScenarioDraws(file.Draws)], 1<<32+i) // seeds that the search does not use
		res, err := s.Run(file.Seed, c)
		require.NoError(t, err)
		if res.Property != file.Property {
			return false
		}
	}
	return true
}

func TestFuzzedRunsFindBugThatHasMoved(t *testing.T) {
	correct, buggy := frugal(core.Default), frugal(buggy)
	// A run leaves such a recording after one draw. With zeros for the rest, the callers stop after their first calls.
	// Those can still meet the bug, and so can a recovery phase, so not every failing seed will do.
	var file *replay.File
	seedtest.Find(t, 1000, "usually fails, but passes once its recording is cut", func(seed uint64) bool {
		file, _ = record(t, buggy, seed, contended)
		file.Draws = append(file.Draws[:choice.ScenarioDraws(file.Draws)], choice.Draw{})
		own, err := file.Replay(buggy, sim.Config{})
		require.NoError(t, err)
		return file.Verdict == sim.Violation && own.Result.Verdict == sim.Pass && usuallyFails(t, buggy, file)
	})

	r := mustReplay(t, buggy, file)
	require.Equal(t, session.StillFails, r.State)
	require.Equal(t, file.Property, r.Result.Property)
	require.Equal(t, r, mustReplay(t, buggy, file), "the fuzzed runs are the same every time")
	again, err := r.File.Replay(buggy, sim.Config{})
	require.NoError(t, err)
	require.NoError(t, again.Diverged)
	require.Equal(t, r.Result, again.Result)

	other := *file
	other.Symptom = "another-one"
	r = mustReplay(t, buggy, &other)
	require.Equal(t, session.NotReproduced, r.State, "a fuzzed run counts only with the ID of the file")
	require.Regexp(t, `^none of \d+ fuzzed runs fails with its ID, but some fail in another way`, r.Why)
	require.True(t, r.Fails())
	require.True(t, slices.ContainsFunc(r.Others, func(o replay.Recording) bool {
		return o.Result.Property == file.Property
	}))

	other.Verdict, other.Property = sim.Pass, ""
	require.Equal(t, session.FailsDifferently, mustReplay(t, buggy, &other).State, "this file has no property")

	file.Draws = slices.Insert(file.Draws, 0, choice.Draw{Name: "scenario.gone", N: 2, Value: 1})
	r = mustReplay(t, correct, file)
	require.Equal(t, session.NotReproduced, r.State)
	require.Regexp(t, `^none of \d+ fuzzed runs fails; the simulator no longer draws scenario.gone$`, r.Why)
}

func TestSeedThatPassesIsNotFixed(t *testing.T) {
	correct, buggy := frugal(core.Default), frugal(buggy)
	file := failing(t, buggy)
	file.Seeded, file.Draws = true, nil
	require.Equal(t, session.StillFails, mustReplay(t, buggy, file).State)
	require.Equal(t, session.NotReproduced, mustReplay(t, correct, file).State)

	// On another build the seed names another run. Here that is imitated with another seed, which passes.
	file.Seed = seedtest.Find(t, 1000, "passes despite the bug", func(seed uint64) bool {
		_, res := record(t, buggy, seed, contended)
		return res.Verdict == sim.Pass
	})
	require.Equal(t, session.StillFails, mustReplay(t, buggy, file).State)
}

// buggySimulator returns an adapter that panics while the parameters of a run are drawn, outside any client.
func buggySimulator() *adapter.Adapter {
	a := *core.Default
	a.Traits = func(any) trace.Traits { panic("simulator bug") }
	return &a
}

func TestSimulatorPanicIsInternalError(t *testing.T) {
	o := sweep.Options{Scenario: "calm", Seeds: sweep.Range{From: 127, To: 128}, Workers: 1}
	o.Adapter = buggySimulator()
	total, _ := sweep.Run(t.Context(), o)
	require.Len(t, total.Findings, 1)
	require.Equal(t, "simulator-panic", total.Findings[0].Example.Property)
	require.Equal(t, sim.InternalError, total.Findings[0].Example.Verdict)
}

// A panic of the simulator yields a valid replay file, even if the scenario was given as the mix.
func TestSimulatorPanicIsReplayable(t *testing.T) {
	s := session.New(buggySimulator())
	for _, scenario := range []string{"", spec.Mix, "calm"} {
		file, res, err := replay.Record(s, 1, sim.Config{Scenario: scenario})
		require.NoError(t, err)
		require.Equal(t, "simulator-panic", res.Property)
		require.Equal(t, "session-test-go", res.Symptom)

		again, err := replay.Parse(file.Text())
		require.NoError(t, err)
		require.Equal(t, session.StillFails, mustReplay(t, s, again).State)
	}
}

func TestSessionsOfOtherClients(t *testing.T) {
	guest := *core.Default
	guest.Name, guest.Build = "./guest", 1
	ours, theirs := session.New(nil), session.New(&guest)
	require.NotEqual(t, ours.Build(), theirs.Build())

	file, _ := record(t, theirs, 1, contended)
	require.Contains(t, string(file.Text()), "\nclient ./guest\n")
	require.Equal(t, session.Passes, mustReplay(t, theirs, file).State)
	require.Equal(t, session.Unreadable, mustReplay(t, ours, file).State)
}

func TestInvalidConfigIsAnError(t *testing.T) {
	for _, s := range []sim.Spec{{Scenario: "nonsense"}, {Nodes: 6}, {Client: "full"}} {
		_, err := session.New(nil).Run(1, sim.Config{Spec: s})
		require.Error(t, err, "%+v", s)
	}
	_, err := session.New(&adapter.Adapter{New: core.Default.New}).Run(1, sim.Config{})
	require.ErrorContains(t, err, "Traits")
}

// A timeline's recorder passes each event on, so a panic in the receiver stands for a bug in the recorder.
func TestPanicInAReportKeepsTheViolation(t *testing.T) {
	s := frugal(buggy)
	file := failing(t, s)
	run, err := s.Investigate(t.Context(), session.Request{
		File: file, Record: true, Page: true, Event: func(*trace.Event) { panic("bug") },
	})
	require.ErrorContains(t, err, "the run cannot be explained: panic: bug at ")
	require.Equal(t, session.StillFails, run.State)
	require.Equal(t, file.Draws, run.File.Draws)
	require.Contains(t, run.Timeline.RunText(), "violation of "+file.Property)
}

func TestRunInThisProcessCallsFailed(t *testing.T) {
	s, calls := session.New(buggy), 0
	_, err := s.Run(failing(t, s).Seed, sim.Config{Spec: contended, Failed: func(*sim.Result) { calls++ }})
	require.NoError(t, err)
	require.Positive(t, calls)
}
