package reference_test

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
)

// For each rule, the last table of client/PROTOCOL.md names two source files and a mutant that cite it. Each rule also
// has a data-driven test.
func TestRuleIndex(t *testing.T) {
	root := filepath.Join("..", "..", "..")
	page, err := os.ReadFile(filepath.Join(root, "client", "PROTOCOL.md"))
	require.NoError(t, err)
	rows := map[string][]string{}
	row := regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\| `([^`]+)` \\| `([^`]+)` \\| `([^`]+)` \\|$")
	for _, m := range row.FindAllStringSubmatch(string(page), -1) {
		rows[m[1]] = m[2:]
	}
	require.Len(t, rows, len(rule.All))
	for _, r := range rule.All {
		require.Len(t, rows[r.ID], 3, "%s has no row", r.ID)
		rows[r.ID][2] = "cmd/internal/mutants/patches/" + rows[r.ID][2] + ".patch"
		for _, file := range rows[r.ID] {
			code, err := os.ReadFile(filepath.Join(root, file))
			require.NoError(t, err)
			require.True(t, regexp.MustCompile(`\b`+r.ID+`\b`).Match(code), "%s does not cite %s", file, r.ID)
		}
		require.FileExists(t, filepath.Join(root, "client", "demux", "testdata", "rules", r.ID))
	}
}
