package invariant

import (
	"testing"

	"ticketing/model/rule"

	"github.com/stretchr/testify/require"
)

// scripts has, for each invariant, traces that it allows and traces that violate it and no other. The first of those
// that it allows exercises it.
var scripts = map[string]struct{ pass, fail []string }{
	"match": {
		pass: []string{
			"[releasing], request R, free, read R, released, close, lose, closed, step, end",
			"[sent], dial conn=2, open conn=2, [granted], read A, granted, step",
			"slack: [sent], read T, step, timed-out at=10ms, end",
			"slack: [sent], read T, step, sleep, timed-out at=1010ms, end",
			"slack: [sent], read A, step, cancel, hang up, indeterminate, end",
			"slack: [sent], read A, step, lose, indeterminate, end",
			"[releasing], forge, release op=3, read N, not-found, not-found op=3, step",
		},
		fail: []string{
			"[sent], timed-out",
			"[sent], read T owner=2, timed-out",
			"[sent], read T key=1, timed-out",
			"[sent], read N token=1, timed-out",
			"[sent], dial conn=2, read T conn=2, timed-out",
			"[sent], forge, read A, granted token=8",
			"[sent], read A, indeterminate",
			"[left], read T, step, acquire, write A owner=2, sent A owner=2, step, read A owner=2, indeterminate",
			"[sent], read A, step, lose, step, indeterminate",
			"slack: [sent], [granted], read A, step, granted at=11ms",
		},
	},
	"no-fifo": {
		pass: []string{
			"[two], read T owner=2, timed-out op=6, step",
		},
		fail: []string{
			"[two], read T owner=2, timed-out, step",
			"[two], read A owner=2, step",
		},
	},
	"register-first": {
		pass: []string{
			"[writing], read T, timed-out, step, sent A, end",
		},
		fail: []string{
			"[writing], read A, hang up, step, sent A, indeterminate",
		},
	},
	"values": {
		pass: []string{
			"[sent], read T, timed-out, hang up, step",
		},
		fail: []string{
			"[sent], read T, indeterminate",
			"[sent], read T, busy",
			"[two], read T, timed-out, hang up",
		},
	},
	"busy": {
		pass: []string{
			"[sent], read B, busy, end",
		},
		fail: []string{
			"[sent], read B, timed-out",
			"[sent], read B, write A owner=2, step",
		},
	},
	"moved": {
		pass: []string{
			"dial, read M, hang up, step, dial conn=2 node=1",
			"dial, read M word=other, hang up, step, dial conn=2 node=2",
			"dial, read M, hang up, dial conn=2 node=1, read M conn=2 word=n0:1, hang up conn=2, dial conn=3 node=2",
			"every node: dial, read M, hang up, step, dial conn=2",
			"slack: dial, read M, step, dial conn=2, hang up",
			"no check: [sent], read M, hang up, indeterminate, end",
		},
		fail: []string{
			"dial, read M, step",
			"dial, read M, step, acquire, write A, sent A, step, timed-out",
			"dial, read M, hang up, step, dial conn=2 node=2",
			"dial, read M word=other, hang up, step, dial conn=2 node=-1",
			"[sent], read M, timed-out",
		},
	},
	"notice": {
		pass: []string{
			"dial, read L, step, hang up, step, dial conn=2 node=1",
			"[sent], read L at=2s, hang up, indeterminate",
			"[sent], read T, read L, hang up, timed-out",
			"[held], read L, read L word=n0:1, step, lose, dial conn=2 node=1",
		},
		fail: []string{
			"dial, read L, hang up",
			"dial, read L, step, lose, step, dial conn=2 node=2",
			"redials: [held], read L, read L word=n0:1, step, lose, dial conn=2 node=1",
		},
	},
	"backoff": {
		pass: []string{
			"[refused], dial conn=2 at=100ms",
			"[refused], skip, dial conn=2",
			"drift: [refused], dial conn=2 at=90ms",
			"every node: [refused], dial conn=2 node=1",
			"[held], read L, read E, hang up, step, dial conn=2 node=1 at=1s",
		},
		fail: []string{
			"dial, read E, step",
			"[refused], dial conn=2 node=1 at=99ms",
			"every node: [refused], dial conn=2 at=99ms",
			"redials: [held], read L, read E, hang up, step, dial conn=2 node=1 at=1s",
		},
	},
	"fatal": {
		pass: []string{
			"dial, read ?, hang up, step",
			"slack: lag: dial, read E word=other, step, hang up at=1s",
		},
		fail: []string{
			"dial, read ?, step",
			"slack: [sent], read ?, step, bytes, timed-out",
			"slack: dial, read E word=other, step, end",
			"[sent], bytes, hang up",
			"dial, write ?",
		},
	},
	"unmatched": {
		pass: []string{
			"[sent], read T owner=2, read T, hang up, indeterminate, end",
			"slack: dial, open, block, read T, step, unblock at=1s, hang up at=1010ms, end",
			"slack: acquire, dial, open, read T, step, write A, timed-out, end",
		},
		fail: []string{
			"[sent], read T owner=2, step",
			"dial, open, block, read T, step",
			"slack: dial, open, block, read T, step, unblock at=1s, hang up at=1011ms",
			"[sent], read T, read T, timed-out, step",
		},
	},
	"ends-sent": {
		pass: []string{
			"[sent], lose, indeterminate, end",
			"[writing], hang up, step, forge, sent A, indeterminate, end",
		},
		fail: []string{
			"[sent], lose, step, end",
			"[sent], lose, not-sent",
			"[writing], hang up, step, sent A, step",
		},
	},
	"no-resend": {
		pass: []string{
			"[sent], lose, indeterminate, acquire, dial conn=2, write A conn=2 owner=2",
		},
		fail: []string{
			"[sent], lose, dial conn=2, write A conn=2",
			"[sent], lose, dial conn=2, write A conn=2 owner=2",
			"[held], acquire, write A",
		},
	},
	"not-sent": {
		pass: []string{
			"[writing], unsent, lose, step, dial conn=2, write A conn=2, sent A conn=2",
			"slack: [writing], unsent, lose, indeterminate",
			"[releasing], release op=3, not-sent op=3",
		},
		fail: []string{
			"[sent], not-sent",
			"[writing], not-sent, step, sent A",
			"[writing], unsent, indeterminate",
			"slack: acquire, dial, indeterminate",
			"acquire, dial, not-sent, write A op=0, sent A",
		},
	},
	"cancel": {
		pass: []string{
			"acquire, cancel, not-sent, step",
			"[sent], cancel, hang up, indeterminate, step",
			"[writing], cancel, step, sent A, hang up, indeterminate, step",
			"[releasing], release op=3, cancel op=2, indeterminate op=2, step",
			"slack: [sent], cancel, step, read T, timed-out, end",
			"detached: [releasing], cancel op=2, indeterminate op=2, step",
			"[sent], acquire op=6, cancel op=6, not-sent op=6, hang up",
			"[held], release, write R, step, release op=3, cancel op=2, hang up, step, dial conn=2, " +
				"write R conn=2, sent R conn=2, step",
		},
		fail: []string{
			"acquire, cancel, step",
			"[sent], cancel, indeterminate, step",
			"[releasing], cancel op=2, indeterminate op=2, step",
			"detached: [sent], cancel, indeterminate, step",
			"[sent], cancel, hang up, not-sent",
		},
	},
	"orphan": {
		pass: []string{
			"[left], read A, write R, step, read R, end",
			"[sent], cancel, hang up, indeterminate, step, 19 bytes, step, [again], write R conn=2",
			"every node: [left], read L, read A, step, end",
			"slack: [sent], [granted], dial conn=2, read A conn=2, read A, granted, hang up conn=2, step, step at=1s",
		},
		fail: []string{
			"every node: [left], read A, step, end",
			"[left], read A, step",
			"[left], read A, write R token=8, step",
			"[orphan], [again], step",
		},
	},
	"lane": {
		pass: []string{
			"[orphan], acquire, [again], write R conn=2, write A conn=2 owner=2, step",
			"slack: [orphan], dial conn=2, read N conn=2, write R conn=2, lose conn=2, step, end",
			"lane of 2: [orphan], dial conn=2, read A conn=2, read A conn=2 token=8, lose conn=2, step, end",
			"[orphan], [again], write R conn=2, step, lose conn=2 at=5s, step, end",
		},
		fail: []string{
			"[orphan], end",
			"lane of 2: [orphan], dial conn=2, read A conn=2 token=8, lose conn=2, step, end",
			"[orphan], acquire, [again], write A conn=2 owner=2, write R conn=2",
			"acquire, dial, read A, hang up, step, [again], write A conn=2, write R conn=2",
			"[left], read A, write R, step, lose, step, [again], step",
			"dial, read A, read A token=8, hang up, [again], write R conn=2, write R conn=2 token=8",
		},
	},
	"close-proves-nothing": {
		pass: []string{
			"[releasing], lose, step, [again], write R conn=2, request R, free, read N conn=2, not-found",
		},
		fail: []string{
			"[releasing], request R, free, lose, released",
		},
	},
	"committed": {
		pass: []string{
			"[held], forge, release, write R, read R, released",
		},
		fail: []string{
			"[sent], read A, granted",
			"[sent], [granted], read T, timed-out",
			"[releasing], read R, released",
		},
	},
	"holder": {
		pass: []string{
			"[held], read A, hang up, step, [again], step",
			"slack: [sent], [granted], dial conn=2, read A, read A conn=2, write R, granted",
		},
		fail: []string{
			"slack: [sent], [granted], read A, read A, write R, granted",
			"[held], read A, hang up, step, [again], write R conn=2",
			"[sent], [granted], read A, write R, granted",
			"acquire, dial, write A lease=1000",
		},
	},
	"returns": {
		pass: []string{
			"acquire, not-sent at=2009ms, acquire, crash, end",
			"acquire, rewind, not-sent at=3s",
			"drift: acquire, not-sent at=2.2s",
			"close, dial, hang up, step, lose at=9s, closed",
		},
		fail: []string{
			"acquire, not-sent at=2010ms",
			"[sent], end",
			"[held], granted",
		},
	},
	"determinate": {
		pass: []string{
			"[two], read T, timed-out, step, hang up at=2s, indeterminate op=6",
		},
		fail: []string{
			"[sent], hang up, indeterminate",
			"[sent], read M, hang up, indeterminate",
		},
	},
	"recovers": {
		pass: []string{
			"first call: [held], acquire, not-sent",
			"heal, acquire tries=2, not-sent, acquire tries=1, dial, write A, [granted], read A, granted",
		},
		fail: []string{
			"first call: acquire, not-sent",
			"heal, acquire tries=1, not-sent",
		},
	},
}

func TestInvariants(t *testing.T) {
	for _, r := range rule.Invariants {
		id := r.ID
		t.Run(id, func(t *testing.T) {
			s := scripts[id]
			require.NotEmpty(t, s.fail)
			require.NotZero(t, check(t, s.pass[0]).Score().Exercised&SetOf(id))
			for _, script := range s.pass {
				require.Empty(t, check(t, script).Failures(), script)
			}
			for _, script := range s.fail {
				c := check(t, script)
				require.Equal(t, id, broken(c), "%s: %v", script, c.Failures())
				require.Equal(t, SetOf(id), c.Score().Broken&c.Score().Exercised)
				require.Len(t, c.Failures()[0].Evidence(), 2)
			}
		})
	}
}
