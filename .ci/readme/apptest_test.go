package readme

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const appGuideFile = "../../sim/apptest/README.md"

var (
	// The sample leaves out how long the tests took, the events after the story, and the lines that go test adds.
	testTime   = regexp.MustCompile(` \(\d+\.\d+s\)`)
	laterLines = regexp.MustCompile(`(?s)( resumes\n(?:[^\n]*\n){3}).*\n( +)(go test [^\n]*\n).*`)

	shrunkTo = regexp.MustCompile(`faults? to (\d+)`)
)

// TestAppGuide follows the guide to sim/apptest in a module of its own, from the failure to the fix.
func TestAppGuide(t *testing.T) {
	t.Parallel()
	guide, blocks := readFile(t, appGuideFile), map[string]string{}
	require.LessOrEqual(t, len(strings.Fields(guide)), 700)
	for _, m := range example.FindAllStringSubmatch(guide, -1) {
		blocks[m[1]] = m[2]
	}
	app := t.TempDir()
	save := func(code string) {
		require.NoError(t, os.WriteFile(filepath.Join(app, "ledger_test.go"), []byte(code), 0o666))
	}
	save(blocks["go"])
	mustRun(t, app, "go mod init ledger && "+dependCommand(t))

	for command, sample := range commands(blocks["console"]) {
		output, err := shell(app, command).CombinedOutput()
		require.Error(t, err)
		current := laterLines.ReplaceAllString(testTime.ReplaceAllString(string(output), ""), "$1$2...\n$2$3")
		if *update {
			rewrite(t, appGuideFile, strings.NewReplacer(command+"\n"+sample, command+"\n"+current).Replace)
		} else {
			require.Equal(t, current, sample, "if the code has changed on purpose, run .ci/regenerate samples")
		}

		again, err := shell(app, laterLines.FindStringSubmatch(string(output))[3]).CombinedOutput()
		require.Error(t, err)
		require.Contains(t, testTime.ReplaceAllString(string(again), ""), strings.Split(current, "...")[0])
	}
	requireEasyToFind(t, app)

	before, after, _ := strings.Cut(strings.TrimPrefix(blocks["diff"], "-"), "\n+")
	require.Contains(t, blocks["go"], before)
	save(strings.Replace(blocks["go"], before+"\n", after, 1))
	output, err := shell(app, "go test -v").CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Regexp(t, `200 seeds: .*\n +faults: [1-9]`, string(output))
}

// requireEasyToFind checks that a tenth of the seeds find the bug in app, and shrink to two faults on average.
func requireEasyToFind(t *testing.T, app string) {
	const seeds = 200
	output, _ := shell(app, fmt.Sprintf(`go test -c -o test && for seed in $(seq %d); do
		./test -test.run TestDeposit/seed=$seed
	done`, seeds)).CombinedOutput()
	failures, faults := shrunkTo.FindAllSubmatch(output, -1), 0
	for _, m := range failures {
		n, _ := strconv.Atoi(string(m[1]))
		faults += n
	}
	require.GreaterOrEqual(t, len(failures), seeds/10)
	require.LessOrEqual(t, faults, 2*len(failures))
}
