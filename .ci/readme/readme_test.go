// Package readme tests the examples in README.md and the other documents.
package readme

import (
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
)

// The README and the manual show failures of this bug.
const plantBug = "git apply cmd/mutants/example.patch"

// guides lists the other documents that contain examples.
var guides = []string{clientGuideFile, manualFile, "../../cmd/ticketsim/LIVE.md"}

var (
	// example matches a fenced code block or inline code. Its groups are the block's language, the block's text and the
	// inline code.
	example = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```\n|`([^`\n]+)`")
	// inlineCommand matches inline code that is a complete command. It matches .ci/nightly only with SWEEP_FOR set,
	// because the default run takes eight hours.
	inlineCommand = regexp.MustCompile(`^(go run \./cmd/|SWEEP_FOR=)`)
)

// shorten rewrites the documents' long-running commands so that they finish in seconds.
var shorten = strings.NewReplacer(
	"--for 10m", "--for 1s",
	"--for 8h", "--for 1s",
	"full --seeds 0..200", "full --seeds 0..4",
	"SWEEP_FOR=10s", "SWEEP_FOR=2s",
	"explore   #", "explore --scope redirect --calls 1 #",
	"go test ./...", "go list -deps -test ./...",
)

// newCopy returns a copy of the repository with a history of one commit, which contains any uncommitted changes.
func newCopy(t *testing.T) string {
	repo := filepath.Join(t.TempDir(), "ticketing")
	require.NoError(t, os.CopyFS(repo, os.DirFS("../..")))
	mustRun(t, repo, "rm -rf .git findings results && git init -q && git config user.name test && "+
		"git config user.email test@example.com && git add . && git commit -qm start")
	return repo
}

// TestExamples runs the README's commands in order in a single copy of the repository. Those in console blocks must
// agree with their samples, and all others must succeed.
func TestExamples(t *testing.T) {
	updateSeed(t)
	t.Parallel()
	repo := newCopy(t)
	for _, m := range example.FindAllStringSubmatch(readFile(t, readmeFile), -1) {
		switch language, code, inline := m[1], m[2], m[3]; {
		case language == "console":
			for command, sample := range commands(code) {
				checkSample(t, repo, readmeFile, command, sample)
			}
		case language == "sh":
			mustRun(t, repo, "set -e\n"+shorten.Replace(code))
		case inlineCommand.MatchString(inline):
			mustRun(t, repo, shorten.Replace(inline))
		}
	}

	summary := readFile(t, filepath.Join(repo, "findings/summary.md"))
	require.Contains(t, summary, "step sweep passed", "the report must come from the nightly run")
	require.Contains(t, summary, "## Passed")

	// Run CONTRIBUTING.md last, because its only shell block renames the module.
	for _, m := range example.FindAllStringSubmatch(readFile(t, "../../.github/CONTRIBUTING.md"), -1) {
		if language, code := m[1], m[2]; language == "sh" {
			mustRun(t, repo, "set -e\n"+shorten.Replace(code))
		}
	}
}

// TestManual runs the manual's console blocks in order. A block runs with the README's bug if its sample shows a
// failure, and otherwise without.
func TestManual(t *testing.T) {
	updateSeed(t)
	t.Parallel()
	repo := newCopy(t)
	mustRun(t, repo, "git tag GOOD && git commit -qm before --allow-empty && "+plantBug+" && git commit -qam bug && "+
		"git commit -qm after --allow-empty && git tag BAD")

	for _, m := range example.FindAllStringSubmatch(readFile(t, manualFile), -1) {
		language, code := m[1], m[2]
		if language != "console" {
			continue
		}
		if failure.MatchString(code) {
			mustRun(t, repo, "git checkout -q BAD")
		} else {
			mustRun(t, repo, "git checkout -q GOOD")
		}
		for command, sample := range commands(code) {
			checkSample(t, repo, manualFile, command, sample)
			if strings.HasPrefix(command, "git bisect run") {
				mustRun(t, repo, `test "$(git log -1 --format=%s refs/bisect/bad)" = bug`)
			}
		}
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
	mustRun(t, app, "go mod init app && "+dependCommand(t)+" && go test -short")
}

// dependCommand returns the client guide's command that makes a module depend on this repository.
func dependCommand(t *testing.T) string {
	repo, err := filepath.Abs("../..")
	require.NoError(t, err)
	command := regexp.MustCompile(`go mod edit .*`).FindString(readFile(t, clientGuideFile))
	return strings.Replace(command, "../ticketing", "'"+repo+"'", 1)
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
