package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"ticketing/sim"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

type sweepReport struct {
	*sweep.Chunk
	found []sweep.Finding // what fails now, also by the cases of earlier sweeps
	shard sweep.Shard
	ran   uint64 // seeds that this sweep ran. The others are from earlier ones
	took  time.Duration
}

// verdictVerbs say what worlds with a verdict do, in the singular and the plural.
var verdictVerbs = map[sim.Verdict][2]string{
	sim.Violation:     {"violates a property", "violate a property"},
	sim.Assumption:    {"violates an assumption", "violate an assumption"},
	sim.Unknown:       {"is inconclusive", "are inconclusive"},
	sim.InternalError: {"shows a fault of the tool", "show a fault of the tool"},
}

func worlds(n uint64, verbs [2]string) string {
	if n == 1 {
		return "1 world " + verbs[0]
	}
	return report.FormatNumber(n) + " worlds " + verbs[1]
}

func (r *sweepReport) check(ctx context.Context) (err error) {
	for _, v := range slices.Sorted(maps.Keys(r.Verdicts)) {
		err = errors.Join(err, verdictError(v, worlds(r.Verdicts[v], verdictVerbs[v])))
	}
	if err == nil { // a failure matters more, and may be why something never happened
		for _, name := range r.NotCovered() {
			err = errors.Join(err, exitWith(statusTool, "%s never happened in %s worlds of %s",
				name, report.FormatNumber(r.Seeds), r.Scenario))
		}
	}
	if r.Seeds == 0 {
		err = errors.Join(err, exitWith(statusUndecided, "nothing ran"))
	}
	return errors.Join(err, checkCases(r.found, r.Findings), context.Cause(ctx))
}

// checkCases returns an error for each finding that fails by its case, and not by a world that ran.
func checkCases(found, ran []sweep.Finding) (err error) {
	for _, f := range found {
		same := func(o sweep.Finding) bool { return o.Signature == f.Signature }
		if f.State.Fails() && !slices.ContainsFunc(ran, same) {
			err = errors.Join(err, verdictError(f.Example.Verdict, f.ReplayFile+" still fails"))
		}
	}
	return err
}

// verdictError is the error that a verdict asks for: nil for one that passes.
func verdictError(v sim.Verdict, reason string) error {
	switch v {
	case sim.Pass:
		return nil
	case sim.Violation:
		return exitWith(statusViolation, "%s", reason)
	case sim.InternalError:
		return exitWith(statusTool, "%s", reason)
	}
	return exitWith(statusUndecided, "%s", reason)
}

func (r *sweepReport) print(w io.Writer) {
	verdict := "passed"
	if r.Seeds == 0 {
		verdict = "nothing ran"
	}
	if failed := r.Failed(); failed > 0 {
		verdict = report.FormatNumber(failed) + " failed"
	}
	name := r.Scenario
	if r.shard.Count > 0 {
		name += fmt.Sprintf(", shard %v", r.shard)
	}
	speed := ""
	if r.took > 0 {
		speed = fmt.Sprintf("%.1f s, %s/s, ", r.took.Seconds(), report.FormatNumber(rate(r.ran, r.took)))
	}
	if r.took > 0 && r.ran < r.Seeds {
		speed = report.FormatNumber(r.ran) + " of them now, " + speed
	}
	fmt.Fprintf(w, "%s worlds of %s: %s (%shash %v)\n", report.FormatNumber(r.Seeds), name, verdict, speed, r.Hash)
}

func printCounters(w io.Writer, counters map[string]uint64) {
	for _, name := range slices.Sorted(maps.Keys(counters)) {
		fmt.Fprintf(w, "%15s  %s\n", report.FormatNumber(counters[name]), name)
	}
}
