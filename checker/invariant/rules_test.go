package invariant

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
)

// An example is a paragraph of a file in testdata. It has a sentence that says why, a verdict with a script (see
// script_test.go), and optionally a part of the message:
//
//	A reply on another connection answers nothing.
//	  fails match | [sent], dial conn=2, read T conn=2, timed-out
//	  does not answer its request
//
// The verdict is "passes", "passes by EXEMPTION", or "fails" with the violated invariants, earliest first.
type example struct{ why, broken, exemption, script, message string }

var exampleSyntax = regexp.MustCompile(
	`^(\S.*\.)\n  (?:passes|passes by (\S+)|fails ([^|]+)) \| (.+(?:\n    .+)*)(?:\n  (.+))?\n?$`)

func examples(t *testing.T) (all []example) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for paragraph := range strings.SplitSeq(string(text), "\n\n") {
			m := exampleSyntax.FindStringSubmatch(paragraph)
			require.NotNil(t, m, "%s: %s", file, paragraph)
			script := strings.Join(strings.Fields(m[4]), " ")
			all = append(all, example{why: m[1], exemption: m[2], broken: m[3], script: script, message: m[5]})
		}
	}
	return all
}

func TestExamples(t *testing.T) {
	var exercised, failed Set
	for _, example := range examples(t) {
		t.Run(example.why, func(t *testing.T) {
			c := check(t, example.script)
			require.Equal(t, example.broken, broken(c), "%v", c.Failures())
			failed |= c.Score().Broken
			if example.broken == "" {
				exercised |= c.Score().Exercised
				return
			}
			require.Equal(t, c.Score().Broken, c.Score().Broken&c.Score().Exercised)
			require.Contains(t, strings.Join(c.Failures()[0].Evidence()[1:], "\n"), example.message)
		})
	}
	for _, r := range rule.Invariants {
		require.NotZero(t, exercised&SetOf(r.ID), "no example keeps %s", r.ID)
		require.NotZero(t, failed&SetOf(r.ID), "no example breaks %s", r.ID)
	}
}

// exemptions returns the names of all exemptions, from the source.
func exemptions(t *testing.T) (names []string) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range regexp.MustCompile(`\.exempt\(\s*"([a-z-]+)"`).FindAllSubmatch(text, -1) {
			require.NotContains(t, names, string(m[1]))
			names = append(names, string(m[1]))
		}
	}
	return names
}

// Each exemption has an example of a legal behavior that raises an alarm without it.
func TestEveryExemptionIsNeeded(t *testing.T) {
	all := examples(t)
	for _, name := range exemptions(t) {
		if !slices.ContainsFunc(all, func(e example) bool { return e.exemption == name }) {
			t.Errorf("no example passes by %s", name)
		}
	}

	for _, example := range all {
		if example.exemption == "" {
			continue
		}
		config, events := parse(t, example.script)
		config.disabled = example.exemption
		c := New()
		c.Reset(config)
		if feed(c, events); c.Failures() == nil {
			t.Errorf("passes without %s: %s", example.exemption, example.why)
		}
	}
}

// The comment of each exemption names a file that has an example for it.
func TestEveryExemptionNamesItsTrace(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	citation := regexp.MustCompile(`// Test trace: "(passes by ([a-z-]+))" in (testdata/\w+\.txt)\.\nfunc `)

	var cited []string
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, m := range citation.FindAllStringSubmatch(string(source), -1) {
			verdict, name, traces := m[1], m[2], m[3]
			text, err := os.ReadFile(traces)
			require.NoError(t, err)
			require.True(t, strings.Contains(string(text), verdict+" |"), "%s has no example of %s", traces, name)
			cited = append(cited, name)
		}
	}
	require.ElementsMatch(t, exemptions(t), cited)
}

// A rule must not look fully checked where an exemption has kept it from failing.
func TestWhatIsExcusedIsCounted(t *testing.T) {
	// These decide whether there is an occasion at all: whether a connection is working, or has been a try at its node.
	noOccasion := []string{
		"checking", "old-request", "heartbeat", "doubt-behind-write", "side-connection", "caller-left",
	}
	// One mistake can break two rules. It is reported under the more specific, and may be excused under the other.
	general := map[string]rule.Invariant{"lane": rule.Orphan, "values": rule.JustifiedClose}

	for _, example := range examples(t) {
		if example.exemption == "" || slices.Contains(noOccasion, example.exemption) {
			continue
		}
		config, events := parse(t, example.script)
		config.disabled = example.exemption
		without := New()
		without.Reset(config)
		feed(without, events)
		id := without.Failures()[0].Property

		exempt := check(t, example.script).Score().Exempt
		count := exempt[slices.IndexFunc(rule.Invariants, func(r rule.Rule) bool { return r.ID == id })]
		if other, ok := general[id]; ok {
			count += exempt[other]
		}
		if count == 0 {
			t.Errorf("%s excuses %s, but no exempt occasion is counted: %s", example.exemption, id, example.why)
		}
	}
}
