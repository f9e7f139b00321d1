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
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// clients has the clients that are open. The core runs in a worker process, because its bug may be a crash or a hang.
var clients = map[sim.Spec]*adapter.Adapter{}

func TestMain(m *testing.M) {
	clients[sim.Spec{}] = sweep.Isolate(core.Default)
	os.Exit(m.Run())
}

func TestCorpus(t *testing.T) {
	t.Chdir("..")
	names, err := filepath.Glob("seeds/*.replay")
	require.NoError(t, err)
	for name := range situations {
		require.Contains(t, names, filepath.Join("seeds", name), "a situation has lost its file")
	}

	for _, name := range names {
		t.Run(filepath.Base(name), func(t *testing.T) {
			file, err := replay.Load(name)
			require.NoError(t, err)
			if want, ok := situations[filepath.Base(name)]; ok {
				requireSituation(t, name, file, want)
			} else if problem := regression(name, file, open(t, file.OnlyClient())); problem != "" {
				t.Fatal(problem)
			}
		})
	}
}

// regression replays a file, and returns what is wrong unless it passes.
func regression(name string, file *replay.File, client *adapter.Adapter) (problem string) {
	s := sweep.NewSession(client)
	defer s.Close()
	command := report.ReplayCommand(filepath.ToSlash(name), file.Spec)
	switch r := s.Replay(file, sim.Config{}); r.State {
	case sweep.Passes:
		return ""
	case sweep.Diverged:
		if file.Seeded {
			return r.Why + "; find the bug in a run with fewer --ops, which can be recorded"
		}
		return fmt.Sprintf("the run no longer fails, but has diverged from the file: %s\n"+
			"if a fix has changed the run, record it anew:\n%s --update", r.Why, command)
	default:
		return report.Describe(&r.Result) + command
	}
}

func requireSituation(t *testing.T, name string, file *replay.File, want situation) {
	require.NotEmpty(t, file.Comment, "the file must say what it shows")
	_, err := show(file, want)
	if err != nil && *update {
		require.NoError(t, search(t, file, want).Save(name))
		return
	}
	require.NoError(t, err, "if the simulator now draws differently, run: go test ./seeds -update")
}

// open returns the client that a file names.
func open(t *testing.T, s sim.Spec) *adapter.Adapter {
	if clients[s] != nil {
		return clients[s]
	}

	// go test caches a result until something changes that the test has read. It cannot see what a compiler reads.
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
	file, _, err := replay.Record(sim.NewRunner(faulty), 2, sim.Config{Spec: sim.Spec{Scenario: "calm"}})
	require.NoError(t, err)
	require.Regexp(t, "(?s)^violation of values: .* run seeds/a.replay$", regression("seeds/a.replay", file, faulty))
	require.Empty(t, regression("seeds/a.replay", file, core.Default))

	file.Draws = file.Draws[:len(file.Draws)/2]
	require.Regexp(t, "run seeds/a.replay --update$", regression("seeds/a.replay", file, core.Default))
}
