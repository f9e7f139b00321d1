package main

import (
	"fmt"
	"time"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// A sweepReport presents the result of one sweep, or of its shards together.
type sweepReport struct {
	*sweep.Total
	name     string
	findings []sweep.Finding // see [report.Findings]
	took     time.Duration   // 0 if unknown
	listIDs  bool            // print violation IDs even if the --known list is empty
	err      error           // why this sweep did not pass; it may be set even if every seed passed
}

func formatSeeds(n uint64) string { return display.Plural(n, "seed") }

// verdict returns the result to show in the headline. It returns "passed" only if r.err is nil.
func (r *sweepReport) verdict() string {
	status, _ := exit.Of(r.err)
	switch {
	case r.Failed() == r.Unknown() && len(r.Unconfirmed) > 0:
		return "an uncounted seed failed"
	case r.Seeds == 0:
		return "nothing ran"
	case r.Unknown() > 0 && r.Failed() == r.Unknown():
		return display.FormatNumber(r.Unknown()) + " unknown"
	case r.Unknown() > 0:
		return display.FormatNumber(r.Failed()-r.Unknown()) + " failed, " +
			display.FormatNumber(r.Unknown()) + " unknown"
	case r.Failed() > 0:
		return display.FormatNumber(r.Failed()) + " failed"
	case len(r.NewViolations()) > 0: // known violations that exceed their limit
		return "failed"
	case status == exit.Interrupt, status == exit.Terminated:
		return "interrupted"
	case status == exit.Unknown:
		return "none failed, but the result is incomplete"
	case status != exit.Passed: // caused by a replay file or a coverage probe, for example
		return "none failed, but see the error below"
	case len(r.Violations) > 0:
		return "only known violations"
	}
	return "passed"
}

// summaryFlags control the level of detail in a sweep summary.
type summaryFlags struct {
	Verbose bool `help:"Print a detailed summary."`
	Rules   bool `help:"Print the status of every rule."`
	Probes  bool `help:"Print the hit count and the shortest run of every coverage probe."`
}

// headline formats a line of the results. It wraps the line only for a terminal, because scripts expect all of it on
// one line.
func (t *tool) headline(text string) string {
	if t.onScreen {
		return display.Wrap(text, 8)
	}
	return text + "\n"
}

// print writes the verdict of the sweep and what it tested.
func (r *sweepReport) print(t *tool, flags summaryFlags) {
	speed := ""
	if r.took > 0 {
		speed = fmt.Sprintf("%.1f s, %s/s, ", r.took.Seconds(), formatRate(r.Seeds, r.took))
	}
	fmt.Fprint(t.out, t.headline(
		fmt.Sprintf("%s of %s: %s (%shash %v)", formatSeeds(r.Seeds), r.name, r.verdict(), speed, r.Hash)))
	if r.Seeds > 0 {
		fmt.Fprint(t.out, report.SummaryText(r.Total, flags.Verbose))
	}
	if flags.Rules {
		fmt.Fprint(t.out, report.ScorecardText(r.Total, r.findings))
	}
	if r.listIDs || r.Known != "" {
		fmt.Fprint(t.out, report.KnownText(r.Total))
	}
	if flags.Probes {
		fmt.Fprint(t.out, report.ProbesText(r.Total))
	}
}

// json returns the object that --json prints.
func (r *sweepReport) json() any {
	_, reasons := exit.Of(r.err)
	return struct {
		*sweep.Total
		Findings []sweep.Finding   `json:"findings,omitzero"`
		Commands map[string]string `json:"rule_commands,omitempty"`
		Failed   string            `json:"failed,omitempty"`
	}{r.Total, r.findings, report.RuleCommands(r.Total, r.findings), reasons}
}
