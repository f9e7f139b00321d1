package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	stepFunction = regexp.MustCompile(`(?m)^step_(\w+)\(\)`)
	matrixEntry  = regexp.MustCompile(`(?m)^ {10}- ([\w ]+)$`)
)

// The workflows divide a script's steps among jobs. A step that no job names would never run.
func TestWorkflowsRunEveryStep(t *testing.T) {
	for script, workflow := range map[string]string{"run": "ci.yml", "selftest": "selftest.yml"} {
		steps := wordsOf(t, "../"+script, stepFunction)
		require.NotEmpty(t, steps, script)
		require.Equal(t, steps, wordsOf(t, "../../.github/workflows/"+workflow, matrixEntry), workflow)
	}
}

var (
	goVersion = regexp.MustCompile(`(?m)^go (\d+\.\d+)`)
	setUpGo   = regexp.MustCompile(`actions/setup-go@.*\n +with:\n((?: {10}.*\n)*)`)
)

// A guest's seed depends on the exact Go release, and developers install the latest patch release. With
// go-version-file, a job would install the oldest release that go.mod allows.
func TestWorkflowsUseTheLatestPatchRelease(t *testing.T) {
	want := []string{"go-version:", wordsOf(t, "../../go.mod", goVersion)[0] + ".x", "check-latest:", "true"}
	for _, workflow := range []string{"ci.yml", "nightly.yml", "selftest.yml"} {
		text, err := os.ReadFile("../../.github/workflows/" + workflow)
		require.NoError(t, err)
		steps := setUpGo.FindAllStringSubmatch(string(text), -1)
		require.Len(t, steps, strings.Count(string(text), "runs-on:"), workflow)
		for _, step := range steps {
			require.Equal(t, want, strings.Fields(step[1]), workflow)
		}
	}
}

func TestShardReportsAMissingCache(t *testing.T) {
	step := regexp.MustCompile(
		`id: restore\n(?s:.*)if: steps\.restore\.outputs\.cache-matched-key == ''.*\n +run: \|\n((?: {10}.*\n)+)`)
	text, err := os.ReadFile("../../.github/workflows/nightly.yml")
	require.NoError(t, err)
	script := step.FindStringSubmatch(string(text))
	require.NotNil(t, script)

	summary := filepath.Join(t.TempDir(), "summary")
	c := exec.Command("bash", "-euc", strings.ReplaceAll(script[1], strings.Repeat(" ", 10), ""))
	c.Env = append(os.Environ(),
		"GITHUB_STEP_SUMMARY="+summary, "JOB_COMPLETION_INDEX=3", "GITHUB_RUN_ID=77", "GITHUB_RUN_ATTEMPT=1")
	require.NoError(t, c.Run())
	written, err := os.ReadFile(summary)
	require.NoError(t, err)
	require.Regexp(t, "(?s)Shard 3 started without its cache.*`gh cache delete results-3-77-1`", string(written))
}

// wordsOf returns the sorted words in a file that the pattern's first group matches.
func wordsOf(t *testing.T, file string, pattern *regexp.Regexp) (words []string) {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	for _, m := range pattern.FindAllStringSubmatch(string(text), -1) {
		words = append(words, strings.Fields(m[1])...)
	}
	slices.Sort(words)
	return words
}
