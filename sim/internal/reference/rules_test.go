package reference_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"ticketing/model/rule"

	"github.com/stretchr/testify/require"
)

// TestWhereEachRuleIs: for each rule the last table of client/PROTOCOL.md names two files that cite it, and the rule
// has a dialogue.
func TestWhereEachRuleIs(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	page, err := os.ReadFile(filepath.Join(root, "client", "PROTOCOL.md"))
	require.NoError(t, err)
	rows := map[string][]string{}
	row := regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| `([^`]+)` \\| `([^`]+)` \\| `([^`]+)` \\|$")
	for _, m := range row.FindAllStringSubmatch(string(page), -1) {
		rows[m[1]] = m[2:]
	}
	require.Len(t, rows, len(rule.All))
	for _, rule := range rule.All {
		require.Len(t, rows[rule.ID], 3, "%s has no row", rule.ID)
		rows[rule.ID][2] = "cmd/internal/mutants/patches/" + rows[rule.ID][2] + ".patch"
		for _, file := range rows[rule.ID] {
			code, err := os.ReadFile(filepath.Join(root, file))
			require.NoError(t, err)
			require.Regexp(t, `\b`+rule.ID+`\b`, string(code), "%s does not cite %s", file, rule.ID)
		}
		require.FileExists(t, filepath.Join(root, "client", "demux", "testdata", "dialogues", rule.ID))
	}
}
