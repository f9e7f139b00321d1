package report

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

// The script bisect.txtar in cmd/ticketsim runs the commands.
func TestBisectionStartsFromTheLastGreenCommit(t *testing.T) {
	passed := func(day int, commit string) *sweep.Result {
		r := &sweep.Result{Dir: "out", Began: time.Date(2026, 1, day, 0, 0, 0, 0, time.UTC), Verdict: &sweep.Verdict{}}
		r.Commit = commit
		return r
	}
	type nights struct {
		older, last, shard, red *sweep.Result
		finding                 sweep.Finding
	}
	const fromOlder, fromLast, none = "start cc aa ", "start cc bb ", ""
	for name, test := range map[string]struct {
		change func(n *nights)
		want   string
	}{
		"two green nights": {func(*nights) {}, fromLast},
		"same commit":      {func(n *nights) { n.last.Commit = "cc" }, fromOlder},
		"only that commit": {func(n *nights) { n.last.Commit, n.older.Commit = "cc", "cc" }, none},
		"green is dirty":   {func(n *nights) { n.last.Commit = "bb-dirty" }, fromOlder},
		"green is unknown": {func(n *nights) { n.last.Commit = "" }, fromOlder},
		"green is later":   {func(n *nights) { n.last.Began = n.red.Began.Add(time.Hour) }, fromOlder},
		"other client":     {func(n *nights) { n.last.Client = fullClient }, fromOlder},
		"red is dirty":     {func(n *nights) { n.red.Commit = "cc-dirty" }, none},
		"red is unknown":   {func(n *nights) { n.red.Commit = "" }, none},
		"no file":          {func(n *nights) { n.finding.ReplayFile = "" }, none},
		"only a seed":      {func(n *nights) { n.finding.SeedOnly = true }, none},
		"earlier file":     {func(n *nights) { n.finding.Runs, n.finding.Replay = 0, session.StillFails }, fromLast},
		"changed file":     {func(n *nights) { n.finding.Runs, n.finding.Replay = 0, session.FailsDifferently }, none},

		"another shard failed": {func(n *nights) { n.shard.Findings = []sweep.Finding{{ID: "a", Runs: 1}} }, fromOlder},
		"the bug was accepted": {
			func(n *nights) { n.last.Violations = map[string]sweep.Occurrences{"match": {Accepted: true}} }, fromOlder,
		},
		"client and known list": {func(n *nights) {
			n.older.Client, n.red.Client, n.red.Known = fullClient, fullClient, "cancel"
		}, " --bisect --client full --known cancel'"},
	} {
		n := nights{older: passed(1, "aa"), last: passed(2, "bb"), shard: passed(2, "bb"), red: passed(3, "cc")}
		n.shard.Verdict, n.red.Verdict.Status = nil, exit.Violation
		n.finding = sweep.Finding{ID: "match", Runs: 1, ReplayFile: filepath.Join("out", "a.replay")}
		n.finding.Example.Verdict = sim.Violation
		test.change(&n)
		n.finding.Commit = n.red.Commit

		b := findBisection([]sweep.Finding{n.finding}, []*sweep.Result{n.red}, []*sweep.Result{n.last, n.shard, n.older})
		if test.want == none {
			require.Nil(t, b, name)
		} else {
			require.Contains(t, b.Commands, test.want, name)
		}
	}
}
