package invariant

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVagueOutcomes(t *testing.T) {
	for _, tt := range []struct{ script, broken string }{
		{"acquire, expired at=2s, end", ""},
		{"[sent], read T, expired, end", ""},
		{"[sent], expired at=2s", "not-sent"},
		{"[sent], [granted], expired", "not-sent committed"},
		{"[sent], lose, expired", "ends-sent"},
		{"[sent], read T owner=2, expired", "match"},
		{"[sent], read ?, expired", "fatal"},
		{"[sent], read M, hang up, expired", "ends-sent"},
		{"[sent], read B, expired", "busy"},
		{"[sent], read A, expired", "match"},
		{"acquire, expired, dial, open, write A, sent A", "not-sent"},

		{"[writing], unsent, refused, end", ""},
		{"[writing], refused, sent A", "not-sent"},
		{"[sent], read T, refused", "values"},

		{"[sent], [granted], read A, declined, write R, step", ""},
		{"[sent], [granted], read A, write R, declined, step", ""},
		{"[sent], [granted], read A, declined, step", "orphan"},
		{"every node: no lane: [sent], dial conn=2, block conn=2, [granted], read A at=1ms, declined, step", ""},
		{"every node: no lane: [sent], dial conn=2, [granted], read A at=1ms, declined, step", "orphan"},
		{"[sent], declined", "match"},

		{"acquire, failed, end", ""},
		{"[sent], [granted], lose, failed, step", ""},
		{"[sent], read T, failed", "values"},
		{"[sent], hang up, failed", "determinate"},

		{"acquire, cancel, cancelled, end", ""},
		{"[sent], cancel, hang up, cancelled, end", ""},
		{"[sent], cancel, cancelled, step", "cancel"},
		{"acquire, cancelled", "cancel"},
		{"acquire, cancel, cancelled, dial, open, write A, sent A", "not-sent"},
		{"dial, open, block, acquire, cancel, cancelled, unblock, write A, sent A", ""},
	} {
		require.Equal(t, tt.broken, broken(check(t, tt.script)), tt.script)
	}
}

// A client that has ignored one unmatched reply takes the next for a request that is still in its buffer.
func TestLateFrameOfSuspectCall(t *testing.T) {
	script := "slack: acquire, dial, open, forge, read T owner=2, step, read A at=1s, granted, write A, sent A"
	require.Equal(t, "unmatched", broken(check(t, script)))
}
