package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"ticketing/model"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/tool/exit"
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
	header     trace.Header // set if there is no timeline
	page       *report.Run  // of a seed's first run, if it passed and --html is set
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
	return outcome{File: path, State: session.Unreadable}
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
	listsIDs bool                                  // whether to print the IDs of the run's other violations
	traced   bool                                  // whether --trace is set
	stream   func(show func(timeline.Event)) error // replays a trace too long to keep in memory; may be nil
}

// replayError converts the outcome of a replay to an error with an exit status. It returns nil for a pass.
func replayError(r *session.Replayed) error {
	err := session.Untestable(&r.Result)
	if err == nil && r.State.Fails() {
		err = exit.WithVerdict(r.Result.Verdict, report.VerdictText(&r.Result))
	}
	for _, other := range r.Others {
		err = errors.Join(err, exit.WithVerdict(other.Result.Verdict, "another run fails with "+other.Result.ID()))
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
	s, reason := exit.Of(err)
	violatesSameProperty := func(other replay.Recording) bool { return other.Result.Property == r.loaded.Property }
	switch {
	case s == exit.Passed && slices.ContainsFunc(r.Others, violatesSameProperty):
		return exit.With(exit.Skip, "fuzzed runs violate %s, but none fails with %s", r.loaded.Property, r.loaded.ID())
	case s == exit.Passed && r.State == session.NotReproduced && r.loaded.Seeded:
		return exit.With(exit.Skip, "%s", r.Why)
	case s == exit.Passed, s == exit.Interrupt, s == exit.Terminated, r.State == session.StillFails:
		return err
	}
	return exit.With(exit.Skip, "%s", reason)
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
		file.Comment = report.RunText(r.timeline)
	} else if file.Comment == "" && r.timeline != nil && !r.timeline.IsLong {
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

// print writes the report as text. The verdict comes first. A failure ends with its explanation and its command.
func (r *runReport) print(t *tool) error {
	headline := r.verdict()
	switch {
	case r.Fails():
		headline += report.AtCommit(report.Commit(r.Result.Spec))
	case r.File != "" && r.State == session.Passes:
		headline = r.File + ": passed" + r.whyText()
	case r.File != "":
		headline = r.File + ": passed, " + string(r.State) + r.whyText()
	}
	if !r.Result.Crashed() { // A crashed worker process cannot report its hash.
		headline += fmt.Sprint(", hash ", r.Result.Hash)
	}
	if r.File == "" && r.Fails() { // A seed reproduces a failure only with the same code.
		headline += fmt.Sprint(", build ", r.Build)
	}
	fmt.Fprint(t.out, t.headline(headline))
	return r.printDetails(t.out)
}

// printDetails writes the part of the report that follows the verdict line. It fails only if r.stream does.
func (r *runReport) printDetails(w io.Writer) (err error) {
	failed := r.Fails()
	if !failed && r.Result.Verdict == sim.Assumption {
		fmt.Fprintf(w, "the server broke %s on purpose, and the invariants caught it\n", r.Result.Property)
	}
	r.printOtherFailures(w)
	fmt.Fprint(w, r.sizeText())
	if !failed {
		fmt.Fprint(w, report.DetailsText(r.Result.Spec, &r.Result.Summary))
	}
	if r.timeline == nil {
		return nil
	}

	if r.traced {
		err = r.printTrace(w)
	} else if failed {
		fmt.Fprint(w, r.timeline.Text())
	}
	printStacks(w, r.timeline.Stacks)
	if failed {
		fmt.Fprintln(w, report.ExplanationText(r.timeline)+r.Command)
	}
	return err
}

func (r *runReport) sizeText() string {
	if t := r.timeline; t != nil {
		return report.SizeText(&t.Result, t.Run.Nodes, t.Run.Clients, t.Run.Options, t.Run.Shrunk)
	}
	return report.SizeText(&r.Result, r.header.Nodes, r.header.Clients, nil, 0)
}

// printOtherFailures writes the run's violations other than its verdict, and the failures of any fuzzed runs.
func (r *runReport) printOtherFailures(w io.Writer) {
	for _, id := range r.Result.Violations {
		if r.Result.Known.Accepts(id) {
			fmt.Fprintln(w, "known:", id)
		} else if id != r.Result.ID() && r.listsIDs {
			fmt.Fprintln(w, "also:", id)
		}
	}
	for _, other := range r.Others {
		if id := other.Result.ID(); id != r.Result.ID() {
			fmt.Fprintf(w, "another run fails with %s:\n%s", id, report.Describe(&other.Result))
		}
	}
}

// printTrace implements --trace. It fails only if r.stream does.
func (r *runReport) printTrace(w io.Writer) (err error) {
	fmt.Fprintf(w, "parameters of %s:\n%s", r.Result.Label(), report.ParametersText(r.timeline.Run.Parameters))
	if r.stream == nil {
		r.timeline.WriteText(w, slices.Values(r.timeline.Select(func(*timeline.Event) bool { return true })))
		return nil
	}
	out := bufio.NewWriter(w)
	defer out.Flush()
	r.timeline.WriteText(out, func(yield func(*timeline.Event) bool) {
		err = r.stream(func(e timeline.Event) { yield(&e) }) // WriteText never stops early.
	})
	return err
}

// verdict returns a line that identifies the seed or replay file and gives its outcome.
func (o *outcome) verdict() string {
	switch {
	case o.File != "":
		return o.File + ": " + string(o.State) + o.whyText()
	case o.Fails():
		return fmt.Sprintf("seed %d: %v", o.Result.Seed, o.Result.Verdict)
	}
	return fmt.Sprintf("seed %d: passed", o.Result.Seed)
}

// whyText returns the reason for a replay file's state as a suffix, or "".
func (o *outcome) whyText() string {
	if o.Why == "" {
		return ""
	}
	return " (" + o.Why + ")"
}

func (r *runReport) writeJSON(w io.Writer) error {
	run := &r.timeline.Run
	run.Build = r.Build.String()
	run.Command = r.Command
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
