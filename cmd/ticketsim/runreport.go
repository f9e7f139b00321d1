package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/tool/output"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

// An outcome is the verdict on one seed or replay file, and the run that shows it.
type outcome struct {
	File string `json:"file,omitempty"` // name of the replay file; empty for a seed
	session.Replayed
	Build   sim.Hash `json:"build,omitempty"` // build that produced this result
	Command string   `json:"command"`         // command line that reproduces the run

	loaded     *replay.File // the contents of File
	header     trace.Header // of the run; for a replay file, it is set once the run was shown
	original   *sim.Result  // the run before shrinking; nil without --shrink
	shrinkNote string       // why a shorter run may still exist; may be empty
}

// seedOutcome returns the outcome of a seed, given its run on s.
func seedOutcome(s *session.Session, run replay.Recording, header trace.Header) outcome {
	o := outcome{Build: s.Build(), Command: report.ResultCommand(&run.Result), header: header}
	o.Replayed = session.Replayed{State: session.Passes, Recording: run}
	if run.Result.Fails() {
		o.State = session.StillFails
	}
	return o
}

// unreadable returns the outcome of a replay file that could not be run.
func unreadable(path string) outcome {
	return outcome{File: path, Replayed: session.Replayed{State: session.Unreadable}}
}

// withRepetition returns o, updated with a repetition of its run. A nondeterministic client may have produced a
// different result, so the outcome is a failure if either run failed.
func (o outcome) withRepetition(again replay.Recording) outcome {
	if again.Result.ID() == o.Result.ID() || !o.Fails() {
		o.Recording = again
	}
	if again.Result.Fails() && !o.Fails() {
		o.State = session.FailsDifferently
	}
	return o
}

// A runReport is an outcome with the events to display. See runCmd.show.
type runReport struct {
	outcome
	timeline *timeline.Timeline // nil if the output needs no events
	history  *model.History
	traced   bool                                  // whether --trace is set
	stream   func(show func(timeline.Event)) error // replays a trace too long to keep in memory; may be nil
}

// replayError converts the outcome of a replay to an error with an exit status. It returns nil for a pass.
func replayError(r *session.Replayed) error {
	err := session.Untestable(&r.Result)
	if err == nil && r.State.Fails() {
		err = verdictError(r.Result.Verdict, fmt.Sprintf("%v of %s", r.Result.Verdict, r.Result.Property))
	}
	for _, other := range r.Others {
		err = errors.Join(err, verdictError(other.Result.Verdict, "another run fails with "+other.Result.ID()))
	}
	return err
}

// bisectError maps err to the exit status that "git bisect run" expects. It tells git to skip the commit if the result
// is inconclusive, which can happen in three ways:
//
//   - The run fails, but not with the recorded ID.
//   - Fuzzed runs violate the recorded property, but only with other IDs. That may be the same bug or another.
//   - The run passes, but the replay file contains only a seed. This proves nothing, because the same seed can produce
//     a completely different run on another commit.
func bisectError(r *outcome, err error) error {
	s, reason := statusOf(err)
	violatesSameProperty := func(other replay.Recording) bool { return other.Result.Property == r.loaded.Property }
	switch {
	case s == statusPassed && slices.ContainsFunc(r.Others, violatesSameProperty):
		return exitWith(statusSkip, "fuzzed runs violate %s, but none fails with %s", r.loaded.Property, r.loaded.ID())
	case s == statusPassed && r.State == session.NotReproduced && r.loaded.Seeded:
		return exitWith(statusSkip, "%s", r.Why)
	case s == statusPassed, s == statusInterrupt, s == statusTerminated, r.State == session.StillFails:
		return err
	}
	return exitWith(statusSkip, "%s", reason)
}

// record saves the run as a replay file, which must be new unless replace is set. It returns the command that now
// reproduces the run, even after an error.
func (r *runReport) record(s *session.Session, name string, replace bool) (command string, err error) {
	file := *r.Replayed.File
	if err := file.Locate(s); err != nil {
		return r.Command, err
	}
	if err := output.CheckNew(name); err != nil && !replace {
		return r.Command, fmt.Errorf("cannot save the replay file: %w", err)
	}
	file.Build = r.Build
	if file.Comment == "" && r.Result.Verdict != sim.Pass {
		file.Comment = r.timeline.Text() + report.Describe(&r.Result)
	} else if file.Comment == "" && r.timeline.Run.Excerpt == nil {
		file.Comment = r.timeline.Text()
	}
	if err := file.Save(name); err != nil {
		return r.Command, fmt.Errorf("cannot save the replay file: %w", err)
	}
	if output.IsStream(name) {
		return r.Command, nil
	}
	return report.ReplayCommand(name, r.Result.Spec, report.KnownFlag(r.Result.Known)...), nil
}

// print writes the report as text. The verdict comes first, and the command that reproduces a failure comes last.
func (r *runReport) print(w io.Writer) error {
	verdict := r.verdict()
	if r.Fails() {
		verdict += report.AtCommit(report.Commit(r.Result.Spec))
	}
	fmt.Fprintf(w, "%s, %s", verdict, report.Plural(r.Result.Steps, "step"))
	if !r.Result.Crashed() { // A crashed worker process cannot report its totals.
		fmt.Fprintf(w, ", %s, hash %v", report.Plural(r.Result.Ops, "operation"), r.Result.Hash)
	}
	if r.File == "" && r.Fails() { // A seed reproduces a failure only with the same code.
		fmt.Fprintf(w, ", build %v", r.Build)
	}
	fmt.Fprintln(w)
	return r.printDetails(w)
}

// printDetails writes the part of the report that follows the verdict line. It fails only if r.stream does.
func (r *runReport) printDetails(w io.Writer) (err error) {
	failed := r.Fails()
	if failed {
		fmt.Fprint(w, report.Describe(&r.Result))
	} else if r.Result.Verdict == sim.Assumption {
		fmt.Fprintf(w, "passed: the server broke %s on purpose, and the invariants caught it\n", r.Result.Property)
	}
	for _, id := range r.Result.Violations {
		if r.Result.Known.Accepts(id) {
			fmt.Fprintln(w, "known:", id)
		} else if id != r.Result.ID() {
			fmt.Fprintln(w, "also:", id)
		}
	}
	for _, other := range r.Others {
		if id := other.Result.ID(); id != r.Result.ID() {
			fmt.Fprintf(w, "another run fails with %s:\n%s", id, report.Describe(&other.Result))
		}
	}
	printTested(w, &r.Result, r.header.Parameters)
	if r.timeline == nil {
		return nil
	}

	if r.original != nil {
		heading := report.ShrunkText(r.original, &r.Result)
		fmt.Fprint(w, trace.WrapNarrow(heading+", with "+faultsText(&r.Result.Injected)+":", 0))
	}
	switch {
	case failed && !r.traced:
		fmt.Fprint(w, r.timeline.Text())
	case r.traced && r.stream == nil:
		r.timeline.WriteText(w, slices.Values(r.timeline.Select(func(*timeline.Event) bool { return true })))
	case r.traced:
		out := bufio.NewWriter(w)
		r.timeline.WriteText(out, func(yield func(*timeline.Event) bool) {
			err = r.stream(func(e timeline.Event) { yield(&e) }) // WriteText never stops early.
		})
		out.Flush()
	}
	printStacks(w, r.timeline.Stacks)

	if r.shrinkNote != "" {
		fmt.Fprintln(w, r.shrinkNote)
	}
	if failed {
		fmt.Fprintln(w, r.Command)
	}
	return err
}

// faultsText returns the names of the injected faults, joined by "and".
func faultsText(injected *fault.Set) string {
	var names []string
	for f, has := range injected {
		if has {
			names = append(names, fault.Fault(f).String())
		}
	}
	return cmp.Or(strings.Join(names, " and "), "no fault")
}

// verdict returns a line that identifies the seed or replay file and gives its outcome.
func (r *outcome) verdict() string {
	if r.File == "" && r.Result.ShrunkFrom != "" { // The seed does not give this run, even in its new scenario.
		return fmt.Sprintf("shrunk run of %s: %v", r.Result.Label(), r.Result.Verdict)
	}
	if r.File == "" {
		return fmt.Sprintf("seed %d of %s: %v", r.Result.Seed, r.Result.Label(), r.Result.Verdict)
	}
	if r.Why == "" {
		return fmt.Sprintf("%s: %s", r.File, r.State)
	}
	return fmt.Sprintf("%s: %s (%s)", r.File, r.State, r.Why)
}

// printTested writes a run's randomly chosen parameters, and its summary unless that would distract from a failure.
func printTested(w io.Writer, res *sim.Result, params []trace.Parameter) {
	if !res.Fails() {
		fmt.Fprint(w, report.DetailsText(res.Spec, &res.Summary))
	}
	fmt.Fprint(w, "parameters:\n", report.ParametersText(params))
}

func (r *runReport) writeJSON(w io.Writer) error {
	run := &r.timeline.Run
	run.Build = r.Build.String()
	run.Command = r.Command
	if r.original != nil {
		run.Shrunk = r.original.Length()
	}
	run.ShrinkNote = r.shrinkNote
	if r.File != "" {
		run.State, run.Why = string(r.State), r.Why
	}
	for _, other := range r.Others {
		run.Others = append(run.Others, other.Result.ID())
	}
	if err := r.timeline.WriteJSON(w); err != nil || r.stream == nil {
		return err
	}

	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	err := r.stream(func(e timeline.Event) { _ = lines.Encode(map[string]any{"detail": e}) })
	return errors.Join(err, out.Flush()) // Flush reports any error in writing the lines.
}
