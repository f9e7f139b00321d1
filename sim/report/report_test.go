package report

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

const hostile = "</summary>\n```\n<script>alert(1)</script> | [a](b) \x00\x1b[31m'\"&;\u202e"

// hostileReport has many findings whose facts look like markup and end every kind of block.
func hostileReport(findings int) *Report {
	r := &Report{Failed: hostile, Totals: []*sweep.Total{{Chunk: sweep.Chunk{Scenario: sim.Mix}}}}
	for i := range findings {
		r.Findings = append(r.Findings, sweep.Finding{
			Signature: fmt.Sprint(i, hostile), Runs: 1, Scenarios: map[string]uint64{"calm": 1}, State: sweep.New,
			Example: sim.Result{Verdict: sim.Violation, Property: sim.Panic, Scenario: "calm",
				Evidence: []string{strings.Repeat(hostile, 1000)}},
			Command: "go run ./cmd/ticketsim run 7",
		})
	}
	return r
}

func TestCommandOfAnEarlierBuild(t *testing.T) {
	f := &sweep.Finding{ReplayFile: "/findings/a.replay", Example: sim.Result{Seed: 7, Scenario: sim.Mixed(7)}}
	require.Equal(t, "go run ./cmd/ticketsim run 7", findingCommand(f))
	f.Stale = true
	require.Equal(t, "go run ./cmd/ticketsim run /findings/a.replay", findingCommand(f))
}

// GitHub shows no summary of more than a MiB, and nothing in a fact is markup.
func TestSummaryOfHostileFacts(t *testing.T) {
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

func TestOtherFormsOfHostileFacts(t *testing.T) {
	var b strings.Builder
	r := hostileReport(2)
	require.NoError(t, r.WriteJUnit(&b))
	var junit struct {
		Suites []junitSuite `xml:"testsuite"`
	}
	require.NoError(t, xml.Unmarshal([]byte(b.String()), &junit))
	require.Len(t, junit.Suites, len(sim.Scenarios()))
	failures := 0
	for _, s := range junit.Suites {
		require.Len(t, s.Cases, s.Tests)
		failures += s.Failures
	}
	require.Equal(t, 1, failures, "both findings violate one property in one scenario")
	b.Reset()
	require.NoError(t, r.WriteJSON(&b))
	require.True(t, json.Valid([]byte(b.String())))
}

// Nothing in a text is syntax of Mermaid.
func TestDiagramOfHostileTexts(t *testing.T) {
	s := &timeline.Timeline{
		Connections: []timeline.Connection{{Client: "0", Node: "1"}},
		Messages:    []timeline.Message{{Connection: 1, From: "client", Label: hostile, Sent: 2, Fate: timeline.Lost}},
		Events: []timeline.Event{
			{N: 1, Kind: "acquire-called", Client: "0", Caller: "3", Text: hostile, Causal: true},
			{N: 2, Kind: "frame-written", Client: "0", Message: 1, Text: hostile, Causal: true},
			{N: 3, Kind: "node-crashed", Node: "1", Text: "node 1 crashes %%{init}%%", Causal: true},
		},
		Evidence: []timeline.Evidence{{Text: "end\nend"}},
	}
	const safe = `([^#;%<>&$\n]|#\d+;|<br/>)*`
	require.Regexp(t, "^sequenceDiagram\n"+
		"    participant caller_3_of_client_0 as caller 3 of client 0\n"+
		"    participant client_0 as client 0\n"+
		"    participant node_1 as node 1\n"+
		"    caller_3_of_client_0->>client_0: "+safe+"\n"+
		"    client_0--xnode_1: "+safe+"\n"+
		"    Note over node_1: "+safe+"\n"+
		"    rect rgba(.*)\n    Note over caller_3_of_client_0,node_1: end end\n    end\n$", newDiagram(s))
	s.Events = slices.Repeat(s.Events, diagramEvents)
	require.Empty(t, newDiagram(s))
}
