package readme

import (
	"flag"
	"iter"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "rewrite the samples of output in the documents")

var (
	// In a sample of a command's output, failure matches the line that shows that the command fails, and violation the
	// name of the rule that was broken.
	failure   = regexp.MustCompile(`(?m)^FAIL`)
	violation = regexp.MustCompile(`(?m)^violation of [\w-]+`)

	// shrunkRun matches a shrunk run's heading and events, and event one of those events.
	shrunkRun = regexp.MustCompile(`(?ms)^shrunk from .*?^run --trace shows .*?\n`)
	event     = regexp.MustCompile(`(?m)^[> ] *\d+ +\d+\.\d+  .*`)

	// reproduce matches the command that reproduces the README's bug.
	reproduce = regexp.MustCompile(`run \d+ [^\n]*--shrink`)
	// findBug matches the README's commands that plant its bug and find it.
	findBug = regexp.MustCompile(regexp.QuoteMeta(plantBug) + `\n\$ (.*)`)

	// number matches a count, a time, a seed or a hash.
	number = regexp.MustCompile(`\b[0-9a-f]*\d[0-9a-f]*([,.]\d+)*\b`)

	// goRunStatus matches a program's exit status as go run prints it, before it exits with status 1 itself.
	goRunStatus = regexp.MustCompile(`(?m)^exit status (\d+)\n\z`)
)

// commands yields each command of a console block, with the sample of its output.
func commands(block string) iter.Seq2[string, string] {
	return func(yield func(command, sample string) bool) {
		for _, part := range strings.Split("\n"+block, "\n$ ")[1:] {
			command, sample, _ := strings.Cut(part, "\n")
			if !yield(command, sample) {
				return
			}
		}
	}
}

// checkSample runs a command of a document. It must end as its sample does, and print the sample's words and events.
// Other numbers may differ, because they change with the code or the machine. With -update, checkSample writes the
// actual numbers and events to the document.
func checkSample(t *testing.T, dir, document, command, sample string) {
	c := shell(dir, shorten.Replace(command))
	output, _ := c.CombinedOutput()
	printed, status := string(output), c.ProcessState.ExitCode()
	if m := goRunStatus.FindStringSubmatch(printed); m != nil {
		status, _ = strconv.Atoi(m[1])
	}
	why := command + "\n" + printed + "\nif the code has changed on purpose, run .ci/regenerate samples"

	want := 0
	if failure.MatchString(sample) {
		want = 1
	}
	require.Equal(t, want, status, why)
	if rule := violation.FindString(sample); rule != "" {
		require.Equal(t, rule, violation.FindString(printed), why)
	}
	require.Empty(t, event.FindString(shrunkRun.ReplaceAllString(sample, "")), "%s: show a run whole", command)
	if shorten.Replace(command) != command || strings.HasPrefix(command, "git ") {
		return // The output depends on random seeds, or on the time of a commit.
	}

	current := shrunkRun.ReplaceAllLiteralString(sample, shrunkRun.FindString(printed))
	if !*update {
		require.Equal(t, current, sample, why)
	}
	current, ok := withNumbersOf(printed, current)
	require.True(t, ok, "%s no longer prints these words, so edit its sample:\n%s\n%s", command, sample, printed)
	if *update {
		rewrite(t, document, strings.NewReplacer(command+"\n"+sample, command+"\n"+current).Replace)
	}
}

// withNumbersOf returns sample with the numbers and line breaks of printed. It fails unless printed has the parts of
// sample between its ellipses, in order.
func withNumbersOf(printed, sample string) (string, bool) {
	parts := strings.Split(sample, "...")
	for i, part := range parts {
		words := strings.Join(strings.Fields(number.ReplaceAllString(part, "\x00")), " ")
		pattern := strings.NewReplacer(" ", `\s+`, "\x00", `[0-9a-f,.]+`).Replace(regexp.QuoteMeta(words))
		at := regexp.MustCompile(pattern).FindStringIndex(printed)
		if at == nil {
			return "", false
		}
		parts[i] = strings.Replace(part, strings.TrimSpace(part), printed[at[0]:at[1]], 1)
		printed = printed[at[1]:]
	}
	return strings.Join(parts, "..."), true
}

func rewrite(t *testing.T, document string, edit func(string) string) {
	require.NoError(t, os.WriteFile(document, []byte(edit(readFile(t, document))), 0o666))
}

var seedUpdate sync.Once

// updateSeed, with -update, makes both documents reproduce the seed that a sweep reports for the README's bug.
func updateSeed(t *testing.T) {
	if !*update {
		return
	}
	seedUpdate.Do(func() {
		sweep := findBug.FindStringSubmatch(readFile(t, readmeFile))[1]
		printed, _ := shell(newCopy(t), plantBug+" && "+sweep).Output()
		command := reproduce.FindString(string(printed))
		require.NotEmpty(t, command, "%s", printed)
		for _, document := range []string{readmeFile, manualFile} {
			rewrite(t, document, func(text string) string { return reproduce.ReplaceAllString(text, command) })
		}
	})
}

// The README, the manual and the manual's picture all present the same bug, so they must show the same run.
func TestDocumentsShowOneRun(t *testing.T) {
	readme := readFile(t, readmeFile)
	both := readme + readFile(t, manualFile)
	for _, command := range reproduce.FindAllString(both, -1) {
		require.Equal(t, reproduce.FindString(readme), command)
	}

	runs := shrunkRun.FindAllString(both, -1)
	require.NotEmpty(t, runs)
	for _, run := range runs {
		require.Equal(t, run, readFile(t, "../../.github/run-page.txt"), "run .ci/regenerate samples screenshot")
	}
	require.Empty(t, event.FindString(shrunkRun.ReplaceAllString(both, "")), "only a whole run can be checked")
}

// The README introduces shrinking with its sample, so that run must shrink, and leave nothing to explain away.
func TestReadmeRunShrinks(t *testing.T) {
	heading := regexp.MustCompile(`^shrunk from \d[\d,]{2,} steps to \d\d?; \d nodes?, 1 client; faults: [\w.-]+\n`)
	require.Regexp(t, heading, shrunkRun.FindString(readFile(t, readmeFile)), "give the README's sweep other --seeds")
}

// The README's last section lists every document, apart from those that describe test data or feed the scorecard.
func TestReadmeListsTheDocuments(t *testing.T) {
	_, table, _ := strings.Cut(readFile(t, readmeFile), "\n## Documents\n")
	tracked, err := shell("../..", "git ls-files '?*/*.md' ':!*/testdata/*' ':!sim/drivers/*/*'").Output()
	require.NoError(t, err)
	require.NotEmpty(t, tracked)
	for name := range strings.FieldsSeq(string(tracked)) {
		require.Contains(t, table, "]("+name+")")
	}
}

func TestWithNumbersOf(t *testing.T) {
	const printed = "starting\n1,024 seeds: passed (hash 0fa1)\n  rules  2 held,\n         3 broken\n"
	current, ok := withNumbersOf(printed, "...\n9 seeds: passed (hash 77)\n  ...\n  2 held, 0 broken\n")
	require.True(t, ok)
	require.Equal(t, "...\n1,024 seeds: passed (hash 0fa1)\n  ...\n  2 held,\n         3 broken\n", current)

	for _, sample := range []string{"9 seeds: failed", "2 held...passed"} {
		_, ok = withNumbersOf(printed, sample)
		require.False(t, ok, sample)
	}
}
