package main

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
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

// verdictPhrases describe the failing verdicts. Each completes a sentence such as "3 seeds ...".
var verdictPhrases = map[sim.Verdict]string{
	sim.Violation:     "violated a property",
	sim.Assumption:    "violated an assumption",
	sim.Unknown:       "had an unknown result",
	sim.InternalError: "hit an internal error",
}

func formatSeeds(n uint64) string { return display.Plural(n, "seed") }

// checkSweep returns every reason why the results in r do not pass, or nil if they do. The named checks are the items
// of --checks.
func checkSweep(r *sweep.Result, named ...spec.Checks) error {
	err := checkFailures(r)
	for _, s := range r.Shortfalls(named...) {
		err = errors.Join(err, exit.WithVerdict(s.Verdict, s.Reason))
	}
	return err
}

// verdictOf returns the reasons why a sweep that has ended does not pass, according to its result file.
func verdictOf(r *sweep.Result) (err error) {
	switch {
	case r.Verdict == nil:
		return errors.Join(checkFailures(r), exit.With(exit.Unknown, "the sweep did not finish"))
	case r.Passed(): // A pass does not count if the rest of the file contradicts it.
		return checkFailures(r)
	}
	for reason := range strings.SplitSeq(r.Verdict.Reason, "\n") {
		err = errors.Join(err, exit.With(r.Verdict.Status, "%s", reason))
	}
	return err
}

// checkFailures returns an error for the failures that a sweep has found so far, and for unreadable replay files.
func checkFailures(r *sweep.Result) (err error) {
	for _, v := range slices.Sorted(maps.Keys(r.Verdicts)) {
		err = errors.Join(err, exit.WithVerdict(v, formatSeeds(r.Verdicts[v])+" "+verdictPhrases[v]))
	}
	for _, f := range r.Unconfirmed {
		v := f.Example.Verdict
		reason := fmt.Sprintf("seed %d, which is not counted, %s", f.Example.Seed, verdictPhrases[v])
		err = errors.Join(err, exit.WithVerdict(v, reason))
	}
	if ids := r.NewViolations(); len(ids) > 0 && r.Verdicts[sim.Violation] == 0 {
		err = errors.Join(err, exit.With(exit.Violation,
			"violations that are new or far more frequent than expected: %s", strings.Join(ids, ", ")))
	}
	for _, f := range r.Replayed {
		isReported := slices.ContainsFunc(r.Failures(), func(g sweep.Finding) bool { return g.ID == f.ID })
		if f.Replay == session.Unreadable {
			err = errors.Join(err, errors.New(f.Note))
		} else if f.Fails() && !isReported {
			err = errors.Join(err, exit.WithVerdict(f.Example.Verdict, filepath.Join(r.Dir, f.ReplayFile)+" fails"))
		}
	}
	return err
}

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
