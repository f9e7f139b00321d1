package invariant

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// wrongClients are stories in which a client violates a property.
var wrongClients = []struct{ property, story string }{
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
	{LeaderNotFound, "calm, [fails], [fails], [fails], [fails]"},
	{TimerAfterClose, "close, closed, timer"},
}

func TestWrongClientsAreRejected(t *testing.T) {
	for _, tc := range wrongClients {
		t.Run(tc.story, func(t *testing.T) {
			f := judge(t, tc.story, All()[1:]...)
			require.NotNil(t, f)
			require.Equal(t, tc.property, f.Property, "%q", f.Evidence)
			require.Len(t, f.Evidence, 2)
		})
	}
}

func TestRightClientsPass(t *testing.T) {
	for name, story := range map[string]string{
		"released":                         "[releasing], read R, released, close, lose, closed, step, end",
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
		"a leader found in time":           "calm, [fails], [fails], [fails]",
		"a leader found again":             "calm, [fails], [fails], dial, read B, lose, [fails], [fails], [fails]",
		"an impatient caller":              "calm, [fails], [fails], dial, open, hang up, [fails], [fails], [fails]",
		"dials that fail":                  "calm, dial, lose, dial, lose, dial, lose, dial, lose, dial, lose",
		"faults go on":                     "[fails], [fails], [fails], [fails], [fails]",
	} {
		t.Run(name, func(t *testing.T) { require.Nil(t, judge(t, story, All()[1:]...)) })
	}
}

// wrongServices are stories in which the service violates an assumption.
var wrongServices = []struct{ property, story string }{
	{TokenGrows, "[granted], asks R, free, asks A owner=2, grant owner=2"},
	{TokenGrows, "[granted], asks A owner=2, grant owner=2 key=1 token=6"},
	{LeaseEnds, "[granted], asks A owner=2, grant owner=2 token=8"},
	{LeaseEnds, "leader, asks A, grant node=1"},
	{LeaseEnds, "[granted], expire at=1006.991ms"},
	{LeaseEnds, "[granted], step at=1013ms"},
	{LeaseEnds, "[granted], end"},
	{LeaseEnds, "[granted], free"},
	{LeaseEnds, "[granted], asks R token=6, free"},
	{LeaseEnds, "leader, expire"},
	{Final, "leader, asks A, T, grant"},
	{Final, "leader, asks A, B, grant"},
	{Final, "[granted], T"},
	{Final, "leader, asks A wait=1008, T at=1006.991ms"},
	{Final, "leader, asks A, T node=1"},
	{Final, "leader, asks R, N node=1"},
	{Final, "[granted], asks R, N"},
	{LineWhole, "leader, cut R"},
	{LineWhole, "leader, grant"},
	{LineWhole, "leader, B"},
	{LineWhole, "[granted], asks R, free, grant token=8"},
}

func TestWrongServicesAreRejected(t *testing.T) {
	for _, tc := range wrongServices {
		t.Run(tc.story, func(t *testing.T) {
			f := judge(t, tc.story, &Server{})
			require.NotNil(t, f)
			require.Equal(t, tc.property, f.Property, "%q", f.Evidence)
		})
	}
}

func TestRightServicesPass(t *testing.T) {
	for name, story := range map[string]string{
		"released": "[granted], asks R, free, asks A owner=2, grant owner=2 token=8, " +
			"expire token=8 at=1008ms, end",
		"on the fastest clock":       "[granted], expire at=1006.992ms, end",
		"on the slowest clock":       "[granted], expire at=1009.1ms, end",
		"started again":              "[granted], leader node=1 at=1007ms, expire at=2015ms",
		"no leader":                  "[granted], leader node=-1, leader at=9s, expire at=9s",
		"a leader that pauses":       "[granted], pause, resume at=9s, expire at=9s",
		"released twice":             "[granted], asks R, free, asks R, N",
		"released before it existed": "leader, asks R, asks A, grant, free",
		"denied":                     "leader, asks A, T, asks A owner=2, B owner=2",
		"T on the fastest clock":     "leader, asks A wait=1008, T at=1006.992ms",
		"T after a clock jumped":     "leader, asks A wait=1008, jump, T",
		"an owner sent twice":        "leader, asks A, asks A, grant, asks R, free, grant token=8",
	} {
		t.Run(name, func(t *testing.T) { require.Nil(t, judge(t, story, &Server{})) })
	}
}

// A property that no story violates may never be judged.
func TestEachPropertyIsJudged(t *testing.T) {
	judged := map[string]bool{}
	for _, tc := range append(wrongClients, wrongServices...) {
		judged[tc.property] = true
	}
	for _, p := range Properties() {
		require.True(t, judged[p.ID], "no story violates %s", p.ID)
	}
}

// A copy judges as its original, and is encoded alike.
func TestCopies(t *testing.T) {
	all := events(t, "leader, asks A, [releasing], read A owner=2, lose, calm, dial conn=2, close, closed, timer")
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
