package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"ticketing/sim"
	"ticketing/sim/spec"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// A sweepReport is the result of sweeping one scenario.
type sweepReport struct {
	*sweep.Chunk
	found []sweep.Finding // ranked findings, including any from earlier sweeps
	named []spec.Checks   // the items of --checks
	shard sweep.Shard
	ran   uint64 // seeds run by this process, as opposed to earlier sweeps
	took  time.Duration

	status  status // the command's overall exit status, which may be nonzero even if every seed passed
	listIDs bool   // print violation IDs even if the --known list is empty
}

// verdictPhrases describe the failing verdicts. Each completes a sentence such as "3 seeds ...".
var verdictPhrases = map[sim.Verdict]string{
	sim.Violation:     "violated a property",
	sim.Assumption:    "violated an assumption",
	sim.Unknown:       "had an unknown result",
	sim.InternalError: "hit an internal error",
}

func formatSeeds(n uint64) string { return report.Plural(n, "seed") }

// check returns every reason why the sweep did not pass, or nil if it did.
func (r *sweepReport) check(ctx context.Context) (err error) {
	unit := "seed"
	if r.Repeats > 0 { // Merged sweeps overlap, so one seed may have failed twice.
		unit = "run"
	}
	for _, v := range slices.Sorted(maps.Keys(r.Verdicts)) {
		err = errors.Join(err, verdictError(v, report.Plural(r.Verdicts[v], unit)+" "+verdictPhrases[v]))
	}
	if ids := r.NewViolations(); len(ids) > 0 && r.Verdicts[sim.Violation] == 0 {
		err = errors.Join(err, exitWith(statusViolation,
			"violations that are new or far more frequent than expected: %s", strings.Join(ids, ", ")))
	}
	for _, s := range r.Shortfalls(r.named...) {
		err = errors.Join(err, verdictError(s.Verdict, s.Reason))
	}
	return errors.Join(err, checkFindings(r.found, r.Findings), context.Cause(ctx))
}

// checkFindings returns an error if any finding is still failing or its replay file is unreadable. It skips failures
// that have already been reported.
func checkFindings(found, reported []sweep.Finding) (err error) {
	for _, f := range found {
		if f.Replay == sweep.Unreadable {
			err = errors.Join(err, errors.New(f.Note))
		} else if f.Fails() && !slices.ContainsFunc(reported, func(o sweep.Finding) bool { return o.ID == f.ID }) {
			err = errors.Join(err, verdictError(f.Example.Verdict, cmp.Or(f.ReplayFile, f.ID)+" fails"))
		}
	}
	return err
}

// verdictError converts a verdict to an error with an exit status. It returns nil for a pass.
func verdictError(v sim.Verdict, reason string) error {
	switch v {
	case sim.Pass:
		return nil
	case sim.Violation:
		return exitWith(statusViolation, "%s", reason)
	case sim.InternalError:
		return exitWith(statusInternal, "%s", reason)
	}
	return exitWith(statusUnknown, "%s", reason)
}

// verdict returns the result to show in the headline. It returns "passed" only if the exit status is 0.
func (r *sweepReport) verdict() string {
	switch {
	case r.Seeds == 0:
		return "nothing ran"
	case r.Failed() > 0:
		return report.FormatNumber(r.Failed()) + " failed"
	case len(r.NewViolations()) > 0: // violations that exceed their limit or are no longer on the known list
		return "failed"
	case r.status == statusInterrupt, r.status == statusTerminated:
		return "interrupted"
	case r.status == statusUnknown:
		return "none failed, but the result is incomplete"
	case r.status != statusPassed: // caused by a replay file, a coverage probe or another scenario, for example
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
}

// print writes the verdict of the sweep and what it tested.
func (r *sweepReport) print(w io.Writer, flags summaryFlags) {
	name := r.Label()
	if r.shard.Count > 0 {
		name += fmt.Sprintf(", shard %v", r.shard)
	}

	speed := ""
	if r.took > 0 {
		speed = fmt.Sprintf("%.1f s, %s/s, ", r.took.Seconds(), formatRate(r.ran, r.took))
	}
	if r.took > 0 && r.ran < r.Seeds {
		speed = report.FormatNumber(r.ran) + " new, " + speed
	}

	seeds := formatSeeds(r.Seeds - r.Repeats)
	if r.Repeats > 0 {
		seeds = report.Plural(r.Seeds, "run") + " of " + seeds
	}

	fmt.Fprintf(w, "%s of %s: %s (%shash %v)\n", seeds, name, r.verdict(), speed, r.Hash)
	switch {
	case r.Seeds == 0: // There is nothing to count.
	case flags.Verbose:
		fmt.Fprint(w, report.DetailsText(r.Spec, &r.Summary))
	default:
		fmt.Fprint(w, report.SummaryText(&r.Summary))
	}
	if flags.Rules {
		fmt.Fprint(w, report.ScorecardText(r.Chunk))
	}
	if r.listIDs || r.Known != "" {
		fmt.Fprint(w, report.KnownText(r.Chunk))
	}
}

func printProbes(w io.Writer, hits map[string]uint64) {
	for _, name := range slices.Sorted(maps.Keys(hits)) {
		fmt.Fprintf(w, "%15s  %s\n", report.FormatNumber(hits[name]), name)
	}
}
