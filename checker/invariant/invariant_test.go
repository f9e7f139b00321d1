package invariant

import (
	"fmt"
	"slices"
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
			require.Equal(t, tc.property, broken(check(t, tc.script)))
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
		t.Run(name, func(t *testing.T) { require.Empty(t, check(t, script).Failures()) })
	}
}

func TestOneViolationHidesNoOther(t *testing.T) {
	const script = "[sent], read B, timed-out, step, dial conn=2, read M conn=2, step, dial conn=3, read M conn=3, step"
	require.Equal(t, "busy moved", broken(check(t, script)))
	require.Equal(t, "moved", broken(check(t, "skip busy: "+script)))
}

func TestScoreClaimsOnlyWhatHappened(t *testing.T) {
	want := SetOf("match") | SetOf("committed") | SetOf("holder") | SetOf("returns")
	require.Equal(t, Score{Exercised: want}, check(t, "[held]").Score())

	c := New()
	c.Reset(Config{})
	require.Equal(t, Score{Unobservable: SetOf("cancel")}, c.Score())
}

func TestScoreAdmitsUncheckedParts(t *testing.T) {
	hints := SetOf("moved") | SetOf("notice")
	require.Zero(t, check(t, "dial, dial conn=2 node=1").Score().Partial)
	require.Equal(t, hints, check(t, "every node: dial").Score().Partial)
	partial := check(t, "dial, dial conn=2").Score().Partial
	require.Equal(t, hints|SetOf("backoff"), partial)
	for _, r := range rule.Invariants {
		require.Equal(t, partial&SetOf(r.ID) != 0, r.Unchecked != "", r.ID)
	}
}

func TestOmissionNamesItsEvent(t *testing.T) {
	f := check(t, "slack: dial, read M, step, step at=1s").Failures()[0]
	require.Equal(t, trace.Second, f.At)
	require.Equal(t, []string{
		`client 0 reads "moved node 1" on connection 1`,
		"the client must close connection 1 now, and does not (its slack is 10 ms)",
	}, f.Evidence())
}

// A copy has the same encoding as its original, shares no memory with it, and reaches the same verdict.
func TestCopies(t *testing.T) {
	original, clone := New(), New()
	for _, s := range scripts {
		for _, script := range slices.Concat(s.pass, s.fail) {
			config, all := parse(t, script)
			for cut := range all {
				original.Reset(config)
				feed(original, all[:cut])
				clone.CopyFrom(original)
				require.Equal(t, original.AppendState(0, nil), clone.AppendState(0, nil), script)

				feed(original, all[cut:])
				feed(clone, all[cut:])
				require.Equal(t, original.Score(), clone.Score(), script)
				require.Equal(t, fmt.Sprint(original.Failures()), fmt.Sprint(clone.Failures()), script)
			}
		}
	}
}

func TestNoAllocations(t *testing.T) {
	c := New()
	for _, s := range scripts {
		for _, script := range s.pass {
			config, all := parse(t, script)
			require.Zero(t, testing.AllocsPerRun(5, func() {
				c.Reset(config)
				feed(c, all)
			}), script)
		}
	}
}
