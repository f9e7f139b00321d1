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

	got := readme
	for i, block := range codeBlock.FindAllStringSubmatch(readme, -1) {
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

	mustRun(t, app, "go mod init app && "+regexp.MustCompile(`go mod edit .*`).FindString(readme)+" && go test -short")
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
