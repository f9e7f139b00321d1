package rule_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
)

func ExampleFind() {
	fmt.Println(rule.Find("orphan").Text)
	// Output: A grant that arrives for no caller is released by its exact token.
}

func TestFind(t *testing.T) {
	for _, r := range rule.All {
		require.Regexp(t, `^[a-z]+(-[a-z]+)*$`, r.ID)
		require.Equal(t, r, rule.Find(r.ID), "duplicate ID")
	}
	require.Panics(t, func() { rule.Find("no-such-rule") })
}
