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

// An example is a paragraph of a file in testdata. It has a sentence that says why, a verdict with a script (see
// script_test.go), and optionally a part of the message:
//
//	A reply on another connection answers nothing.
//	  fails match | [sent], dial conn=2, read T conn=2, timed-out
//	  does not answer its request
//
// The verdict is "passes", or "fails" with the violated invariants, earliest first. The examples in limits.txt are
// bugs that pass; sim/README.md lists their kinds under "What a sweep does not find".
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
			m := exampleSyntax.FindStringSubmatch(paragraph)
			require.NotNil(t, m, "%s: %s", file, paragraph)
			script := strings.Join(strings.Fields(m[3]), " ")
			all = append(all, example{why: m[1], broken: m[2], script: script, message: m[4]})
		}
	}
	return all
}

func TestExamples(t *testing.T) {
	var exercised, failed rule.Set
	for _, example := range examples(t) {
		t.Run(example.why, func(t *testing.T) {
			c := play(t, example.script)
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
	for i := range rule.Every.All {
		require.True(t, exercised.Has(i), "no example keeps %s", i)
		require.True(t, failed.Has(i), "no example breaks %s", i)
	}
}
