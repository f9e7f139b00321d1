package invariant

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"ticketing/model/rule"
	"ticketing/model/trace"

	"github.com/stretchr/testify/require"
)

// faultyServers are scripts in which the server violates an assumption.
var faultyServers = []struct{ property, script string }{
	{rule.TokenGrows, "[granted], request R, free, request A owner=2, grant owner=2"},
	{rule.TokenGrows, "[granted], request A owner=2, grant owner=2 key=1 token=6"},
	{rule.LeaseEnds, "[granted], request A owner=2, grant owner=2 token=8"},
	{rule.LeaseEnds, "leader, request A, grant node=1"},
	{rule.LeaseEnds, "[granted], expire at=1006.991ms"},
	{rule.LeaseEnds, "[granted], step at=1013ms"},
	{rule.LeaseEnds, "[granted], end"},
	{rule.LeaseEnds, "[granted], free"},
	{rule.LeaseEnds, "[granted], request R token=6, free"},
	{rule.LeaseEnds, "leader, expire"},
	{rule.Final, "leader, request A, T, grant"},
	{rule.Final, "leader, request A, B, grant"},
	{rule.LeaseEnds, "leader, request A, grant lease=1000"},
	{rule.LeaseEnds, "leader, request A, grant lease=2000"},
	{rule.LeaseEnds, "[granted], request A owner=2, regrant owner=2"},
	{rule.Final, "[granted], T"},
	{rule.Final, "leader, request A wait=1008, T at=1006.991ms"},
	{rule.Final, "leader, request A, T node=1"},
	{rule.Final, "leader, request R, N node=1"},
	{rule.Final, "[granted], request R, N"},
	{rule.LineWhole, "leader, cut R"},
	{rule.LineWhole, "leader, grant"},
	{rule.LineWhole, "leader, B"},
	{rule.LineWhole, "[granted], request R, free, grant token=8"},
}

func TestFaultyServersAreRejected(t *testing.T) {
	for _, tc := range faultyServers {
		t.Run(tc.script, func(t *testing.T) {
			require.Equal(t, tc.property, broken(play(t, tc.script)))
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
		"repeated after a denial":    "leader, request A, B, request A, grant",
		"T on the fastest clock":     "leader, request A wait=1008, T at=1006.992ms",
		"T after a clock jumped":     "leader, request A wait=1008, jump, T",
		"an owner sent twice":        "leader, request A, request A, grant, request R, free, grant token=8",
	} {
		t.Run(name, func(t *testing.T) { require.Empty(t, play(t, script).Failures()) })
	}
}

func TestOneViolationHidesNoOther(t *testing.T) {
	const script = "[sent], read B, timed-out, step, dial conn=2, read M conn=2, step, dial conn=3, read M conn=3, step"
	require.Equal(t, "busy moved", broken(play(t, script)))

	const sameCall = "[sent], write A, sent A, step, not-sent"
	require.Equal(t, "no-resend not-sent justified-failure", broken(play(t, sameCall)))
}

func TestFailureListsEveryRuleItViolates(t *testing.T) {
	for script, want := range map[string]string{
		"[sent], lose, not-sent":               "ends-sent not-sent",
		"[sent], cancel, lose, not-sent":       "ends-sent not-sent cancel",
		"[sent], lose, timed-out":              "match ends-sent",
		"[sent], read M, timed-out":            "match moved",
		"[two], read T owner=2, timed-out":     "match no-fifo justified-failure",
		"[two], read T owner=2, busy op=6":     "match no-fifo values justified-failure",
		"[releasing], read N, released":        "match values committed justified-failure",
		"[two], read B owner=2, step":          "match no-fifo busy",
		"[sent], read T, indeterminate":        "match values justified-failure",
		"[sent], read L, indeterminate":        "notice justified-failure",
		"[sent], read L, hang up":              "notice justified-close",
		"[sent], read B, write A":              "busy no-resend",
		"[releasing], [freed], lose, released": "match close-proves-nothing",
		"acquire, step, cancel, indeterminate": "not-sent cancel",
		"[sent], lose, cancelled":              "cancel justified-failure",
		"[ready], read L, dial conn=2 node=-1": "moved notice",

		"[ready], acquire, cancel, not-sent, write A op=0, sent A":                         "not-sent cancel",
		"[ready], read L, step, read E word=not_active, hang up, step, dial conn=2 at=9ms": "notice backoff",
	} {
		require.Equal(t, want, ids(play(t, script).Failures()[0].Rules), script)
	}
}

func TestPolicyRuleIsBrokenUnderAnotherName(t *testing.T) {
	for script, want := range map[string]rule.Invariant{
		"[ready], acquire lease=1500, write A":         rule.Seconds,
		"dial, open, challenge, wrong digest":          rule.Handshake,
		"acquire, dial, step, not-sent cause=deadline": rule.Deadline,
		"acquire, dial, step, hang up at=1ms":          rule.Deadline,
		"[sent], hang up at=1501ms":                    rule.Overdue,
		"close, closed, step, dial":                    rule.ShutDown,
	} {
		require.True(t, play(t, "Core: "+script).Score().Broken.Has(want), script)
		require.False(t, play(t, script).Score().Broken.Has(want), script)
	}
}

func TestScoreClaimsOnlyWhatHappened(t *testing.T) {
	var want rule.Set
	for id := range strings.FieldsSeq("match committed holder terms returns justified-failure justified-close") {
		want |= rule.SetOf(id)
	}
	require.Equal(t, want, play(t, "[held]").Score().Exercised)

	c := New()
	c.Reset(Config{})
	require.Equal(t, Score{Unobservable: rule.SetOf("cancel") | rule.SetOf("closes")}, c.Score())
}

// A rule is exercised only where a client that ignored it would have failed.
func TestEvaluationsNeedAChanceToFail(t *testing.T) {
	const (
		overtaken = "Sockets Slack=10ms: [ready], acquire, preempt, write A, block, step, sent A, unblock, step, " +
			"read T at=20ms"
		moved  = "read M, hang up, step, dial conn=3 node=1"
		denied = ", [second], read T owner=2, timed-out op=6"
		late   = ", [second], cancel op=6, indeterminate op=6, read A owner=2 token=8, write R token=8"
	)
	for _, test := range []struct {
		why, script string
		rule        rule.Invariant
		evaluations uint32
	}{
		{"a thread reads the reply", overtaken + ", take, step, timed-out at=50ms", rule.RegisterFirst, 1},
		{"the reply stays in the socket", overtaken + ", step, timed-out at=50ms", rule.RegisterFirst, 0},

		{"the client closes, and follows the hint", "dial, " + moved, rule.Moved, 2},
		{"its dial may be for another connection", "dial, dial conn=2 node=2, " + moved, rule.Moved, 1},
		{"it is being closed", "close, dial, " + moved, rule.Moved, 0},

		{"the client keeps a connection after L", "[sent], read L", rule.Notice, 1},
		{"it may have closed that for a timeout", "[sent], read L at=2s", rule.Notice, 0},

		{"the client returns T", "[held]" + denied, rule.Values, 1},
		{"after twins, it may fail the call instead", "[had twins]" + denied, rule.Values, 0},
		{"the client releases a late grant", "[held]" + late, rule.Orphan, 2},
		{"after twins, it may drop the grant", "[had twins]" + late, rule.Orphan, 0},
	} {
		c := play(t, test.script)
		require.Empty(t, broken(c), test.why)
		require.Equal(t, test.evaluations, c.Score().Evaluations[test.rule], test.why)
	}
}

// Without the policy, the core is a client like any other.
func TestPolicyCanBeLeftOut(t *testing.T) {
	const script = "[ready], acquire, write A wait=2000, step"
	require.Equal(t, "seconds", broken(play(t, "Core: "+script)))
	require.Empty(t, broken(play(t, script)))
}

// Checks never modify the facts, even when they report a violation.
func TestChecksOnlyReadTheFacts(t *testing.T) {
	for _, example := range examples(t) {
		config, all := parse(t, example.script)
		checked, bare := New(), New()
		checked.Reset(config)
		bare.Reset(config)
		for i := range all {
			e := &all[i]
			checked.Observe(e)
			switch v := &bare.clients[0].view; {
			case e.Kind.OfClient() || affectsClient(e):
				v.Begin(e)
				v.Record(e)
			case e.Kind == trace.RunEnded:
				v.EndRun()
			default:
				bare.server.observe(e)
				v.RecordEnvironment(e)
			}
		}
		got, want := checked.clients[0].view.Client, bare.clients[0].view.Client
		got.Server, want.Server = nil, nil
		require.Equal(t, want, got, example.script)
	}
}

// Once a lock has been acquired and released, the checker keeps only the owner and grant records.
func TestWhatHasEndedIsForgotten(t *testing.T) {
	const rounds = 200
	script := "Slack=10ms: leader"
	for i := 1; i <= rounds; i++ {
		round := "acquire at=#0s deadline=10ms, dial conn=#, open conn=#, read T conn=# owner=0, hang up conn=#, " +
			"lose conn=#, step, not-sent at=#0.01s, step, " +
			"acquire deadline=10ms, dial conn=#000, open conn=#000, check conn=#000, checked conn=#000, " +
			"write A conn=#000 owner=#, sent A conn=#000 owner=#, step, indeterminate at=#0.02s, step, " +
			"read A conn=#000 owner=# token=#, write R conn=#000 token=#, step, read R conn=#000 token=#, step, " +
			"read E conn=#000, hang up conn=#000, lose conn=#000, step, step at=#9s"
		script += ", " + strings.ReplaceAll(round, "#", strconv.Itoa(i))
	}
	c := play(t, script)
	require.Empty(t, c.Failures())

	v := &c.clients[0].view
	for _, list := range []any{v.Calls, v.Conns, v.Requests} {
		require.Empty(t, list)
	}
}

// If a note mentions a request, the failure must include its event so that the counterexample can follow the request.
func TestNeedlessCloseNamesItsOldestRequest(t *testing.T) {
	f := play(t, "[two], hang up").Failures()[0]
	require.Equal(t, trace.FrameWritten, f.Request.Kind)
	require.EqualValues(t, 1, f.Request.Owner.N)
}

func TestOmissionNamesItsEvent(t *testing.T) {
	f := play(t, "Slack=10ms: dial, read M, step, step at=1s").Failures()[0]
	require.Equal(t, trace.Second, f.At)
	require.Equal(t, []string{
		fmt.Sprintf(`a reaction to step %d is missing: "moved n1:1" arrives at client 0 on connection 1`, f.Event.Step),
		"the client should have closed connection 1 immediately; it did not react for 1000 ms, " +
			"longer than its slack (10 ms)",
	}, f.Evidence())
}

// A copy has the same encoding as its original, shares no memory with it, and reaches the same verdict.
func TestCopies(t *testing.T) {
	original, clone := New(), New()
	var readings [trace.MaxClients]trace.Time
	for _, example := range examples(t) {
		config, all := parse(t, example.script)
		for cut := range all {
			original.Reset(config)
			feed(original, all[:cut])
			clone.CopyFrom(original)
			want := original.AppendState(0, readings, nil)
			require.Equal(t, want, clone.AppendState(0, readings, nil), example.script)

			feed(original, all[cut:])
			feed(clone, all[cut:])
			require.Equal(t, original.Score(), clone.Score(), example.script)
			require.Equal(t, fmt.Sprint(original.Failures()), fmt.Sprint(clone.Failures()), example.script)
		}
	}
}

func TestNoAllocations(t *testing.T) {
	c := New()
	for _, example := range examples(t) {
		if config, all := parse(t, example.script); example.broken == "" {
			require.Zero(t, testing.AllocsPerRun(5, func() {
				c.Reset(config)
				feed(c, all)
			}), example.script)
		}
	}
}

func TestServerViolationSaysWhoLeads(t *testing.T) {
	for _, action := range []string{"request A, grant node=1", "request A, B node=1", "request R, N node=1"} {
		require.Equal(t, []string{"node 0 is the leader"}, play(t, "leader, "+action).Failures()[0].Notes, action)
		require.Equal(t, []string{"there is no leader"}, play(t, action).Failures()[0].Notes, action)
	}
}
