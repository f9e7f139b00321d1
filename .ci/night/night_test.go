// Package night tests .ci/nightly.
package night

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// newCopy returns a copy of the repository.
func newCopy(t *testing.T) string {
	repo := t.TempDir()
	require.NoError(t, os.CopyFS(repo, os.DirFS("../..")))
	require.NoError(t, os.RemoveAll(filepath.Join(repo, "findings")))
	return repo
}

// buggyCopy returns a copy of the repository in which the client has the bug of the README.
func buggyCopy(t *testing.T) string {
	repo := newCopy(t)
	out, err := exec.Command("git", "-C", repo, "apply", "cmd/mutants/example.patch").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return repo
}

// nightly returns the command for some steps of a night, whose results go to the directory findings of repo.
func nightly(repo, duration string, steps ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(repo, ".ci/nightly"), steps...)
	c.Dir = repo
	c.Env = append(os.Environ(), "OUT=findings", "SWEEP_FOR="+duration)
	c.Stderr = os.Stderr
	return c
}

// requireStatus runs c with more environment variables, and returns all that it has printed.
func requireStatus(t *testing.T, want int, c *exec.Cmd, env ...string) string {
	t.Helper()
	c.Env = append(c.Env, env...)
	c.Stderr = nil
	printed, _ := c.CombinedOutput()
	require.Equal(t, want, c.ProcessState.ExitCode(), "%s", printed)
	return string(printed)
}

func TestShards(t *testing.T) {
	// Two machines have the repository in different directories, and share the results.
	machines := []string{newCopy(t), newCopy(t)}
	out := t.TempDir()
	sweep := func(want int, night string, shard, shards int) {
		t.Helper()
		requireStatus(t, want, nightly(machines[shard%2], "2s", "sweep"), "OUT="+out, "NIGHT="+night,
			fmt.Sprint("JOB_COMPLETION_INDEX=", shard), fmt.Sprint("JOB_COMPLETIONS=", shards))
	}
	report := func(want int, night string) string {
		t.Helper()
		return requireStatus(t, want, nightly(machines[0], "2s", "report"), "OUT="+out, "NIGHT="+night)
	}

	sweep(2, "", 0, 2)

	// The third shard is killed, and the next night has only two. One of those is run again.
	sweep(0, "1", 2, 3)
	require.NoError(t, os.WriteFile(filepath.Join(out, "steps/sweep-2/exit-status"), nil, 0o644))
	sweep(0, "2", 0, 2)
	sweep(0, "2", 1, 2)
	sweep(0, "2", 1, 2)
	require.NotContains(t, report(0, "2"), "on build", "the script must compile reproducibly")

	sweep(0, "3", 0, 2)
	require.Contains(t, report(3, "3"), "shard-0 has begun: no results for shard 1/2")
}

func TestEachNightIsAboutItsOwnClient(t *testing.T) {
	repo := buggyCopy(t)
	requireStatus(t, 1, nightly(repo, "4s", "sweep", "report"))

	printed := requireStatus(t, 0, nightly(repo, "2s"), "CLIENT=./sim/example")
	require.Contains(t, printed, "left out: core, full.")
	requireStatus(t, 0, nightly(repo, "2s", "report"), "CLIENT=./sim/example")

	printed = requireStatus(t, 1, nightly(repo, "2s", "sweep", "report"))
	require.Contains(t, printed, "left out: ./sim/example.")
}

func TestRedNightAndThenOneThatDoesNotCompile(t *testing.T) {
	repo := buggyCopy(t)
	c := nightly(repo, "4s", "sweep", "report")
	printed, _ := c.Output()
	require.Equal(t, 1, c.ProcessState.ExitCode())
	require.Equal(t, 1, strings.Count(string(printed), "runs by scenario"), "one finding, printed once:\n%s", printed)
	require.FileExists(t, filepath.Join(repo, "findings/summary.md"))

	require.NoError(t, os.WriteFile(filepath.Join(repo, "cmd/ticketsim/main.go"), []byte("not Go"), 0o644))
	c = nightly(repo, "4s")
	require.Error(t, c.Run())
	require.Equal(t, 2, c.ProcessState.ExitCode())
	left, err := os.ReadDir(filepath.Join(repo, "findings"))
	require.NoError(t, err)
	for _, entry := range left {
		require.True(t, entry.IsDir() || entry.Name() == "night", "%s is left of the earlier report", entry.Name())
	}
}

func TestSignalDoesNotHideAFinding(t *testing.T) {
	repo := buggyCopy(t)
	c := nightly(repo, "5m", "sweep", "report")
	require.NoError(t, c.Start())
	ended := make(chan error, 1)
	go func() { ended <- c.Wait() }()

	hasFinding := func() bool {
		chunks, _ := os.ReadFile(filepath.Join(repo, "findings/shard-0/chunks.jsonl"))
		return strings.Contains(string(chunks), `"findings":[{`)
	}
	for !hasFinding() {
		require.Empty(t, ended, "the night has ended without a finding")
		time.Sleep(100 * time.Millisecond)
	}
	require.NoError(t, c.Process.Signal(syscall.SIGTERM))
	require.Error(t, <-ended)
	require.Equal(t, 1, c.ProcessState.ExitCode())
}
