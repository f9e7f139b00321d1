package report

import (
	"errors"
	"strings"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/sweep"
)

// Check returns every reason why r does not pass, or nil if it does. Empty lists the directories that should contain
// results, but do not. Package exit gives the error's status.
func (r *Report) Check(empty []string) (err error) {
	for _, total := range r.Totals {
		err = errors.Join(err, total.Check())
	}
	for _, step := range r.Steps {
		err = errors.Join(err, step.check())
	}
	for _, dir := range empty {
		err = errors.Join(err, exit.With(exit.Unknown, "%s contains no results from sweep --out", dir))
	}
	if r.Night != "" && len(r.Totals)+len(r.Steps) == 0 {
		err = errors.Join(err, exit.With(exit.Unknown,
			"no results for nightly run %s among the latest of each directory", r.Night))
	}
	for _, w := range r.Waiting {
		err = errors.Join(err, exit.With(exit.Unknown,
			"%s is from another night, and no sweep has seen %s pass: sweep into that directory again, or remove it "+
				"once none of its files fails: %s", w.Dir, display.List(w.Files, 1), w.Command))
	}
	if r.Mixed {
		err = errors.Join(err, exit.With(exit.Unknown,
			"the results belong to different nights: choose one with --night, or save any replay files that you need "+
				"and remove the older %s",
			strings.Join(r.OtherNights, " ")))
	}
	return err
}

// missingShardsMax is the number of missing shards that an error names.
const missingShardsMax = 8

// Check returns the verdicts of a sweep's shards as an error, or nil if all shards are present and passed.
func (t *Total) Check() (err error) {
	for _, r := range t.Shards {
		s, reasons := exit.Explain(WithRepeatHint(r.CheckSaved(), r))
		for _, reason := range reasons {
			err = errors.Join(err, exit.With(s, "%s: %s", r.Dir, reason))
		}
	}
	if t.Missing != nil {
		err = errors.Join(err, exit.With(exit.Unknown, "%s: no results for shard %s with the same flags",
			t.Name, display.List(t.Missing, missingShardsMax)))
	}
	return err
}

// check converts the outcome of a CI step to an error with an exit status. It returns nil if the step passed.
func (s Step) check() error {
	switch status := exit.Status(s.Status); status {
	case exit.Passed:
		return nil
	case exit.Violation, exit.Usage:
		return exit.With(status, "%v", s)
	case Unfinished, Skipped, exit.Unknown, exit.Interrupt, exit.Killed, exit.Terminated:
		return exit.With(exit.Unknown, "%v", s)
	}
	return exit.With(exit.Internal, "%v", s)
}

// WithRepeatHint returns err, the reasons why the sweep r does not pass. If they amount to an internal error that no
// single run shows, it adds the command that repeats the sweep.
func WithRepeatHint(err error, r *sweep.Result) error {
	const hint = "to repeat the sweep: "
	status, reasons := exit.Of(err)
	hasRun := r.NumFindings()+len(r.Unconfirmed) > 0
	hasHint := strings.Contains(reasons, hint) // Commits up to 8d7f29e9 stored the hint in the verdict.
	if status != exit.Internal || hasRun || hasHint {
		return err
	}
	return errors.Join(err, exit.With(status, "%s%s", hint, RepeatCommand(r)))
}
