package invariant

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// faultyClients are scripts in which a client violates a property.
var faultyClients = []struct{ property, script string }{
	{SettledTwice, "[held], granted"},
	{SettledTwice, "not-sent"},
	{NeverSettled, "[sent], end"},
	{NeverSettled, "close, end"},
	{NotSentAfterByte, "[sent], not-sent"},
	{NotSentAfterByte, "[releasing], lose, step, dial conn=2, not-sent op=2"},
	{ReplyIgnored, "[sent], grant, read A, indeterminate"},
	{ReplyIgnored, "[sent], grant, read L, read A, indeterminate"},
	{ReplyIgnored, "[sent], grant, read A, step, lose, indeterminate"},
	{ReplyIgnored, "[releasing], read R, indeterminate op=2"},
	{ReplyIgnored, "[sent], read T, busy"},
	{ReplyIgnored, "[sent], grant, read A, granted token=8"},
	{ReplyIgnored, "[sent], read A owner=2, read T, busy"},
	{NoSuchReply, "[sent], grant, granted"},
	{NoSuchReply, "[sent], grant, read A owner=2, granted"},
	{NoSuchReply, "[sent], grant, read A client=1, granted"},
	{NoSuchReply, "[sent], grant, read A key=1, granted"},
	{NoSuchReply, "[sent], grant, read A conn=2, granted"},
	{NoSuchReply, "[sent], grant, hang up, read A, granted"},
	{NoSuchReply, "[sent], grant, close, read A, granted"},
	{NoSuchReply, "[held], release, read R, released"},
	{NotCommitted, "[sent], read A, granted"},
	{NotCommitted, "[sent], grant token=8, read A, granted"},
	{DeniedAfterGrant, "[sent], grant, read B, busy"},
	{DeniedAfterGrant, "[sent], grant, read T, timed-out"},
	{OwnerSentAgain, "[sent], lose, dial conn=2, write A conn=2"},
	{OwnerSentAgain, "[held], acquire, write A"},
	{LeaderNotFound, "heal, [fails], [fails], [fails], [fails]"},
	{FirstCallFails, "first call: [sent], lose, indeterminate"},
	{FirstCallFails, "first call: acquire, not-sent"},
	{ReplyIgnored, "[sent], grant, read A, granted lease=2000"},
	{ReplyIgnored, "[sent], check, grant, checked, read A, indeterminate"},
	{ReplyIgnored, "[sent], indeterminate, acquire, write A owner=2, read T, read T owner=2, indeterminate"},
	{NoSuchReply, "[sent], indeterminate, acquire, write A owner=2, grant, read A, granted"},
	{TimerAfterClose, "close, closed, timer"},
}

func TestFaultyClientsAreRejected(t *testing.T) {
	for _, tc := range faultyClients {
		t.Run(tc.script, func(t *testing.T) {
			f := check(t, tc.script, All()[1:]...)
			require.NotNil(t, f)
			require.Equal(t, tc.property, f.Property, "%q", f.Evidence())
			require.Len(t, f.Evidence(), 2)
		})
	}
}

func TestCorrectClientsPass(t *testing.T) {
	for name, script := range map[string]string{
		"released":                         "[releasing], read R, released, close, lose, closed, step, end",
		"a first call that succeeds":       "first call: [held], acquire, not-sent",
		"lost":                             "[sent], lose, indeterminate, end",
		"two releases share one R":         "[releasing], release op=3, read N, not-found, not-found op=3, end",
		"a second release finds no room":   "[releasing], release op=3, not-sent op=3, read R, released, end",
		"a reply before the write ends":    "acquire, dial, write A, grant, read A, granted, sent A, end",
		"no byte sent, so it moves":        "acquire, dial, write A, lose, dial conn=2, write A conn=2, sent A conn=2",
		"a reply that is repeated":         "[sent], grant, read A, read A token=8, granted, end",
		"a forged B":                       "[sent], grant, forge, read B, busy, end",
		"dropped after an unmatched reply": "[sent], grant, read A owner=2, read A, step, indeterminate, end",
		"the client may release it too":    "[held], read A, release, write R, sent R, not-sent op=2, end",
		"a client that crashes":            "[sent], crash, end",
		"a leader found in time":           "heal, [fails], [fails], [fails]",
		"a leader found again":             "heal, [fails], [fails], dial, read B, lose, [fails], [fails], [fails]",
		"an impatient caller":              "heal, [fails], [fails], dial, open, hang up, [fails], [fails], [fails]",
		"dials that fail":                  "heal, dial, lose, dial, lose, dial, lose, dial, lose, dial, lose",
		"faults continue":                  "[fails], [fails], [fails], [fails], [fails]",
	} {
		t.Run(name, func(t *testing.T) { require.Nil(t, check(t, script, All()[1:]...)) })
	}
}

// faultyServers are scripts in which the server violates an assumption.
var faultyServers = []struct{ property, script string }{
	{TokenGrows, "[granted], request R, free, request A owner=2, grant owner=2"},
	{TokenGrows, "[granted], request A owner=2, grant owner=2 key=1 token=6"},
	{LeaseEnds, "[granted], request A owner=2, grant owner=2 token=8"},
	{LeaseEnds, "leader, request A, grant node=1"},
	{LeaseEnds, "[granted], expire at=1006.991ms"},
	{LeaseEnds, "[granted], step at=1013ms"},
	{LeaseEnds, "[granted], end"},
	{LeaseEnds, "[granted], free"},
	{LeaseEnds, "[granted], request R token=6, free"},
	{LeaseEnds, "leader, expire"},
	{Final, "leader, request A, T, grant"},
	{Final, "leader, request A, B, grant"},
	{LeaseEnds, "leader, request A, grant lease=1000"},
	{LeaseEnds, "[granted], request A owner=2, regrant owner=2"},
	{Final, "[granted], T"},
	{Final, "leader, request A wait=1008, T at=1006.991ms"},
	{Final, "leader, request A, T node=1"},
	{Final, "leader, request R, N node=1"},
	{Final, "[granted], request R, N"},
	{LineWhole, "leader, cut R"},
	{LineWhole, "leader, grant"},
	{LineWhole, "leader, B"},
	{LineWhole, "[granted], request R, free, grant token=8"},
}

func TestFaultyServersAreRejected(t *testing.T) {
	for _, tc := range faultyServers {
		t.Run(tc.script, func(t *testing.T) {
			f := check(t, tc.script, &serverMonitor{})
			require.NotNil(t, f)
			require.Equal(t, tc.property, f.Property, "%q", f.Evidence())
		})
	}
}

func TestCorrectServersPass(t *testing.T) {
	for name, script := range map[string]string{
		"released": "[granted], request R, free, request A owner=2, grant owner=2 token=8, " +
			"expire token=8 at=1008ms, end",
		"on the fastest clock":       "[granted], expire at=1006.992ms, end",
		"on the slowest clock":       "[granted], expire at=1009.1ms, end",
		"lease restarted":            "[granted], leader node=1 at=1007ms, expire at=2015ms",
		"no leader":                  "[granted], leader node=-1, leader at=9s, expire at=9s",
		"a leader that pauses":       "[granted], pause, resume at=9s, expire at=9s",
		"released twice":             "[granted], request R, free, request R, N",
		"released before it existed": "leader, request R, request A, grant, free",
		"regranted":                  "[granted], request A, regrant",
		"denied":                     "leader, request A, T, request A owner=2, B owner=2",
		"T on the fastest clock":     "leader, request A wait=1008, T at=1006.992ms",
		"T after a clock jumped":     "leader, request A wait=1008, jump, T",
		"an owner sent twice":        "leader, request A, request A, grant, request R, free, grant token=8",
	} {
		t.Run(name, func(t *testing.T) { require.Nil(t, check(t, script, &serverMonitor{})) })
	}
}

// Every property needs a script that violates it; otherwise its check might be unable to fail.
func TestEachPropertyCanFail(t *testing.T) {
	violated := map[string]bool{}
	for _, tc := range append(faultyClients, faultyServers...) {
		violated[tc.property] = true
	}
	for _, p := range Properties() {
		require.True(t, violated[p.ID], "no script violates %s", p.ID)
	}
}

// A copy has the same encoding as its original and reaches the same verdict.
func TestCopies(t *testing.T) {
	all := events(t, "leader, request A, [releasing], read A owner=2, lose, heal, dial conn=2, close, closed, timer")
	p := Config{Clients: 2, Nodes: 2, Keys: 1}
	for cut := range all {
		for i, a := range All() {
			b := All()[i]
			a.Reset(p)
			for k := range all[:cut] {
				a.Observe(&all[k])
			}
			b.CopyFrom(a)
			for k := range all[cut:] {
				require.Equal(t, a.AppendState(0, nil), b.AppendState(0, nil))
				a.Observe(&all[cut+k])
				b.Observe(&all[cut+k])
			}
			require.Equal(t, a.Failure(), b.Failure())
		}
	}
}
