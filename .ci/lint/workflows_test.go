package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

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
	text, err := os.ReadFile(nightly)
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

const (
	nightly      = "../../.github/workflows/nightly.yml"
	keepFindings = "../../.github/workflows/keep-findings.yml"
	selftest     = "../../.github/workflows/selftest.yml"
)

func TestBothWorkflowsRestoreTheCachesFirst(t *testing.T) {
	for _, pattern := range []string{`shard: \[(.*)]`, `restore-keys: (.*)`, `(cache/restore|setup-go|toolchains|\$SET_UP)`} {
		first := regexp.MustCompile(`(?s:\A.*?)` + pattern)
		require.Equal(t, wordsOf(t, keepFindings, first), wordsOf(t, nightly, first))
	}
}

// A private repository has 2,000 minutes a month, and needs some of them for changes.
func TestPrivateScheduleFitsTheFreeMinutes(t *testing.T) {
	const ( // minutes on two cores, with checkout and builds, rounded up
		shardOverhead = 4
		explore       = 45
		report        = 5
		wholeSelftest = 400
	)
	days := func(workflow string) []string {
		text, err := os.ReadFile(workflow)
		require.NoError(t, err)
		skipping := regexp.MustCompile(`!startsWith\(github.event.schedule, '18 '\)|result != 'skipped'`)
		require.Len(t, skipping.FindAll(text, -1), strings.Count(string(text), "runs-on:"), "a job runs on every day")

		crons := wordsOf(t, workflow, regexp.MustCompile(`cron: "(?:[^1]|1[^8])\S* \d+ (\S+) \* \*"`))
		require.Len(t, crons, 1)
		require.Equal(t, 2, strings.Count(string(text), "cron:"))
		return strings.Split(crons[0], ",")
	}
	number := func(text string) int {
		n, err := strconv.Atoi(text)
		require.NoError(t, err)
		return n
	}

	nights := days(nightly)
	shards := len(wordsOf(t, nightly, regexp.MustCompile(`shard: \[(.*)]`)))
	sweep := number(wordsOf(t, nightly, regexp.MustCompile(`SWEEP_FOR: .* \|\| '(\d+)m'`))[0])
	total := len(nights)*(shards*(sweep+shardOverhead)+explore+report) + len(days(selftest))*wholeSelftest
	keeps := strings.Split(wordsOf(t, keepFindings, regexp.MustCompile(`cron: "\d+ \d+ (\S+) \* \*"`))[0], ",")
	require.LessOrEqual(t, total+len(keeps)*shards, 1500) // A job costs at least a minute.

	gap := 0
	for day := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC); day.Year() < 2029; day = day.AddDate(0, 0, 1) {
		gap++
		require.Less(t, 2*gap, 7, "GitHub may drop a run, and deletes a cache that is unused for a week: %v", day)
		if slices.Contains(slices.Concat(nights, keeps), strconv.Itoa(day.Day())) {
			gap = 0
		}
	}
}

// runLine runs the line of the nightly workflow that the pattern's first group matches, in dir.
func runLine(t *testing.T, dir, pattern string, env ...string) {
	text, err := os.ReadFile(nightly)
	require.NoError(t, err)
	c := exec.Command("bash", "-euc", regexp.MustCompile(pattern).FindStringSubmatch(string(text))[1])
	c.Dir, c.Env = dir, append(os.Environ(), env...)
	printed, err := c.CombinedOutput()
	require.NoError(t, err, "%s", printed)
}

func TestDropRemovesOnlyWhatItNames(t *testing.T) {
	for drop, want := range map[string][]string{
		"findings/a-shard-0": {"b-shard-0", "shard-0"},
		"*-shard-0":          {"shard-0"},
		"..":                 {"a-shard-0", "b-shard-0", "shard-0"},
	} {
		dir := t.TempDir()
		for _, name := range []string{"a-shard-0", "b-shard-0", "shard-0"} {
			require.NoError(t, os.MkdirAll(filepath.Join(dir, "findings", name, "sweeps"), 0o777))
		}
		runLine(t, dir, `run: (find findings .*)`, "DROP="+drop)
		left, _ := fs.Glob(os.DirFS(filepath.Join(dir, "findings")), "*")
		require.Equal(t, want, left, drop)
	}
}

func TestDownloadWorksTwice(t *testing.T) {
	dir := t.TempDir()
	const gh = "#!/bin/sh\nmkdir -p findings && set -C && echo >findings/report.html\n" // Like gh, it never overwrites.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "gh"), []byte(gh), 0o755))
	for range 2 {
		runLine(t, dir, `# +(.*gh run download.*)`, "PATH="+dir+":"+os.Getenv("PATH"))
	}
	reports, _ := filepath.Glob(filepath.Join(dir, "findings*/report.html"))
	require.Len(t, reports, 2)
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
