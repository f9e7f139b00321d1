package report

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/session"
	"ticketing/sim/tool/sweep"
)

const hostile = "</summary>\n```\n<script>alert(1)</script> | [a](b) \x00\x1b[31m'\"&;\u202e"

// hostileReport returns a report whose texts contain markup and try to close every kind of block.
func hostileReport(findings int) *Report {
	r := &Report{Reasons: []string{hostile}, Totals: []*Total{{Name: hostile, Shards: []*sweep.Result{{Dir: hostile}}}}}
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
	total := &Total{Scenario: spec.Mix, Client: "./my/client"}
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
	require.Contains(t, ScorecardText(&c, nil), "held in 3 seeds, 1,000 times")
}

// Whatever failed, a line of the summary names it, and every line fits in a standard terminal.
func TestSummaryNamesTheFailedCheck(t *testing.T) {
	var c sweep.Total
	for i := range c.Summary.Scorecard {
		c.Summary.Scorecard[i] = summary.Tally{Checked: 9, Exercised: 9}
	}
	c.Summary.Scorecard[rule.Causes].Broken = 1
	c.Summary.FaultyServer, c.Summary.Caught = 1_000_000, 1_000_000
	c.Findings = []sweep.Finding{
		{Runs: 1, Example: sim.Result{Property: "causes"}},
		{Runs: 2, Example: sim.Result{Property: adapter.PropertyPanic}},
	}
	const id = "ends-sent:outcome-reached.not-sent:frame-sent"
	c.Seeds, c.Violations = 60, map[string]sweep.Occurrences{id: {Runs: 40}}
	held := fmt.Sprint(rule.OfPolicy.Len()-1, " of ", rule.OfPolicy.Len())
	for _, detailed := range []bool{false, true} {
		text := SummaryText(&c, detailed) + KnownText(&c)
		require.Contains(t, text, "  new         "+id+"=66.7% in 40")
		require.Regexp(t, `\n  policy +`+held+` policy rules held.*\n +broken: causes in 1 seed\n`, text)
		require.Contains(t, text, "  other       failed: panic in 2 seeds\n")
		for line := range strings.Lines(text) {
			require.LessOrEqual(t, len(line)-1, 80, line)
		}
	}
	require.Regexp(t, `(?s)policy rules.*\n  causes +broken in 1 of 9 seeds`, ScorecardText(&c, nil))
}

func TestReportsOmitWhatClientLacks(t *testing.T) {
	for _, has := range []bool{false, true} {
		a := *core.Default
		a.Tuned = has
		a.Core = has
		res, err := sim.NewRunner(&a).Run(1, sim.Config{Scenario: "calm", Start: func(h *trace.Header) {
			require.Equal(t, has, strings.Contains(ParametersText(h.Parameters), "tuning"))
		}})
		require.NoError(t, err)
		require.Equal(t, has, strings.Contains(DetailsText(res.Spec, &res.Summary), "policy"))
	}
}

// A heading names the option that a failure needs. It may name others too, because the shrinker keeps an option that
// makes the run shorter.
func TestHeadingNamesTheOptionThatMatters(t *testing.T) {
	for want, matters := range map[string]func(o demux.Options) bool{
		`ConnectTimeout=\d+ms`: func(o demux.Options) bool {
			return 0 < o.ConnectTimeout && o.ConnectTimeout < time.Second
		},
		`MaxHeld=\d+`:            func(o demux.Options) bool { return 0 < o.MaxHeld && o.MaxHeld < 99 },
		`Backoff.Own=1ns\.\.1ns`: func(o demux.Options) bool { return o.Backoff.Own.Cap == 1 },
		`default options`:        func(o demux.Options) bool { return o.MaxLane == 0 },
	} {
		a := core.New(func(o demux.Options) (demux.Core, error) {
			if matters(o) {
				return demuxtest.New(demuxtest.BusyForTimedOut)(o)
			}
			return demux.New(o)
		})
		a.ShrinkSteps = 100_000
		s := session.New(a)
		var run replay.Recording
		seedtest.Find(t, 1000, "fails with "+want, func(seed uint64) bool {
			var err error
			run.File, run.Result, err = replay.Record(s, seed, sim.Config{Scenario: "swarm", Ops: 16, Clients: 1})
			require.NoError(t, err)
			return run.Result.Fails() && run.Result.Length() < 100
		})
		shrunk, err := s.Investigate(t.Context(), session.Request{Seen: &run, Shrink: 1})
		require.NoError(t, err)
		text := strings.Join(strings.Fields(shrunk.Timeline.RunText()), " ")
		require.Regexp(t, `1 client with ([^;]+, )?`+want+`[,;]`, text)
	}
}

func TestOnlyFailuresHaveCommands(t *testing.T) {
	example := sim.Result{Seed: 7, Scenario: scenario.Mixed(7)}
	f := &sweep.Finding{Runs: 1, Example: example}
	require.Equal(t, "go run ./cmd/ticketsim run 7", findingCommand(f))
	f.Recorded, f.Shrunk = &sim.Result{}, true
	require.Equal(t, "go run ./cmd/ticketsim run 7 --shrink", findingCommand(f))
	f.ReplayFile = "/findings/a.replay"
	require.Equal(t, "go run ./cmd/ticketsim run /findings/a.replay", findingCommand(f))
	f.Shrunk = false // The file comes from an earlier sweep.
	require.NotContains(t, headline(f), "seed")

	f.Runs, f.Recorded, f.Replay = 0, nil, session.StillFails
	require.Equal(t, "go run ./cmd/ticketsim run /findings/a.replay", findingCommand(f))
	for _, f.Replay = range []session.ReplayState{session.Passes, session.NotReproduced} {
		require.Empty(t, findingCommand(f))
	}
}

// The mix never selects an outage, so no command may omit this scenario, whatever the seed.
func TestCommandsKeepTheScenario(t *testing.T) {
	const want = "ticketsim run 7 --scenario no-outage"
	c := &sweep.Total{Scenario: "no-outage", Known: "match=1%"}
	c.Seeds = 20
	c.Summary.Scorecard[rule.Match] = summary.Tally{Checked: 20, Exercised: 20, Broken: 10, FirstSeed: 7}
	c.Violations = map[string]sweep.Occurrences{"match": {Runs: 10, FirstSeed: 7}}
	c.Findings = []sweep.Finding{{ID: "values", Runs: 1, Example: sim.Result{Seed: 7, Spec: c.Spec}}}
	require.Contains(t, ScorecardText(c, nil), want)
	require.Contains(t, fmt.Sprint(knownRows(c)), want)

	var announced strings.Builder
	(&Announcer{Out: &announced}).Update(c)
	require.Regexp(t, "^found values .*"+want+".*\nfound match .*"+want, announced.String())
}

func TestLimitIsNotAFailure(t *testing.T) {
	result := &sweep.Result{}
	result.Findings = []sweep.Finding{{ID: "steps", Runs: 1, Example: sim.Result{Verdict: sim.Unknown}}}
	var announced strings.Builder
	(&Announcer{Out: &announced}).Update(&result.Total)
	require.Empty(t, announced.String())

	text := &strings.Builder{}
	text.WriteString(SummaryText(&result.Total, false))
	WriteFindings(text, result.Findings, nil, func(line string) string { return line + "\n" })
	text.WriteString((&Report{Findings: result.Findings}).failuresMarkdown())
	require.NotRegexp(t, "(?i)fail", text.String())

	var r Report
	r.addHistory(result)
	require.Empty(t, r.History[0].Findings)
}

func TestFileWithOnlyASeedIsPointedOut(t *testing.T) {
	f := sweep.Finding{Runs: 1, SeedOnly: true}
	var announced strings.Builder
	(&Announcer{Out: &announced}).Findings([]sweep.Finding{f})
	require.Contains(t, announced.String(), "valid only for this code")
	require.Contains(t, details(&f), "valid only for this code")
}

// The summary stays below GitHub's limit of 1 MiB and renders no evidence as markup.
func TestSummaryEscapesEvidence(t *testing.T) {
	var b strings.Builder
	require.NoError(t, hostileReport(200).WriteSummary(&b))
	require.Less(t, b.Len(), 1<<20)
	require.Contains(t, b.String(), " more are in findings.json.")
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
		n, err := spec.ParseNumber(text)
		require.NoError(t, err)
		require.Equal(t, text, display.FormatNumber(n))
	}
}

func TestOneEntryForEachRule(t *testing.T) {
	r := &Report{}
	add := func(id, client, function string) {
		property, _, _ := strings.Cut(id, ":")
		r.Findings = append(r.Findings, sweep.Finding{
			ID: id, Runs: 2, Command: fmt.Sprint("command-", len(r.Findings)),
			Example: sim.Result{
				Spec: sim.Spec{Client: client}, Verdict: sim.Violation, Property: property, Function: function,
				Evidence: []string{"what happened"},
			},
		})
	}
	add("cancel:a", "", "")
	add("panic:a", "", "pkg.a")
	add("values:a", "", "")
	add("cancel:b", "", "")
	add("values:b", "", "")
	add("panic:b", "", "pkg.b")
	add("values:a", "full", "")

	var text, summary strings.Builder
	WriteFindings(&text, r.Findings, nil, func(line string) string { return line + "\n" })
	require.Regexp(t, `(?s)^
Other failures, possibly from the same bug:
  panic in pkg.a in 2 seeds: command-1
  values in 4 seeds: command-2
  panic in pkg.b in 2 seeds: command-5
  values of client full in 2 seeds: command-6

4 runs fail like seed 0:
FAIL: what happened
.*violation of cancel: .*
command-0
$`, text.String())

	require.NoError(t, r.WriteSummary(&summary))
	require.Equal(t, []string{"command-0", "command-1", "command-2", "command-5", "command-6"},
		regexp.MustCompile(`command-\d`).FindAllString(summary.String(), -1))

	onPage := 0
	for _, row := range r.groupRows() {
		onPage += len(row.Findings)
	}
	require.Len(t, r.Findings, onPage, "the page reaches every finding")
}

func TestShortestRunLeadsItsRule(t *testing.T) {
	finding := func(id string, runs uint64, steps int64) sweep.Finding {
		property, _, _ := strings.Cut(id, ":")
		example := sim.Result{Scenario: "calm", Verdict: sim.Violation, Property: property, Step: 100 - steps}
		shrunk := example
		shrunk.Step = steps
		return sweep.Finding{ID: id, Runs: runs, Example: example, Recorded: &shrunk, Shrunk: true}
	}
	forged := finding("cancel:forged", 1, 2)
	forged.FaultyServer = true
	result := &sweep.Result{}
	result.Findings = []sweep.Finding{
		finding("cancel:long", 9, 21), finding("values:long", 8, 9), finding("cancel:short", 2, 13),
		finding("values:short", 1, 5), forged,
	}
	leads := func() (ids []string) {
		for _, g := range groupsOf(Findings(result)) {
			ids = append(ids, g.ID)
		}
		return ids
	}
	require.Equal(t, []string{"cancel:short", "values:short"}, leads())

	earlier := sim.Result{Seed: 7, Verdict: sim.Violation, Property: "cancel", Step: 12}
	result.Replayed = []sweep.Finding{
		{ID: "cancel:earlier", Replay: session.StillFails, ReplayFile: "a.replay", Example: earlier},
	}
	require.Equal(t, []string{"cancel:earlier", "values:short"}, leads())
	require.Equal(t, "12 runs fail like an earlier finding", headline(&groupsOf(Findings(result))[0].Finding))
}

// GitLab shows only the content of a failure or an error, and other viewers show only its message.
func TestJUnitContentIncludesTheMessage(t *testing.T) {
	total := &Total{Scenario: spec.Mix}
	total.Summary.Scorecard[0] = summary.Tally{Checked: 9, Exercised: 5, Broken: 2, FirstSeed: 7}
	r := &Report{
		Reasons: []string{"a seed failed"}, Totals: []*Total{total}, Steps: []Step{{Name: "explore", Status: 1}},
		Findings: []sweep.Finding{{Runs: 1, Command: "ticketsim run 7", Example: sim.Result{Verdict: sim.Violation}}},
	}
	var b strings.Builder
	require.NoError(t, r.WriteJUnit(&b))
	var junit struct {
		Cases []junitCase `xml:"testsuite>testcase"`
	}
	require.NoError(t, xml.Unmarshal([]byte(b.String()), &junit))
	problems := 0
	for _, c := range junit.Cases {
		if p := cmp.Or(c.Failure, c.Error); p != nil {
			require.Contains(t, p.Text, p.Message, c.Name)
			problems++
		}
	}
	require.Equal(t, 4, problems)
}

func TestOnlyAcceptableViolationsAreOfferedAsKnown(t *testing.T) {
	c := &sweep.Total{Known: "orphan,orphans"}
	c.Seeds, c.Violations = 10, map[string]sweep.Occurrences{
		"lost-update": {Runs: 1}, "lost-update:ledger": {Runs: 10}, adapter.PropertyDeterminism + ":differs": {Runs: 1},
	}
	text := KnownText(c)
	lines := regexp.MustCompile(`\S+=\S+`).FindAllString(text, -1)
	known, err := spec.ParseKnown(strings.Join(lines, "\n"))
	require.NoError(t, err)
	require.Equal(t, spec.Known("lost-update:ledger=100.0%,lost-update=10.0%"), known)
	require.Regexp(t, `must fix +client-determinism:differs in 1 seed`, text)
	require.Contains(t, text, "orphan is fixed or needs more seeds")
	require.Contains(t, text, "orphans is not a built-in rule")
}

func TestEditedCommentDoesNotReplaceTheExplanation(t *testing.T) {
	f := sweep.Finding{Runs: 1, ReplayFile: filepath.Join(t.TempDir(), "a.replay")}
	f.Example = sim.Result{Verdict: sim.Violation, Property: "cancel", Evidence: []string{"what happened"}}
	f.Example.Scenario = "calm"
	for comment, want := range map[string]string{
		"the events\nFAIL: as recorded": "^the events\nFAIL: as recorded\n$",
		"see ticket 123":                "^FAIL: what happened\n",
	} {
		file := replay.OfSeed(&f.Example)
		file.Comment = comment
		require.NoError(t, file.Save(f.ReplayFile))
		require.Regexp(t, want, findingText(&f, nil))
	}
}

func TestSentence(t *testing.T) {
	require.Equal(t, "Step sweep failed.", sentence("step sweep failed"))
	require.Equal(t, "out/shard-0: 1 seed failed.", sentence("out/shard-0: 1 seed failed"))
}

func TestEveryReplayFileIsListed(t *testing.T) {
	failure := sim.Result{Verdict: sim.Violation, Property: "match"}
	var results []*sweep.Result
	var names []string
	for shard := range 8 {
		r := &sweep.Result{Dir: fmt.Sprint("shard-", shard)}
		r.Findings = []sweep.Finding{{ID: "match:a", Runs: 1, Example: failure}}
		for i, f := range []sweep.Finding{
			{ID: "match:a", Replay: session.StillFails}, {ID: "match:a", Replay: session.NotReproduced},
			{ID: "match:b", Replay: session.FailsDifferently}, {ID: "stall", Replay: session.Accepted},
		} {
			f.ReplayFile, f.Example = fmt.Sprint(i, ".replay"), failure
			r.Replayed, names = append(r.Replayed, f), append(names, filepath.Join(r.Dir, f.ReplayFile))
		}
		results = append(results, r)
	}

	r := &Report{Findings: Findings(results...)}
	var text, markdown, data, junit strings.Builder
	WriteFindings(&text, r.Findings, nil, func(line string) string { return line + "\n" })
	require.NoError(t, r.WriteSummary(&markdown))
	require.NoError(t, r.WriteJSON(&data))
	require.NoError(t, r.WriteJUnit(&junit))
	for _, name := range names {
		require.Contains(t, junit.String(), name)
		require.Contains(t, text.String(), name)
		require.Contains(t, markdown.String(), escapeMarkdown(name))
		require.Contains(t, data.String(), strings.ReplaceAll(name, `\`, `\\`))
	}
	require.True(t, strings.HasSuffix(text.String(), r.Findings[0].Command+"\n"), "the list must not hide the failure")
}

func TestBriefCountsAreAmongTheDetails(t *testing.T) {
	var total sweep.Total
	total.Summary.Histories = summary.Counts{summary.Linearizable: 70, summary.Vacuous: 5}
	for _, detailed := range []bool{false, true} {
		require.Contains(t, SummaryText(&total, detailed), "75 histories: 70 linearizable, 5 with nothing to check")
	}
}
