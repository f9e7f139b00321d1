package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestManifest runs the commands in sweep.yaml as a single pod would, with a temporary directory and few seeds.
func TestManifest(t *testing.T) {
	text, err := os.ReadFile("../../.ci/deploy/sweep.yaml")
	require.NoError(t, err)
	manifest := string(text)
	pods := regexp.MustCompile(`completions: (\d+) `).FindStringSubmatch(manifest)
	require.Contains(t, manifest, `{name: JOB_COMPLETIONS, value: "`+pods[1]+`"}`)

	t.Setenv("JOB_COMPLETIONS", "1")
	t.Setenv("JOB_COMPLETION_INDEX", "0")
	edit := strings.NewReplacer("$(JOB_COMPLETION_INDEX)", "0", "/findings", t.TempDir(),
		"$(JOB_NAME)", "sweep-1", "$(JOB_UID)", "abc", "--for=6h", "--for=6h, --seeds=0..20, --ops=16")
	commands := regexp.MustCompile(`args: \[(.*)\]`).FindAllStringSubmatch(manifest, -1)
	require.Len(t, commands, 2)
	for _, c := range commands {
		output, err := exec.Command("ticketsim", strings.Split(edit.Replace(c[1]), ", ")...).CombinedOutput()
		require.NoError(t, err, string(output))
		require.Contains(t, string(output), "20 seeds")
	}
}
