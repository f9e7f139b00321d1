package invariant

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// retries returns a script in which an acquire is rejected n times, and sent again after a pause in milliseconds.
func retries(reply string, n, pause int) string {
	script := "[A 1]"
	for i := 1; i <= n; i++ {
		script += fmt.Sprintf(", read %s id=%d, write A at=%dms id=%d owner=%[4]d", reply, i, i*pause, i+1)
	}
	return script
}

func TestWire04(t *testing.T) {
	for want, scripts := range map[string][]string{
		"": {
			"[A 1], read M id=1, step, [A 2], read T id=2 owner=2, timed-out, end",
			"[A 1], read E id=1, step, lose, step, not-sent, end",
			"[A 1], acquire op=6, write A op=6 id=2 owner=2, sent A id=2 owner=2, " +
				"read M id=1, indeterminate op=6, hang up",
			"[A 1], read E id=1 word=bad_key, not-sent, step, end",
			"[A 1], read I id=1, indeterminate, step, end",
			"[A 1], read A id=9, hang up, indeterminate, step, lose, step, end",
			"[R 2], read I id=2, step, write R id=3, sent R id=3, request R, free, read R id=3, released, end",
			"[A 1], read M id=1, step, dial conn=2 node=1, write A conn=2 id=1 owner=2, sent A conn=2 id=1 owner=2",
			retries("M", hastyMax, 0),
			retries("E", 20, 1),
		},
		"match": {
			"[A 1], read T id=9, timed-out",
			"[A 1], read M id=1, step, write A id=1 owner=2, sent A id=1 owner=2",
		},
		"moved": {
			"[A 1], read M id=1, indeterminate",
			"[A 1], read M id=1, busy",
			retries("M", hastyMax+1, 0),
		},
		"backoff": {
			"dial, open, read 0, step",
			"dial, open, read 0, hang up, dial conn=2",
			retries("E", hastyMax+1, 0),
		},
		"fatal": {"[A 1], read E id=1 word=bad_key, step"},
		"unmatched": {
			"[A 1], read M id=9, step",
			"[R 2], read M id=2, step, write R id=3, sent R id=3, read N id=2, step",
		},
		"no-resend": {
			"[A 1], [A 2]",
			"[A 1], read I id=1, [A 2]",
			"[A 1], read I id=1, step",
			"[A 1], read E id=1 word=bad_key, [A 2]",
		},
		"not-sent": {
			"[A 1], read I id=1, not-sent",
			"[A 1], read M id=1, step, [A 2], not-sent",
			"[R 2], read I id=2, step, write R id=3, sent R id=3, read M id=3, not-sent op=2",
		},
		"determinate": {
			"[A 1], read M id=1, step, dial conn=2 node=1, write A conn=2 id=1 owner=2, sent A conn=2 id=1 owner=2, " +
				"hang up conn=2, indeterminate",
		},
		"orphan": {"[A 1], read A id=9, write R id=2"},
	} {
		for _, script := range scripts {
			c := check(t, script)
			require.Equal(t, want, broken(c), "%s: %v", script, c.Failures())
		}
	}
}

func TestStrictWait(t *testing.T) {
	const two = "acquire wait=100, dial, open, write A, sent A, acquire op=6, write A op=6 owner=2, sent A owner=2, "
	for script, want := range map[string]string{
		"strict: " + two + "hang up at=100ms, indeterminate":       "determinate",
		"strict: forge, " + two + "read T at=100ms, indeterminate": "",
		"strict: forge, " + two + "read T at=99ms, indeterminate":  "values",
		"strict: " + two + "read T at=100ms, hang up":              "",
		"strict: " + two + "read T at=99ms, hang up":               "values",
		two + "read T at=100ms, hang up":                           "values",
	} {
		require.Equal(t, want, broken(check(t, script)), script)
	}
}
