package sweep

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/tool/display"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/session"
)

// verdictPhrases describe the failing verdicts. Each completes a sentence such as "3 seeds ...".
var verdictPhrases = map[sim.Verdict]string{
	sim.Violation:     "violated a property",
	sim.Assumption:    "violated an assumption",
	sim.Unknown:       "had an unknown result",
	sim.InternalError: "hit an internal error",
}

// Check returns every reason why a sweep that [Plan.Run] has just run does not pass, or nil if it does. If the sweep
// has finished, these reasons are its Verdict. Package exit gives the error's status.
func (r *Result) Check() error {
	err := r.Stopped
	switch {
	case errors.Is(err, ErrFindingsMax):
		err = exit.With(exit.Unknown, "--max-findings %d ended the sweep early", r.Flags.FindingsMax)
	case errors.Is(err, ErrCrashesMax):
		err = exit.With(exit.Unknown, "%v", err)
	case errors.Is(err, session.ErrWorker):
		err = exit.With(exit.Internal, "%v", err)
	case err != nil && !errors.Is(err, session.ErrDriver):
		err = fmt.Errorf("--out: %w", err)
	}

	err = errors.Join(err, r.CheckFailures())
	for _, s := range r.Shortfalls(r.named...) {
		err = errors.Join(err, exit.WithVerdict(s.Verdict, s.Reason))
	}
	return err
}

// CheckSaved is like [Result.Check], but for a sweep that was read from its result file.
func (r *Result) CheckSaved() (err error) {
	switch {
	case r.Verdict == nil:
		return errors.Join(r.CheckFailures(), r.checkSimulator(), exit.With(exit.Unknown, "the sweep did not finish"))
	case r.Passed(): // A pass does not count if the rest of the file contradicts it.
		return r.CheckFailures()
	}
	for reason := range strings.SplitSeq(r.Verdict.Reason, "\n") {
		err = errors.Join(err, exit.With(r.Verdict.Status, "%s", reason))
	}
	return err
}

// checkSimulator returns the internal errors of an unfinished sweep that no single run shows.
func (r *Result) checkSimulator() (err error) {
	if r.UnconfirmedCrash != "" {
		err = exit.With(exit.Internal, "%v (%s)", session.ErrWorker, r.UnconfirmedCrash)
	}
	for _, s := range r.Shortfalls() {
		if s.Verdict == sim.InternalError {
			err = errors.Join(err, exit.WithVerdict(s.Verdict, s.Reason))
		}
	}
	return err
}

// FailsNight reports whether the sweep belongs to a night, and has met a violation or an internal error, even if it is
// unfinished. Such a night stays failed, because a second attempt might miss a rare failure.
func (r *Result) FailsNight() bool {
	status, _ := exit.Of(r.CheckSaved())
	return r.Night != "" && (status == exit.Violation || status == exit.Internal)
}

// CheckFailures returns an error for the failures that the sweep has found so far, and for unreadable replay files.
func (r *Result) CheckFailures() (err error) {
	for _, v := range slices.Sorted(maps.Keys(r.Verdicts)) {
		err = errors.Join(err, exit.WithVerdict(v, display.Plural(r.Verdicts[v], "seed")+" "+verdictPhrases[v]))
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
		isReported := slices.ContainsFunc(r.Failures(), func(g Finding) bool { return g.ID == f.ID })
		if f.Replay == session.Unreadable {
			err = errors.Join(err, errors.New(f.Note))
		} else if f.Fails() && !isReported {
			err = errors.Join(err, exit.WithVerdict(f.Example.Verdict, filepath.Join(r.Dir, f.ReplayFile)+" fails"))
		}
	}
	return err
}
