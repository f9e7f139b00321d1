package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim/simtest/long"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/sweep"
)

// slowCore names the environment variable with which ticketbad takes its core for a slow client.
const slowCore = "TEST_SLOW_CORE"

// readReport merges the results in dirs, and checks that each finding has a shrunk replay file. It returns the total,
// with the paths of those files reduced to base names.
func readReport(t *testing.T, dirs ...string) (total sweep.Total) {
	var stdout, stderr bytes.Buffer
	require.Equal(t, statusViolation, testTool(&stdout, &stderr).run(append([]string{"report", "--json"}, dirs...)))
	require.NoError(t, json.Unmarshal(stdout.Bytes(), &total), stderr.String())

	for i := range total.Findings {
		f := &total.Findings[i]
		file, err := replay.Load(f.ReplayFile)
		require.NoError(t, err)
		require.False(t, file.Seeded)
		f.ReplayFile = filepath.Base(f.ReplayFile)
	}
	return total
}

// countLines returns the number of complete lines in a file, or 0 if it does not exist yet.
func countLines(name string) int {
	text, _ := os.ReadFile(name)
	return bytes.Count(text, []byte("\n"))
}

// signalAtLine runs c, and sends it a signal once log has the given number of lines, unless c exits first.
func signalAtLine(t *testing.T, c *exec.Cmd, signal os.Signal, log string, lines int) {
	require.NoError(t, c.Start())
	exited := make(chan error)
	go func() { exited <- c.Wait() }()
	for countLines(log) < lines {
		select {
		case <-exited:
			return
		case <-time.After(5 * time.Millisecond):
		}
	}
	_ = c.Process.Signal(signal)
	<-exited
}

// TestKilledSweeps kills each shard at random moments and resumes them until they finish. Their merged result must
// equal that of one uninterrupted sweep.
func TestKilledSweeps(t *testing.T) {
	t.Setenv(slowCore, "1")
	dir := t.TempDir()
	seeds, count := long.N("5..55", "5..300"), long.N(2, 3)
	command := func(out string, args ...string) *exec.Cmd {
		line := "sweep --scenario calm --ops 16 --keys 1 --callers 16 --jobs 2 --max-findings 100 --seeds " + seeds
		args = append(args, "--out", filepath.Join(dir, out))
		return exec.Command("ticketbad", append(strings.Fields(line), args...)...)
	}
	require.Error(t, command("one").Run())

	random := rand.New(rand.NewPCG(1, 2))
	var shards []string
	for i := range count {
		name := fmt.Sprint("shard-", i)
		shards = append(shards, filepath.Join(dir, name))
		shard := fmt.Sprintf("%d/%d", i, count)
		for range long.N(1, 5) {
			signal := []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[random.IntN(2)]
			log := filepath.Join(dir, name, "chunks.jsonl")
			signalAtLine(t, command(name, "--shard", shard), signal, log, countLines(log)+random.IntN(20))
		}
		require.Error(t, command(name, "--shard", shard).Run())
	}

	want := readReport(t, filepath.Join(dir, "one"))
	got := readReport(t, shards...)
	require.Equal(t, want, got)
	require.NotEmpty(t, want.Findings)
}
