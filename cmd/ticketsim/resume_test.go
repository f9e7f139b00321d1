package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/sweep"
)

// slowCore names the environment variable with which ticketbad takes its core for a slow client.
const slowCore = "TEST_SLOW_CORE"

// readReport merges the results in dirs, and checks that each finding has a shrunk replay file. It returns the total,
// with the paths of those files reduced to base names, and without the commands that name them.
func readReport(t *testing.T, dirs ...string) (total sweep.Total) {
	var stdout, stderr bytes.Buffer
	require.Equal(t, exit.Violation, testTool(&stdout, &stderr).run(append([]string{"report", "--json"}, dirs...)))
	require.NoError(t, json.Unmarshal(stdout.Bytes(), &total), stderr.String())

	for i := range total.Findings {
		f := &total.Findings[i]
		file, err := replay.Load(f.ReplayFile)
		require.NoError(t, err)
		require.False(t, file.Seeded)
		require.Contains(t, f.Command, f.ReplayFile)
		f.ReplayFile, f.Command = filepath.Base(f.ReplayFile), ""
	}
	return total
}

// savedSeeds returns how many seeds the first sweep into dir has saved, and whether it is finished.
func savedSeeds(dir string) (seeds uint64, finished bool) {
	r, err := sweep.ReadResult(dir, 1)
	if err != nil {
		return 0, false
	}
	return r.Seeds, r.Verdict != nil
}

// signalAfterProgress runs c and sends it a signal once it has saved more seeds in dir, unless c exits first.
func signalAfterProgress(t *testing.T, c *exec.Cmd, signal os.Signal, dir string) {
	before, _ := savedSeeds(dir)
	require.NoError(t, c.Start())
	exited := make(chan error)
	go func() { exited <- c.Wait() }()
	for seeds := before; seeds == before; seeds, _ = savedSeeds(dir) {
		select {
		case <-exited:
			return
		case <-time.After(5 * time.Millisecond):
		}
	}
	_ = c.Process.Signal(signal)
	<-exited
}

// TestKilledSweeps kills each shard as soon as it has saved some progress, and continues it until it finishes. Their
// merged result must equal that of one uninterrupted sweep.
func TestKilledSweeps(t *testing.T) {
	t.Setenv(slowCore, "1")
	dir := t.TempDir()
	seeds, count := long.N("5..55", "5..300"), long.N(2, 3)
	command := func(out string, args ...string) *exec.Cmd {
		line := "sweep --scenario calm --ops 16 --keys 1 --callers 16 --jobs 2 --max-findings 100 --seeds " + seeds
		args = append(args, "--out", filepath.Join(dir, out))
		return exec.CommandContext(untilHung(t), "ticketbad", append(strings.Fields(line), args...)...)
	}
	require.Error(t, command("one").Run())

	var shards []string
	for i := range count {
		name, shard := fmt.Sprint("shard-", i), fmt.Sprintf("%d/%d", i, count)
		out := filepath.Join(dir, name)
		shards = append(shards, out)
		for finished := false; !finished; _, finished = savedSeeds(out) {
			signal := []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[i%2]
			before, _ := savedSeeds(out)
			signalAfterProgress(t, command(name, "--shard", shard), signal, out)
			after, finished := savedSeeds(out)
			require.True(t, finished || after > before, "the sweep made no progress")
		}
	}

	want := readReport(t, filepath.Join(dir, "one"))
	got := readReport(t, shards...)
	require.Equal(t, want, got)
	require.NotEmpty(t, want.Findings)
}
