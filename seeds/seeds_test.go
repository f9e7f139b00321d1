package seeds_test

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux/demuxtest"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/process"
	"ticketing/sim/adapter/wasm"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

// clients caches the open clients. The core runs in a worker process, because a bug may make it crash or hang.
var clients = map[sim.Spec]*adapter.Adapter{}

func TestMain(m *testing.M) {
	client := *core.Default
	if !long.On() {
		client.ShrinkSteps = 500_000 // Limit the fuzzing that follows a passing file.
	}
	clients[sim.Spec{}] = session.Debuggable(session.Isolate(&client))
	os.Exit(m.Run())
}

func TestCorpus(t *testing.T) {
	t.Chdir("..")
	names, err := filepath.Glob("seeds/[^.]*.replay") // not an editor's hidden files
	require.NoError(t, err)
	for name := range goals {
		require.Contains(t, names, filepath.Join("seeds", name), "a goal has lost its file")
	}

	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			file, err := replay.Load(name)
			require.NoError(t, err)
			if want, ok := goals[filepath.Base(name)]; ok {
				requireGoal(t, name, file, want)
			} else {
				requirePass(t, name, file)
			}
		})
	}
}

// Files in the "slow" directory need a client that takes half a minute to compile.
func TestSlowCorpus(t *testing.T) {
	long.Only(t)
	t.Chdir("..")
	names, err := filepath.Glob("seeds/slow/[^.]*.replay")
	require.NoError(t, err)
	require.NotEmpty(t, names)
	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			file, err := replay.Load(name)
			require.NoError(t, err)
			requirePass(t, name, file)
		})
	}
}

// requirePass checks that a file passes.
func requirePass(t *testing.T, name string, file *replay.File) {
	switch r, problem := regression(name, file, open(t, file.OnlyClient())); {
	case problem != "":
		t.Fatal(problem)
	case r.Why != "":
		t.Log(r.Why)
	}
}

// regression runs a file as a regression test and also returns the reason if it fails.
func regression(name string, file *replay.File, client *adapter.Adapter) (r session.Account, problem string) {
	s := session.New(client)
	defer s.Close()
	r, err := s.Investigate(context.Background(), session.Request{File: file})
	if err != nil {
		problem = err.Error()
	} else if r.State == session.Unreadable {
		problem = r.Why
	} else if r.Fails() {
		problem = fmt.Sprintf("%s %s; a run fails with %s\n", name, r.State, r.Result.ID()) +
			timeline.Describe(&r.Result) + report.ReplayCommand(filepath.ToSlash(name), file.Spec)
	}
	return r, problem
}

// requireGoal checks that a file passes and still reaches its coverage goal.
func requireGoal(t *testing.T, name string, file *replay.File, want goal) {
	require.NotEmpty(t, file.Comment, "the file must say what it shows")
	again, diverged, lost := newObserver().show(file, want)
	if lost != nil || diverged { // A run that passed exactly as recorded needs no worker process.
		requirePass(t, name, file)
	}

	switch {
	case lost == nil:
	case *update:
		found := searchPassing(t, again, want, updateRuns)
		require.NotNil(t, found, "none of %d runs reaches the goal", updateRuns)
		require.NoError(t, found.Save(name))
	case len(file.LostDraws(again)) > 0:
		t.Fatalf("%v\nthe simulator has changed, so search for the goal again: run .ci/regenerate", lost)
	case searchPassing(t, again, want, nearbyRuns) != nil:
		t.Logf("%v, but a similar run reaches the goal, and passes", lost)
	default:
		t.Fatalf("%v, nor does any of %d similar runs\nthe file passes, but no longer tests what it did: "+
			"see go doc ./seeds, and run .ci/regenerate for a longer search", lost, nearbyRuns)
	}
}

// searchPassing searches for a run that reaches a goal. If it finds a failing run, it saves that run and fails t.
func searchPassing(t *testing.T, old *replay.File, want goal, runs uint64) *replay.File {
	found := newObserver().search(old, want, runs)
	if found != nil && found.Fails() {
		dir, err := os.MkdirTemp("", "ticketing-corpus-") // Unlike t.TempDir, it outlives the test.
		require.NoError(t, err)
		name := filepath.Join(dir, found.Property+".replay")
		require.NoError(t, found.Save(name))
		t.Fatalf("the file passes, but a similar run fails with %s\n%s",
			found.ID(), report.ReplayCommand(name, found.Spec))
	}
	return found
}

func TestSearchStopsAtFailure(t *testing.T) {
	faulty := sim.NewRunner(core.New(demuxtest.New(demuxtest.BusyForTimedOut)))
	o := &observer{runner: faulty}
	unreachable := goal{shows: func(*run) bool { return false }}
	found := o.search(&replay.File{Scenario: "calm"}, unreachable, nearbyRuns)
	require.NotNil(t, found)

	again, err := found.Replay(faulty, sim.Config{})
	require.NoError(t, err)
	require.Equal(t, sim.Violation, again.Result.Verdict)
	require.Equal(t, found.ID(), again.Result.ID())
}

// open returns the client that a file names.
func open(t *testing.T, s sim.Spec) *adapter.Adapter {
	if clients[s] != nil {
		return clients[s]
	}

	// go test invalidates a cached result only when a file the test read changes. It cannot see the compiler's inputs.
	require.NoError(t, filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		if name == ".git" {
			return fs.SkipDir
		}
		return err
	}))
	build := wasm.Build
	if s.Driver != "" {
		build = process.Open
	}
	client, err := build(context.Background(), s.ClientName())
	require.NoError(t, err)
	clients[s] = client
	return client
}

func TestRegressionFailsUntilItsBugIsFixed(t *testing.T) {
	faulty := core.New(demuxtest.New(demuxtest.BusyForTimedOut))
	var file *replay.File
	seedtest.Find(t, 1000, "exposes the bug", func(seed uint64) bool {
		var err error
		file, _, err = replay.Record(sim.NewRunner(faulty), seed, sim.Config{Scenario: "calm", Ops: 32})
		require.NoError(t, err)
		return file.Fails()
	})
	problem := func(client *adapter.Adapter) string {
		_, problem := regression("seeds/a.replay", file, client)
		return problem
	}
	require.Regexp(t, "(?s)^seeds/a.replay still fails.*violation of values: .* run seeds/a.replay$", problem(faulty))

	fixed := *core.Default
	fixed.ShrinkSteps = 10_000 // keep fuzzing short
	require.Empty(t, problem(&fixed))
}
