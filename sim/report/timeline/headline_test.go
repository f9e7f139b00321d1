package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestHeadline: a headline says what differs, and nothing twice.
func TestHeadline(t *testing.T) {
	for want, c := range map[string][2]string{
		"The acquire of caller 0 ends as busy instead of granted": {"the acquire of caller 0 ends: busy",
			"the acquire of caller 0 ends: granted"},
		"The acquire of caller 1 ends instead of the acquire of caller 0": {"the acquire of caller 1 ends: busy",
			"the acquire of caller 0 ends: busy"},
		"The reply settles the acquire of caller 0, but is not for it": {"the acquire of caller 0 ends: busy",
			"client 0 closes connection 1 (unmatched); the acquire of caller 0 ends: indeterminate"},
		"The client dials node 1 instead of node 2": {"client 0 dials node 1", "client 0 dials node 2"},
		"The client dials node 1 too early":         {"client 0 dials node 1: connection 2", "this dial 5 ms later"},
		"The client keeps connection 1 open, but must close it (torn)": {"nothing more",
			"client 0 closes connection 1 (torn)"},
		"The client forgets that node 1 is named as the leader": {"the leader hint is empty",
			"the leader hint is node 1"},
		"The client queues 2 releases of token 7 instead of 1": {
			"the number of the client's own releases of token 7 is 2",
			"the number of the client's own releases of token 7 is 1"},
		"Only 64 of 73 replies settle a request": {"nothing more: only 64 of 73 replies settle a request",
			"the acquire of caller 0 ends: busy; the acquire of caller 1 ends: busy"},
		"Wrong: one. Right: another": {"one", "another"},
		`The client sends "acquire a" with wait 9 ms instead of wait 8 ms`: {
			`client 0 writes "acquire a, owner x, wait 9 ms, lease 1 ms" on`,
			`client 0 writes "acquire a, owner x, wait 8 ms, lease 1 ms" on`},
		`The client sends "hello" where "acquire a" has to come`: {`client 0 writes "hello" on`,
			`client 0 writes "acquire a, owner x" on`},
	} {
		require.Equal(t, want, headline("the client did: "+c[0], "the protocol asks for: "+c[1], "the reply"))
	}
}
