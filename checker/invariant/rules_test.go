package invariant

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
)

// An example is a paragraph of a file in testdata, whose README.md describes the format.
type example struct{ why, broken, script, message string }

var exampleSyntax = regexp.MustCompile(
	`^(\S.*\.)\n  (?:passes|fails ([^|]+)) \| (.+(?:\n    .+)*)(?:\n  (.+))?\n?$`)

func examples(t *testing.T) (all []example) {
	files, err := filepath.Glob("testdata/*.txt")
	require.NoError(t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for paragraph := range strings.SplitSeq(string(text), "\n\n") {
			if strings.HasPrefix(paragraph, "#") {
				continue
			}
			m := exampleSyntax.FindStringSubmatch(paragraph)
			require.NotNil(t, m, "%s: not an example as testdata/README.md describes it:\n%s", file, paragraph)
			script := strings.Join(strings.Fields(m[3]), " ")
			all = append(all, example{why: m[1], broken: m[2], script: script, message: m[4]})
		}
	}
	return all
}

func TestExamples(t *testing.T) {
	for _, example := range examples(t) {
		t.Run(example.why, func(t *testing.T) {
			c := play(t, example.script)
			require.Equal(t, example.broken, broken(c), "%v", c.Failures())
			if example.broken == "" {
				return
			}
			require.Equal(t, c.Score().Broken, c.Score().Broken&c.Score().Exercised)
			require.Contains(t, strings.Join(c.Failures()[0].Evidence()[1:], "\n"), example.message)
		})
	}
}

// Each invariant has an example that exercises it and passes, and one that violates it.
func TestEveryInvariantHasExamples(t *testing.T) {
	var kept, violated rule.Set
	for _, example := range examples(t) {
		score := play(t, example.script).Score()
		violated |= score.Broken
		if example.broken == "" {
			kept |= score.Exercised
		}
	}
	for i := range rule.Every.All {
		require.True(t, violated.Has(i), "%s needs a check in checker/internal, and an example in "+
			"checker/invariant/testdata that fails it", i)
		require.True(t, kept.Has(i), "%s needs an example in checker/invariant/testdata that passes, and for which "+
			"its check calls Exercise or Count", i)
	}
}

// Replays every example as if the client had had twins, to see which rules are still enforced.
func TestRulesDespiteTwins(t *testing.T) {
	var counted, violated rule.Set
	for _, example := range examples(t) {
		config, all := parse(t, example.script)
		c := New()
		c.Reset(config)
		for i := range all {
			c.clients[0].view.HadTwins = true // A crash clears it.
			c.Observe(&all[i])
		}
		if example.broken == "" {
			require.Empty(t, c.Failures(), example.why)
			counted |= c.Score().Exercised
		}
		for _, f := range c.Failures() {
			violated |= rule.SetOf(f.Property)
		}
	}

	require.Equal(t, "notice lane prompt justified-close", ids(rule.OfContract&^violated))
	require.Empty(t, ids(rule.OfPolicy&violated))
	require.Empty(t, ids(counted&^violated), "a rule that cannot fail must not count as exercised")
}

// ids returns the IDs of the rules, separated by spaces.
func ids(rules rule.Set) string {
	var all []string
	for i := range rules.All {
		all = append(all, i.String())
	}
	return strings.Join(all, " ")
}

func TestReferenceListsEveryPhrase(t *testing.T) {
	reference, err := os.ReadFile("testdata/README.md")
	require.NoError(t, err)
	for phrase := range phrases {
		require.True(t, strings.Contains(string(reference), "`"+phrase+"`"),
			"script_test.go defines the phrase %q, but testdata/README.md does not list it", phrase)
	}
}
