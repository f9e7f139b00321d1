package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/history"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/sweep"
)

// stored holds files as a version wrote them, for a correct core and for ticketbad. Users have such files, so never
// edit or regenerate them. If a format changes, add a directory for the release that writes the new one.
const stored = "testdata/stored/45e9610b"

func TestStoredFilesKeepTheirVerdicts(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(stored)))
	for _, c := range []struct {
		command string
		want    exit.Status
		prints  string
	}{
		{"ticketsim check passing.history", exit.Passed, "pass; 51 operations, 14 grants"},
		{"ticketsim check violation.history", exit.Violation, "violation of not-found-while-held"},
		{"ticketsim run passing.replay", exit.Passed, "passing.replay: passed"},
		{"ticketsim run failed", exit.Passed, "1 no longer reproduce"},
		{"ticketbad run failed", exit.Violation, "1 still fail"},
		{"ticketsim report passed", exit.Passed, "1 seed of first-call: passed"},
		{"ticketsim report failed", exit.Violation, "8 seeds of calm, ops 16: 2 failed"},
		{"ticketsim report unfinished", exit.Unknown, "the sweep did not finish"},
		{"ticketbad sweep --seeds 0..1 --scenario first-call --out failed", exit.Violation, ".replay fails"},
		{"ticketbad sweep --seeds 0..1 --scenario first-call --out failed --known known.txt", exit.Passed, "as known"},
	} {
		words := strings.Fields(c.command)
		run := exec.Command(words[0], words[1:]...)
		run.Dir = dir
		printed, _ := run.CombinedOutput()
		require.EqualValues(t, c.want, run.ProcessState.ExitCode(), "%s\n%s", c.command, printed)
		require.Contains(t, string(printed), c.prints, c.command)
	}
}

// Commit c5ba3ea0 was interrupted in this sweep, and stored a failure that it had not counted among the findings.
func TestStoredUnconfirmedFailure(t *testing.T) {
	const dir = "testdata/stored/c5ba3ea0/interrupted"
	var stdout, stderr strings.Builder
	require.Equal(t, exit.Violation, testTool(&stdout, &stderr).run([]string{"report", dir, "--out", t.TempDir()}))
	require.Regexp(t, `seed \d+, which is not counted, violated a property; .* the sweep did not finish`, stderr.String())

	text, err := os.ReadFile(filepath.Join(dir, "sweeps/1.json"))
	require.NoError(t, err)
	var written sweep.Result
	require.NoError(t, json.Unmarshal(text, &written))
	want := written.Findings[0]
	require.Zero(t, want.Runs)
	want.Runs, want.Scenarios = 1, map[string]uint64{want.Example.Scenario: 1}

	r, err := sweep.ReadResult(dir, 1)
	require.NoError(t, err)
	require.Empty(t, r.Findings)
	require.Equal(t, []sweep.Finding{want}, r.Unconfirmed)
	require.Contains(t, stdout.String(), want.ReplayFile)
}

// Commit ccc94a72 drew a network on which this file's options cannot work. No seed does, but the file keeps its own.
func TestStoredRunKeepsItsNetwork(t *testing.T) {
	var stdout, stderr strings.Builder
	status := testTool(&stdout, &stderr).run([]string{"run", "testdata/stored/ccc94a72/rack.replay"})
	require.Equal(t, exit.Passed, status, "%s", &stderr)
	require.Regexp(t, `rack.replay: passed, hash (?s:.*)messages\s+take\s+up\s+to\s+128\s+ms`, stdout.String())
}

// Writing a stored file again shows whether reading it has lost anything.
func TestStoredFilesAreReadWhole(t *testing.T) {
	contents := func(name string) []byte {
		text, err := os.ReadFile(filepath.Join(stored, name))
		require.NoError(t, err)
		return text
	}

	for _, name := range []string{"passing.history", "violation.history"} {
		h, err := history.Read(bytes.NewReader(contents(name)))
		require.NoError(t, err)
		var written strings.Builder
		require.NoError(t, history.WriteText(&written, h))
		require.Equal(t, string(contents(name)), written.String())
	}
	for _, name := range []string{"passing.replay", "failed/values-f049584b.replay"} {
		f, err := replay.Parse(contents(name))
		require.NoError(t, err)
		require.Equal(t, strings.ReplaceAll(string(contents(name)), " \n", "\n"), string(f.Text()))
	}
	for _, name := range []string{"passed", "failed", "unfinished"} {
		r, err := sweep.ReadResult(filepath.Join(stored, name), 1)
		require.NoError(t, err)
		written, err := json.Marshal(r)
		require.NoError(t, err)
		var before, after any
		require.NoError(t, json.Unmarshal(contents(name+"/sweeps/1.json"), &before))
		require.NoError(t, json.Unmarshal(written, &after))
		require.Subset(t, leaves("", after), leaves("", before))
	}
}

// leaves lists the plain values in decoded JSON, each after the names of the fields that lead to it.
func leaves(path string, value any) (all []string) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			all = append(all, leaves(path+"."+name, field)...)
		}
	case []any:
		for _, item := range value {
			all = append(all, leaves(path, item)...)
		}
	default:
		all = []string{fmt.Sprint(path, "=", value)}
	}
	return all
}

func TestVerdictThatMakesNoSenseIsNoPass(t *testing.T) {
	for _, c := range []struct {
		dir, from, to string
		want          exit.Status
	}{
		{"passed", `"status": 0`, ``, exit.Usage},
		{"passed", `"status": 0`, `"status": null`, exit.Usage},
		{"passed", `"status": 0`, `"status": 256`, exit.Usage},
		{"passed", `"status": 0`, `"status": "passed"`, exit.Usage},
		{"passed", `"seeds": 1,`, `"seeds": 9,`, exit.Usage},
		{"failed", `"status": 1`, `"status": 0`, exit.Violation},
	} {
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join(stored, c.dir))))
		name := filepath.Join(dir, "sweeps/1.json")
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(name, bytes.Replace(text, []byte(c.from), []byte(c.to), 1), 0o666))

		var printed strings.Builder
		require.Equal(t, c.want, testTool(&printed, &printed).run([]string{"report", dir}), "%s\n%s", c.to, &printed)
	}
}
