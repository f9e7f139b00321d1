package main

import (
	"crypto/rand"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// pods returns functions that run the commands in sweep.yaml as a single pod would, with few seeds. The directory root
// stands in for the root of the containers.
func pods(t *testing.T, root string) (sweep func(program, flags string) string, report func(program string) string) {
	text, err := os.ReadFile("../../.ci/deploy/sweep.yaml")
	require.NoError(t, err)
	manifest := string(text)
	count := regexp.MustCompile(`completions: (\d+) `).FindStringSubmatch(manifest)
	require.Contains(t, manifest, `{name: JOB_COMPLETIONS, value: "`+count[1]+`"}`)
	require.Contains(t, manifest, "workingDir: /\n")
	commands := regexp.MustCompile(`args: \[(.*)\]`).FindAllStringSubmatch(manifest, -1)
	require.Len(t, commands, 2)

	run := func(program, args, flags string) string {
		uid := rand.Text() // Each job has its own.
		edit := strings.NewReplacer("$(JOB_COMPLETION_INDEX)", "0", "$(JOB_UID)", uid, "/findings", root+"/findings")
		c := exec.Command(program, append(strings.Split(edit.Replace(args), ", "), strings.Fields(flags)...)...)
		c.Dir, c.Env = root, append(os.Environ(), "JOB_COMPLETIONS=1", "JOB_COMPLETION_INDEX=0")
		output, _ := c.CombinedOutput()
		return fmt.Sprintf("%sstatus %d", output, c.ProcessState.ExitCode())
	}
	sweep = func(program, flags string) string { return run(program, commands[0][1], flags) }
	report = func(program string) string { return run(program, commands[1][1], "") }
	return sweep, report
}

func TestManifest(t *testing.T) {
	sweep, report := pods(t, t.TempDir())
	require.Regexp(t, "(?s)20 seeds.*status 0$", sweep("ticketsim", "--seeds=0..20 --ops=16"))
	require.Regexp(t, "(?s)20 seeds.*status 0$", report("ticketsim"))
}

// In the second nightly run, only the replay file shows the bug, so the command must name that file.
func TestReportedCommandWorksOnACopyOfTheVolume(t *testing.T) {
	root, checkout := t.TempDir(), t.TempDir()
	sweep, report := pods(t, root)
	require.Regexp(t, "status 1$", sweep("ticketbad", "--seeds=0..80 --ops=16 --scenario=calm"))
	require.Regexp(t, "status 1$", sweep("ticketbad", "--seeds=0..0"))
	name := regexp.MustCompile(`(?m) run (\S+\.replay)$`).FindStringSubmatch(report("ticketbad"))
	require.NotNil(t, name)

	require.NoError(t, os.Rename(filepath.Join(root, "findings"), filepath.Join(checkout, "findings")))
	again := exec.Command("ticketbad", "run", name[1])
	again.Dir = checkout
	output, _ := again.CombinedOutput()
	require.Contains(t, string(output), "still fails")
}
