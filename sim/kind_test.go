package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestKindHasNoDetails(t *testing.T) {
	for fact, want := range map[string]string{
		"rule r: When a connection ends, all is lost.":   "rule r: When a connection ends, all is lost.",
		`client 1 reads "T b c0a-2\n" on connection 3`:   "client _ reads _ on connection _",
		"node 0 grants lock aax, token 7, lease 64 ms":   "node _ grants lock _, token _, lease _ ms",
		"client 1 calls release of lock b, token 922…75": "client _ calls release of lock _, token _",
		"ended at 1.5 s, hash fe01, in\nthe \x1b[1m":     "ended at _ s, hash _, in the  [_",
	} {
		r := Result{Verdict: Violation, Property: "match", Evidence: []string{fact}}
		require.Equal(t, "violation match: "+want, r.Signature())
	}
}
