// Package readme tests the examples in README.md. After a change that alters their output, run
//
//	go test -C .ci ./readme -update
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

	"github.com/stretchr/testify/require"
)

const readmeFile = "../../README.md"

// guides are the other documents with examples. Their output is not shown.
var guides = []string{"../../client/README.md", "../../cmd/ticketsim/README.md"}

var update = flag.Bool("update", false, "rewrite the output shown in README.md")

var (
	codeBlock = regexp.MustCompile("(?s)```(\\w*)\n(.*?)```\n")
	varying   = regexp.MustCompile(`\([\d.]+ s, [\d,]+/s| at commit [0-9a-f]+(-dirty)?`)
	reproduce = regexp.MustCompile(`(?m)^(?:\$ )?go run ./cmd/ticketsim run (\d+)`)
)

// TestExamples follows the README in a copy of the repository. Console blocks must print what they show, the commands
// in sh blocks must parse, and Go blocks must compile in a module that depends on this one.
func TestExamples(t *testing.T) {
	data, err := os.ReadFile(readmeFile)
	require.NoError(t, err)
	readme := string(data)
	repo := filepath.Join(t.TempDir(), "ticketing")
	require.NoError(t, os.CopyFS(repo, os.DirFS("../..")))
	app := filepath.Join(repo, "../app")
	require.NoError(t, os.Mkdir(app, 0o755))

	got, all := readme, readme
	for _, guide := range guides {
		data, err := os.ReadFile(guide)
		require.NoError(t, err)
		all += string(data)
	}
	for i, block := range codeBlock.FindAllStringSubmatch(all, -1) {
		switch language, code := block[1], block[2]; language {
		case "console":
			got = strings.Replace(got, "```console\n"+code, "```console\n"+transcript(repo, code), 1)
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
	if *update {
		require.NoError(t, os.WriteFile(readmeFile, []byte(got), 0o644))
	} else {
		require.Equal(t, varying.ReplaceAllString(readme, ""), varying.ReplaceAllString(got, ""))
	}

	seeds := reproduce.FindAllStringSubmatch(got, 2)
	require.Equal(t, seeds[0][1], seeds[1][1], "the README must reproduce the seed that its sweep reports")

	mustRun(t, app, "go mod init app && "+regexp.MustCompile(`go mod edit .*`).FindString(all)+" && go test -short")
}

var (
	link    = regexp.MustCompile(`\]\(([^):#]*)(?:#([^)]*))?\)`)
	notWord = regexp.MustCompile(`[^\w -]`)
)

// TestLinks checks that every relative link in every document leads to a file and, if it names one, a heading.
func TestLinks(t *testing.T) {
	require.NoError(t, filepath.WalkDir("../..", func(name string, _ os.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".md" {
			return err
		}
		text, err := os.ReadFile(name)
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

// transcript runs the commands of a console block and returns them, each followed by its standard output.
func transcript(dir, block string) string {
	var text strings.Builder
	for line := range strings.Lines(block) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			out, _ := shell(dir, command).Output() // some examples fail on purpose
			text.WriteString(line + string(out))
		}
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
