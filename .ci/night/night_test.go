// Package night tests .ci/nightly on a client with a bug.
package night

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// buggyCopy returns a copy of the repository in which the client has the bug of the README.
func buggyCopy(t *testing.T) string {
	repo := t.TempDir()
	require.NoError(t, os.CopyFS(repo, os.DirFS("../..")))
	require.NoError(t, os.RemoveAll(filepath.Join(repo, "findings")))
	out, err := exec.Command("git", "-C", repo, "apply", "cmd/mutants/example.patch").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return repo
}

// nightly returns the command for some steps of a night, whose results go to the directory findings of repo.
func nightly(repo, duration string, steps ...string) *exec.Cmd {
	c := exec.Command(filepath.Join(repo, ".ci/nightly"), steps...)
	c.Env = append(os.Environ(), "OUT=findings", "SWEEP_FOR="+duration)
	c.Stderr = os.Stderr
	return c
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
		require.True(t, entry.IsDir(), "%s is left of the earlier report", entry.Name())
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
