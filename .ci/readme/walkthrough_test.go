package readme

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The README's walkthrough plants a bug and finds it with a short sweep, which shrinks the failing seed. To keep the
// run readable, it sweeps the scenario "calm", which draws no options, fault rates or extreme values.
const (
	plantBug  = "git apply cmd/mutants/example.patch"
	removeBug = "git apply -R cmd/mutants/example.patch"

	walkthroughSeeds = 30 // number of seeds in the walkthrough's sweep
	rangesMax        = 30 // seed ranges to try; most work, thanks to the sweep's flags
)

// These match the walkthrough's commands. The groups are the text before the seeds, the seeds, and the rest.
var (
	sweepCommand  = regexp.MustCompile(`(?m)^(\$ .* sweep --seeds )(\d+\.\.\d+)( --scenario calm .*\n)`)
	shrinkCommand = regexp.MustCompile(`(?m)^(\$ .* run )(\d+)( --scenario calm .*--shrink .*\n)`)
)

// These match the output that the README's prose and .github/history.svg describe. Change them together.
var (
	finding = regexp.MustCompile(`fails? like seed (\d+):\n`)
	cause   = regexp.MustCompile(`(?s)\n> [^\n]* grants lock a to owner 1: .* fault on connection 1: .*` +
		`\n> [^\n]* ends: not-sent .*\n> [^\n]* ends: timed-out\n.*\nviolation of timed-out-while-free`)
)

// reportedSeed returns the seed in a sweep's output, or "" unless the only finding is the one that the README explains.
func reportedSeed(output string) string {
	if !cause.MatchString(output) || strings.Contains(output, "Other failures") {
		return ""
	}
	return finding.FindStringSubmatch(output)[1]
}

// shrunkSeed returns the seed that the walkthrough shrinks.
func shrunkSeed(t *testing.T, readme string) string {
	m := shrinkCommand.FindStringSubmatch(readme)
	require.NotNil(t, m, "the README has no command that matches %s", shrinkCommand)
	return m[2]
}

// shrinkArgs returns the seed and the flags of the walkthrough's run command.
func shrinkArgs(t *testing.T, readme string) string {
	seed := shrunkSeed(t, readme)
	flags, _, _ := strings.Cut(shrinkCommand.FindStringSubmatch(readme)[3], " --html")
	return seed + flags
}

// requireProseFits checks that the output shown in readme matches the surrounding explanation.
func requireProseFits(t *testing.T, readme string) {
	require.Contains(t, readme, "\nFAIL\n", "the regression test must fail while the bug is planted")
	require.Equal(t, shrunkSeed(t, readme), reportedSeed(readme), "the README must shrink the reported seed")
}

// reseed updates the walkthrough's seeds so that the output matches the prose. It keeps the current seeds if possible.
func reseed(t *testing.T, repo, readme string) string {
	require.True(t, sweepCommand.MatchString(readme), "the README has no command that matches %s", sweepCommand)
	shrunkSeed(t, readme)
	mustRun(t, repo, plantBug)
	defer mustRun(t, repo, removeBug)

	for i := range rangesMax {
		sweep := sweepCommand.FindString(readme)
		t.Log("trying", strings.TrimSpace(sweep))
		if seed := reportedSeed(transcript(t, repo, sweep)); seed != "" {
			return shrinkCommand.ReplaceAllString(readme, "${1}"+seed+"${3}")
		}

		next := fmt.Sprintf("%d..%d", i*walkthroughSeeds, (i+1)*walkthroughSeeds)
		readme = sweepCommand.ReplaceAllString(readme, "${1}"+next+"${3}")
	}
	t.Fatalf("none of %d seed ranges gives a shrunk run that matches %s", rangesMax, cause)
	return ""
}

// screenshot returns a PNG of the HTML page for a run with the walkthrough's bug, or "" if no browser is installed.
func screenshot(t *testing.T, repo, args string) string {
	browser, err := exec.LookPath("chromium")
	if err != nil {
		browser, err = exec.LookPath("google-chrome")
	}
	if err != nil {
		t.Log("skipped the screenshot, which needs Chromium")
		return ""
	}
	mustRun(t, repo, plantBug)
	defer mustRun(t, repo, removeBug)

	// The manual shows a rule violation. The run is not shrunk, so that the picture changes only if the run does.
	args = strings.NewReplacer(" --checks linearizability", "", " --shrink", "").Replace(args)
	dir := t.TempDir()
	page, png := filepath.Join(dir, "run.html"), filepath.Join(dir, "run.png")
	mustRun(t, repo, fmt.Sprintf("! go run ./cmd/ticketsim run %s --html '%s'", args, page))
	require.FileExists(t, page)

	out, err := exec.Command(browser, "--headless", "--no-sandbox", "--hide-scrollbars", "--window-size=1400,1060",
		"--virtual-time-budget=10000", "--screenshot="+png, "file://"+page).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return readFile(t, png)
}
