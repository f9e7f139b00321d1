package readme

import (
	"flag"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const manualFile = "../../cmd/ticketsim/README.md"

var delve = flag.Bool("delve", false, "install Delve and run the manual's debugging instructions")

// recipe returns the first code block of the manual that contains the given text.
func recipe(t *testing.T, text string) string {
	for _, m := range example.FindAllStringSubmatch(readFile(t, manualFile), -1) {
		if code := m[2]; strings.Contains(code, text) {
			return code
		}
	}
	t.Fatalf("the manual has no code block with %q", text)
	return ""
}

// TestCoverage runs the manual's coverage instructions with both a sweep and the model checker.
func TestCoverage(t *testing.T) {
	t.Parallel()
	sweep := strings.ReplaceAll(recipe(t, "GOCOVERDIR"), "bin/", t.TempDir()+"/")
	search := strings.Replace(sweep, "sweep --seeds 0..300", "explore --scope redirect --calls 1", 1)
	require.NotEqual(t, sweep, search)

	for commands, percentMin := range map[string]float64{sweep: 80, search: 40} {
		out, err := shell("../..", "set -e\n"+commands).CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Regexp(t, `(?m)^ticketing/client/demux/\w+\.go:\S+ \d+ 0$`, string(out))

		m := regexp.MustCompile(`coverage: ([\d.]+)%`).FindSubmatch(out)
		require.NotNil(t, m, "%s", out)
		percent, err := strconv.ParseFloat(string(m[1]), 64)
		require.NoError(t, err)
		require.Greater(t, percent, percentMin, commands)
	}
}

// TestDelve runs the manual's debugging instructions, including the variations the manual mentions.
func TestDelve(t *testing.T) {
	if !*delve {
		t.Skip("slow: builds Delve and an unoptimized ticketsim; .ci/selftest runs it with -delve")
	}
	repo := newCopy(t)
	bin := t.TempDir()
	t.Setenv("GOBIN", bin)
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))

	var commands []string
	var typed string
	for line := range strings.Lines(recipe(t, "(dlv)")) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			commands = append(commands, strings.TrimSpace(command))
		} else {
			typed += strings.TrimPrefix(line, "(dlv) ")
		}
	}
	install, debug := commands[0], commands[1]
	mustRun(t, repo, install)

	// session starts Delve with a shell command, feeds it input and returns its combined output.
	session := func(command, typed string) string {
		c := shell(repo, strings.Replace(command, "dlv ", "dlv --allow-non-terminal-interactive ", 1))
		c.Stdin = strings.NewReader(typed)
		out, _ := c.CombinedOutput() // The output is more informative than the exit status.
		return string(out)
	}
	const inCore = `\[Breakpoint \d\] ticketing/client/demux\.\(\*Machine\)\.Step\(\)`
	const toCore = "break demux.(*Machine).Step\ncontinue\n"

	out := session(debug, typed+"clearall\ncontinue\n")
	require.Regexp(t, `(?s)cluster\.beginStep\(\).*`+inCore+`.*demux\.Input \{.*seed \d+: passed`, out)
	require.Regexp(t, inCore, session("dlv debug ./cmd/ticketsim -- run seeds/calm.replay", toCore))
	require.Regexp(t, inCore, session("dlv test ./seeds -- -test.run Corpus/calm", toCore))

	// A new replay file has no coverage goal, so it would normally run only in a worker process.
	mustRun(t, repo, "go run ./cmd/ticketsim run 1 --record seeds/new.replay")
	require.Regexp(t, inCore, session("dlv test ./seeds -- -test.run Corpus/new", toCore))

	// With the README's bug, the debugger stops once at the failing step of the shrunk run, and nowhere else.
	mustRun(t, repo, plantBug)
	debug = "dlv debug ./cmd/ticketsim -- " + reproduce.FindString(readFile(t, readmeFile))
	plain := strings.Replace(debug, "dlv debug ./cmd/ticketsim --", "go run ./cmd/ticketsim", 1)
	report, _ := shell(repo, plain).Output() // The run fails.
	step := regexp.MustCompile(`\n> *(\d+) [^\n]* ends: not-sent`).FindSubmatch(report)
	require.NotNil(t, step, "%s", report)
	out = session(debug, "break cluster.beginStep if step == "+string(step[1])+"\ncontinue\ncontinue\n")
	require.Equal(t, 1, strings.Count(out, "[Breakpoint 1]"), out)
	require.Contains(t, out, "has exited with status 1")
}
