package rule_test

import (
	"fmt"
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
