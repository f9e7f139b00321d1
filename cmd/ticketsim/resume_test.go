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

// smallChunks names the environment variable that sets the chunk size of ticketbad.
const smallChunks = "TEST_CHUNK_SEEDS"

// readReport merges the results in dirs. It returns the total, with replay file paths reduced to base names, and the
// contents of the summary and of every replay file.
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

// TestKilledSweeps kills three shards at random moments and resumes them until they finish. Their merged result must
// equal that of one uninterrupted sweep.
func TestKilledSweeps(t *testing.T) {
	t.Setenv(smallChunks, "32")
	dir := t.TempDir()
	command := func(out string, args ...string) *exec.Cmd {
		line := "sweep --scenario calm --ops 32 --seeds 5..1500 --max-findings 100 --out " + filepath.Join(dir, out)
		return exec.Command("ticketbad", append(strings.Fields(line), args...)...)
	}
	require.Error(t, command("one").Run())

	random := rand.New(rand.NewPCG(1, 2))
	var shards []string
	for i := range 3 {
		name := fmt.Sprint("shard-", i)
		shards = append(shards, filepath.Join(dir, name))
		shard := fmt.Sprintf("%d/3", i)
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
