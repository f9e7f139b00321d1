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

	"ticketing/sim/sweep"
)

// smallChunks is the environment variable that makes ticketbad sweep in chunks of so many seeds.
const smallChunks = "TEST_CHUNK_SEEDS"

// readReport returns the merged result of directories, without the places of the cases, and the text of the summary and
// of each case.
func readReport(t *testing.T, dirs ...string) (total sweep.Total, texts []string) {
	var stdout, stderr bytes.Buffer
	require.Equal(t, statusViolation, testTool(&stdout, &stderr).run(append([]string{"report", "--json"}, dirs...)))
	require.NoError(t, json.Unmarshal(stdout.Bytes(), &total), stderr.String())
	files := []string{filepath.Join(dirs[0], "summary.md")}
	for i := range total.Findings {
		f := &total.Findings[i]
		files = append(files, f.ReplayFile)
		f.ReplayFile = filepath.Base(f.ReplayFile)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		texts = append(texts, string(text))
	}
	return total, texts
}

// TestKilledSweeps kills the sweeps of three shards at random moments and runs them again until they are complete. Then
// their sum is the result of a sweep that nothing disturbed.
func TestKilledSweeps(t *testing.T) {
	t.Setenv(smallChunks, "32")
	dir := t.TempDir()
	command := func(out string, args ...string) *exec.Cmd {
		line := "sweep --scenario calm --seeds 5..1500 --max-findings 100 --out " + filepath.Join(dir, out)
		return exec.Command("ticketbad", append(strings.Fields(line), args...)...)
	}
	require.Error(t, command("one").Run())
	random := rand.New(rand.NewPCG(1, 2))
	var shards []string
	for i := range 3 {
		name := fmt.Sprint("shard-", i+1)
		shards = append(shards, filepath.Join(dir, name))
		shard := fmt.Sprintf("%d/3", i+1)
		for range 5 {
			c := command(name, "--shard", shard)
			require.NoError(t, c.Start())
			signal := []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM}[random.IntN(2)]
			time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)
			_ = c.Process.Signal(signal)
			_ = c.Wait()
		}
		require.Error(t, command(name, "--shard", shard).Run())
	}
	want, wantTexts := readReport(t, filepath.Join(dir, "one"))
	got, gotTexts := readReport(t, shards...)
	require.Equal(t, want, got)
	require.Equal(t, wantTexts, gotTexts)
	require.NotEmpty(t, want.Findings)
}
