package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// runReport is the result of a run command, as text or as JSON.
type runReport struct {
	File string `json:"file,omitempty"` // of the case
	sweep.Replayed
	Build   sim.Hash `json:"build,omitempty"`
	Command string   `json:"command"` // repeats the run

	story     *timeline.Timeline
	shown     []*timeline.Event // lines of the trace
	dump      string            // of --at
	shrunk    int64             // steps of the run before it was shrunk; 0: it was not
	notShrunk string            // why there may be a shorter run
}

// stateError is the error that the state of a case asks for: nil if it passes.
func stateError(r *sweep.Replayed) error {
	switch {
	case r.State.Fails():
		return verdictError(r.Result.Verdict, fmt.Sprintf("%v of %s", r.Result.Verdict, r.Result.Property))
	case r.State == sweep.Diverged:
		return exitWith(statusUndecided, "the case no longer applies: %s", r.Why)
	}
	return nil
}

// bisectError makes an error with the status that git bisect run wants. A run that fails otherwise says nothing of the
// recorded failure.
func bisectError(r *runReport, err error) error {
	s, reason := statusOf(err)
	switch {
	case s == statusPassed, s == statusInterrupt, s == statusTerminated, r.State == sweep.StillFails:
		return err
	}
	return exitWith(statusSkip, "%s", reason)
}

func (r *runReport) shrink(ctx context.Context, s *sweep.Session, world *replay.File) (*replay.File, error) {
	short, minimal, err := s.Shrink(ctx, world)
	if err != nil {
		return nil, err
	}
	r.shrunk = world.Step
	if !minimal {
		r.notShrunk = "; there may be a shorter run"
	}
	r.Command += " --shrink"
	return short, nil
}

func (r *runReport) record(s *sweep.Session, file string) error {
	r.Replayed.File.Build = r.Build
	if r.Replayed.File.Comment == "" {
		r.Replayed.File.Comment = r.story.Text() + report.Describe(&r.Result)
	}
	if err := saveNew(file, r.Replayed.File); err != nil {
		return fmt.Errorf("--record: %w", err)
	}
	r.Command = report.Command("run", file)
	return nil
}

// print writes the verdict first and the command that repeats a failure last.
func (r *runReport) print(w io.Writer) {
	fmt.Fprintf(w, "%s, %d steps, %d operations, hash %v, build %v\n",
		r.verdict(), r.Result.Steps, r.Result.Ops, r.Result.Hash, r.Build)
	failed := r.State.Fails()
	if failed {
		fmt.Fprint(w, report.Describe(&r.Result))
	}
	if r.shrunk > 0 {
		fmt.Fprintf(w, "shrunk from %d steps to %d%s:\n%s", r.shrunk, r.Result.Step, r.notShrunk, r.story.Text())
	} else {
		printEvents(w, r.shown)
	}
	fmt.Fprint(w, r.dump)
	r.printCause(w)
	if failed {
		fmt.Fprintln(w, r.Command)
	}
}

// verdict is the verdict on a seed, or the state of a case.
func (r *runReport) verdict() string {
	if r.File == "" {
		return fmt.Sprintf("seed %d of %s: %v", r.Result.Seed, r.Result.Scenario, r.Result.Verdict)
	}
	if r.Why == "" {
		return fmt.Sprintf("%s: %s", r.File, r.State)
	}
	return fmt.Sprintf("%s: %s (%s)", r.File, r.State, r.Why)
}

func printEvents(w io.Writer, events []*timeline.Event) {
	for _, e := range events {
		fmt.Fprintln(w, e.Line())
	}
}

func (r *runReport) write(w io.Writer) error {
	run := &r.story.Run
	run.Build, run.Command, run.Shrunk = r.Build.String(), r.Command, r.shrunk
	if r.File != "" {
		run.State = strings.TrimSpace(string(r.State) + " " + r.Why)
	}
	r.story.State = r.dump
	return r.story.WriteJSON(w)
}

func (r *runReport) printCause(w io.Writer) {
	odds := r.story.Estimates
	if len(odds) == 0 {
		return
	}
	cause := slices.IndexFunc(odds, func(o timeline.Estimate) bool { return o.Turn })
	if cause < 0 {
		fmt.Fprintln(w, "no step stands out as the cause")
		return
	}
	after, before := odds[cause], odds[cause-1]
	fmt.Fprintf(w, "the cause is step %d: of %d worlds that go on at random after it, %d fail alike; before it, %d\n",
		after.Step, after.Runs, after.Failures, before.Failures)
	printEvents(w, r.story.Select(func(e *timeline.Event) bool { return e.N > 0 && e.Step == after.Step }))
	fmt.Fprintf(w, "%s --at %d\n", r.Command, after.Step)
}
