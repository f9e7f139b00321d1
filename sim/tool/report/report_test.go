package report

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
	"ticketing/sim/tool/sweep"
)

const hostile = "</summary>\n```\n<script>alert(1)</script> | [a](b) \x00\x1b[31m'\"&;\u202e"

// hostileReport returns a report whose texts contain markup and try to close every kind of block.
func hostileReport(findings int) *Report {
	r := &Report{Failed: hostile, Totals: []*Total{{Name: hostile, Shards: []*sweep.Result{{Dir: hostile}}}}}
	r.History = []Night{{Commits: []string{hostile}, Findings: []string{hostile}}}
	for i := range findings {
		r.Findings = append(r.Findings, sweep.Finding{
			ID: fmt.Sprint(i, hostile), Runs: 1, Scenarios: map[string]uint64{"calm": 1},
			Example: sim.Result{Verdict: sim.Violation, Property: adapter.PropertyPanic,
				Spec: sim.Spec{Scenario: "calm"}, Evidence: []string{strings.Repeat(hostile, 1000)}},
			Command: "go run ./cmd/ticketsim run 7",
		})
	}
	return r
}

func TestBrokenRuleInEveryFormat(t *testing.T) {
	total := &Total{Total: sweep.Total{Spec: sim.Spec{Scenario: spec.Mix, Client: "./my/client"}}}
	total.Summary.Scorecard[0] = summary.Tally{Checked: 9, Exercised: 5, Broken: 2, FirstSeed: 7}
	r := &Report{Totals: []*Total{total}}
	for _, write := range []func(io.Writer) error{r.WriteSummary, r.WriteJUnit, r.WriteJSON} {
		var b strings.Builder
		require.NoError(t, write(&b))
		require.Contains(t, b.String(), "ticketsim run 7 --client ./my/client --checks match")
	}
}

func TestScorecardCountsEvaluations(t *testing.T) {
	var c sweep.Total
	c.Summary.Scorecard[rule.Backoff] = summary.Tally{Checked: 9, Exercised: 3, Evaluations: 1000}
	require.Contains(t, ScorecardText(&c), "held in 3 seeds, 1,000 times")
}

func TestReportsOmitWhatClientLacks(t *testing.T) {
	for _, has := range []bool{false, true} {
		a := *core.Default
		a.Tuned = has
		_, err := sim.NewRunner(&a).Run(1, sim.Config{Spec: sim.Spec{Scenario: "calm"}, Start: func(h *trace.Header) {
			require.Equal(t, has, strings.Contains(ParametersText(h.Parameters), "tuning"))
		}})
		require.NoError(t, err)
	}
}

func TestOnlyFailuresHaveCommands(t *testing.T) {
	example := sim.Result{Seed: 7, Spec: sim.Spec{Scenario: scenario.Mixed(7)}}
	f := &sweep.Finding{Runs: 1, ReplayFile: "/findings/a.replay", Example: example}
	require.Equal(t, "go run ./cmd/ticketsim run 7", findingCommand(f, false))
	require.Equal(t, "go run ./cmd/ticketsim run /findings/a.replay", findingCommand(f, true))

	f.Runs, f.Replay = 0, sweep.StillFails
	require.Equal(t, "go run ./cmd/ticketsim run /findings/a.replay", findingCommand(f, false))
	for _, f.Replay = range []sweep.ReplayState{sweep.Passes, sweep.NotReproduced} {
		require.Empty(t, findingCommand(f, true))
	}
}

// The mix never selects an outage, so no command may omit this scenario, whatever the seed.
func TestCommandsKeepTheScenario(t *testing.T) {
	const want = "ticketsim run 7 --scenario no-outage"
	c := &sweep.Total{Spec: sim.Spec{Scenario: "no-outage"}, Known: "match=1%"}
	c.Seeds = 20
	c.Summary.Scorecard[rule.Match] = summary.Tally{Checked: 20, Exercised: 20, Broken: 10, FirstSeed: 7}
	c.Violations = map[string]sweep.Occurrences{"match": {Runs: 10, FirstSeed: 7}}
	c.Findings = []sweep.Finding{{ID: "values", Runs: 1, Example: sim.Result{Seed: 7, Spec: c.Spec}}}
	require.Contains(t, ScorecardText(c), want)
	require.Contains(t, fmt.Sprint(knownRows(c)), want)

	var announced strings.Builder
	(&Announcer{Out: &announced}).Update(c)
	require.Regexp(t, "^found values .*"+want+".*\nfound match .*"+want, announced.String())
}

func TestScenarioRowsAreCounts(t *testing.T) {
	total, err := sweep.Run(t.Context(), sweep.Options{Spec: sim.Spec{Ops: 4}, Seeds: sweep.Range{To: 30}, Workers: 1})
	require.NoError(t, err)
	var runs uint64
	for _, row := range scenarioRows(total) {
		runs += row.Runs
	}
	require.EqualValues(t, 30, runs)
}

// The summary stays below GitHub's limit of 1 MiB and renders no evidence as markup.
func TestSummaryEscapesEvidence(t *testing.T) {
	var b strings.Builder
	require.NoError(t, hostileReport(200).WriteSummary(&b))
	require.Less(t, b.Len(), 1<<20)
	require.Contains(t, b.String(), " more findings are in findings.json.")
	inCode := false
	for line := range strings.Lines(b.String()) {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		} else if !inCode && !strings.HasPrefix(line, "    ") {
			require.NotContains(t, line, "<script>")
			require.NotContains(t, line, "[a](b)")
		}
	}
	require.False(t, inCode)
	require.Equal(t, strings.Count(b.String(), "\n<details>"), strings.Count(b.String(), "\n</details>"))
}

func TestJUnitAndJSONEscapeEvidence(t *testing.T) {
	var b strings.Builder
	r := hostileReport(2)
	require.NoError(t, r.WriteJUnit(&b))
	var junit struct {
		Suites []junitSuite `xml:"testsuite"`
	}
	require.NoError(t, xml.Unmarshal([]byte(b.String()), &junit))
	require.Len(t, junit.Suites, 3)
	failures := 0
	for _, s := range junit.Suites {
		require.Len(t, s.Cases, s.Tests)
		failures += s.Failures
	}
	require.Equal(t, 2, failures)
	b.Reset()
	require.NoError(t, r.WriteJSON(&b))
	require.True(t, json.Valid([]byte(b.String())))
}

func TestFormatNumber(t *testing.T) {
	for _, text := range []string{"0", "999", "1,000", "100,000", "18,446,744,073,709,551,615"} {
		n, err := sweep.ParseNumber(text)
		require.NoError(t, err)
		require.Equal(t, text, FormatNumber(n))
	}
}
