package invariant

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
)

// For each rule of the client, .github/RULES.md lists the checker's files that use the rule's constant.
func TestRuleIndexListsChecks(t *testing.T) {
	files := filesByConstant(t)
	var want []string
	for i, r := range rule.All {
		if i < rule.NumInvariants {
			checks := files[strings.ReplaceAll(r.ID, "-", "")]
			require.NotEmpty(t, checks, "no check uses the constant for %s", r.ID)
			want = append(want, fmt.Sprintf("| `%s` | `%s` |", r.ID, strings.Join(checks, "`, `")))
		} else if r.Kind == rule.Policy {
			want = append(want, fmt.Sprintf("| `%s` | unit tests only |", r.ID))
		}
	}

	page, err := os.ReadFile("../../.github/RULES.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(page), "## Where each rule is checked")
	got := regexp.MustCompile("(?m)^\\| `.*\\|").FindAllString(section, -1)
	require.Equal(t, want, got, `update "Where each rule is checked" in .github/RULES.md`)
}

// filesByConstant maps each name from package rule, in lower case, to the files in checker/internal that use it.
func filesByConstant(t *testing.T) map[string][]string {
	constant := regexp.MustCompile(`\brule\.(\w+)`)
	files := map[string][]string{}
	for _, dir := range []string{"policy", "contract", "facts"} {
		paths, err := filepath.Glob("../internal/" + dir + "/*.go")
		require.NoError(t, err)
		for _, path := range paths {
			code, err := os.ReadFile(path)
			require.NoError(t, err)
			for _, m := range constant.FindAllStringSubmatch(string(code), -1) {
				name := strings.ToLower(m[1])
				files[name] = slices.Compact(append(files[name], dir+"/"+filepath.Base(path)))
			}
		}
	}
	return files
}
