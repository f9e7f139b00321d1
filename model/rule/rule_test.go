package rule_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
)

func Example() {
	fmt.Println(rule.Unmatched, "says:", rule.All[rule.Unmatched].Text)
	// Output: unmatched says: The client must close the connection when a valid reply matches no pending request.
}

func TestTable(t *testing.T) {
	seen := map[string]bool{}
	for i, r := range rule.All {
		require.Regexp(t, `^[a-z]+(-[a-z]+)*$`, r.ID)
		require.False(t, seen[r.ID], "%s is there twice", r.ID)
		seen[r.ID] = true

		require.Equal(t, r.Kind, rule.KindOf(r.ID))
		require.Equal(t, r.Kind == rule.Basic || r.Kind == rule.Guarantee, i < rule.NumContract, r.ID)
		require.NotEmpty(t, r.Text, r.ID)
		require.Equal(t, r.Kind == rule.Policy && i >= rule.NumInvariants, r.Title == "", r.ID)
		for _, id := range r.Related {
			require.NotZero(t, rule.KindOf(id), "%s cites %s", r.ID, id)
		}
	}
	require.Zero(t, rule.KindOf("no-such-rule"))
}

// ruleDefinition matches the start of a rule's text in POLICY.md, and the dagger of a rule that has no invariant.
var ruleDefinition = regexp.MustCompile("(?m)^- \\*\\*`([a-z-]+)`\\*\\*(†?): ")

func TestPolicyDefinesEveryPolicyRule(t *testing.T) {
	page, err := os.ReadFile("../../client/POLICY.md")
	require.NoError(t, err)

	var defined, listed []string
	for _, m := range ruleDefinition.FindAllStringSubmatch(string(page), -1) {
		defined = append(defined, m[1])
		require.Equal(t, rule.SetOf(m[1]) == 0, m[2] != "",
			"client/POLICY.md must mark %s with † if, and only if, model/rule/rule.go has no constant for it", m[1])
	}
	for _, r := range rule.All {
		if r.Kind == rule.Policy {
			listed = append(listed, r.ID)
		}
	}
	for _, id := range listed {
		require.True(t, slices.Contains(defined, id), "model/rule/rule.go lists %s, but client/POLICY.md lacks it", id)
	}
	for _, id := range defined {
		require.True(t, slices.Contains(listed, id), "client/POLICY.md defines %s, but model/rule/rule.go lacks it", id)
	}
}
