// Package readme tests the examples in README.md. After a change that alters their output, run .ci/regenerate.
package readme

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

const (
	readmeFile      = "../../README.md"
	clientGuideFile = "../../client/README.md"
	screenshotFile  = "../../.github/run-page.png"
)

// guides lists the other documents that contain examples. They do not show command output.
var guides = []string{clientGuideFile, manualFile, "../../cmd/ticketsim/LIVE.md"}

var update = flag.Bool("update", false, "rewrite the output shown in README.md, and the screenshot")

var (
	// example matches a fenced code block or inline code. Its groups are the block's language, the block's text and the
	// inline code.
	example = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```\n|`([^`\n]+)`")
	// inlineCommand matches inline code that is a complete command. It matches .ci/nightly only with SWEEP_FOR set,
	// because the default run takes eight hours.
	inlineCommand = regexp.MustCompile(`^(go run \./cmd/|SWEEP_FOR=)`)

	// timing matches the output that differs between two runs of a command.
	timing = regexp.MustCompile(`\([^()]*/s, hash`)
)

// shorten rewrites the README's long-running commands so that they finish in seconds.
var shorten = strings.NewReplacer(
	"0..1000000", "0..100",
	"--for 10m", "--for 1s",
	"full --seeds 0..200", "full --seeds 0..4",
	"--nodes 3", "--seeds 0..100 --nodes 3",
	"SWEEP_FOR=10s", "SWEEP_FOR=2s",
	"ticketsim explore", "ticketsim explore --scope redirect --calls 1",
	"go test ./...", "go list -deps -test ./...",
)

// TestExamples runs the README's commands in order in a single copy of the repository. Console blocks must produce the
// output shown, and all other commands must succeed.
//
// With -update, it rewrites the console blocks instead, but only after every other check has passed.
func TestExamples(t *testing.T) {
	t.Parallel()
	readme := readFile(t, readmeFile)
	repo := filepath.Join(t.TempDir(), "ticketing")
	require.NoError(t, os.CopyFS(repo, os.DirFS("../..")))
	// Start a fresh git history so that the test does not depend on what is committed in the original.
	mustRun(t, repo, "rm -rf .git findings results && git init -q && git config user.name test && "+
		"git config user.email test@example.com && git add . && git commit -qm start")

	if *update {
		readme = reseed(t, repo, readme)
	}
	for _, m := range example.FindAllStringSubmatch(readme, -1) {
		switch language, code, inline := m[1], m[2], m[3]; {
		case language == "console":
			output := transcript(t, repo, code)
			want, got := timing.ReplaceAllString(code, ""), timing.ReplaceAllString(output, "")
			if !*update {
				require.Equal(t, want, got, "README.md is out of date; if the change is intended, run .ci/regenerate")
			} else if got != want {
				readme = strings.Replace(readme, m[0], "```console\n"+output+"```\n", 1)
			}
		case language == "sh":
			mustRun(t, repo, "set -e\n"+shorten.Replace(code))
		case language == "go": // an excerpt from the client guide, which TestGuides compiles
			unindent := strings.NewReplacer("\t", "").Replace
			require.Contains(t, unindent(readFile(t, clientGuideFile)), unindent(code))
		case inlineCommand.MatchString(inline):
			mustRun(t, repo, shorten.Replace(inline))
		}
	}
	requireProseFits(t, readme)

	summary := readFile(t, filepath.Join(repo, "findings/summary.md"))
	require.Contains(t, summary, "step sweep passed", "the report must come from the nightly run")
	require.Contains(t, summary, "## Passed")

	var png string
	if *update {
		png = screenshot(t, repo, shrinkArgs(t, readme))
	}

	// Run CONTRIBUTING.md last, because its only shell block renames the module.
	for _, m := range example.FindAllStringSubmatch(readFile(t, "../../.github/CONTRIBUTING.md"), -1) {
		if language, code := m[1], m[2]; language == "sh" {
			mustRun(t, repo, "set -e\n"+shorten.Replace(code))
		}
	}

	if *update {
		require.NoError(t, os.WriteFile(readmeFile, []byte(readme), 0o644))
	}
	if png != "" {
		require.NoError(t, os.WriteFile(screenshotFile, []byte(png), 0o644))
	}
}

// TestGuides checks that the commands in the guides' sh blocks parse and that their Go blocks work in a module that
// depends on this one.
func TestGuides(t *testing.T) {
	t.Parallel()
	repo, err := filepath.Abs("../..")
	require.NoError(t, err)
	app := t.TempDir()

	var all string
	for _, guide := range guides {
		all += readFile(t, guide)
	}
	for i, m := range example.FindAllStringSubmatch(all, -1) {
		switch language, code := m[1], m[2]; language {
		case "sh":
			for line := range strings.Lines(code) {
				if command, _, _ := strings.Cut(strings.TrimSpace(line), "#"); strings.HasPrefix(command, "go run") {
					mustRun(t, repo, command+" --help")
				}
			}
		case "go":
			file := filepath.Join(app, fmt.Sprintf("block%d_test.go", i))
			require.NoError(t, os.WriteFile(file, []byte("package app\n"+code), 0o644))
		}
	}
	depend := strings.Replace(regexp.MustCompile(`go mod edit .*`).FindString(all), "../ticketing", "'"+repo+"'", 1)
	mustRun(t, app, "go mod init app && "+depend+" && go test -short")
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}

var (
	link    = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]*))?\)`)
	notWord = regexp.MustCompile(`[^\w -]`)
)

// TestDocuments checks that every relative Markdown link points to an existing file and, if it has an anchor, an
// existing heading. It also checks that prose is wrapped.
func TestDocuments(t *testing.T) {
	require.NoError(t, filepath.WalkDir("../..", func(name string, _ os.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".md" {
			return err
		}
		text, err := os.ReadFile(name)
		requireWrapped(t, name, string(text))
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			target := name
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(name), m[1])
			}
			_, err := os.Stat(target)
			require.NoError(t, err, name)
			if m[2] != "" {
				require.Contains(t, anchors(t, target), m[2], name)
			}
		}
		return err
	}))
}

// requireWrapped fails if a line exceeds 120 columns. It skips table rows and code blocks, which cannot be wrapped.
func requireWrapped(t *testing.T, name, text string) {
	inCode := false
	for i, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		}
		if !inCode && !strings.HasPrefix(line, "|") {
			require.LessOrEqual(t, utf8.RuneCountInString(line), 120, "%s:%d", name, i+1)
		}
	}
}

func anchors(t *testing.T, name string) (anchors []string) {
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			heading := strings.TrimSpace(notWord.ReplaceAllString(strings.ToLower(line), ""))
			anchors = append(anchors, strings.ReplaceAll(heading, " ", "-"))
		}
	}
	return anchors
}

// transcript runs the commands of a console block and returns them, each followed by its standard output. Only the
// walkthrough's commands may fail: its regression test, and the others only by reporting a violation.
func transcript(t *testing.T, dir, block string) string {
	var text strings.Builder
	for line := range strings.Lines(block) {
		command, ok := strings.CutPrefix(line, "$ ")
		if !ok {
			continue
		}

		var stderr strings.Builder
		c := exec.Command("bash", "-o", "pipefail", "-c", command)
		c.Dir, c.Stderr = dir, &stderr
		out, err := c.Output()

		// go run exits with status 1 after any failure, and prints the program's own status.
		isViolation := strings.HasSuffix(stderr.String(), "exit status 1\n")
		hasBug := sweepCommand.MatchString(line) || shrinkCommand.MatchString(line)
		isRegressionTest := strings.HasPrefix(command, "go test ./seeds")
		if !isRegressionTest && !(hasBug && isViolation) {
			require.NoError(t, err, "%s%s%s", line, out, &stderr)
		}
		text.WriteString(line + string(out))
	}
	return text.String()
}

func mustRun(t *testing.T, dir, command string) {
	t.Helper()
	out, err := shell(dir, command).CombinedOutput()
	require.NoError(t, err, "%s\n%s", command, out)
}

func shell(dir, command string) *exec.Cmd {
	c := exec.Command("sh", "-c", command)
	c.Dir = dir
	return c
}
