package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"ticketing/sim"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

// A runReport presents an outcome.
type runReport struct {
	*outcome
	listsIDs bool                                  // whether to print the IDs of the run's other violations
	traced   bool                                  // whether --trace is set
	stream   func(show func(timeline.Event)) error // replays a trace too long to keep in memory; may be nil
}

func (r *runReport) write(t *tool, asJSON bool) error {
	if asJSON {
		return r.writeJSON(t.out)
	}
	return r.print(t)
}

// print writes the report as text. The verdict comes first. A failure ends with its explanation and its command.
func (r *runReport) print(t *tool) error {
	headline := r.verdict()
	switch {
	case r.Fails():
		headline += report.AtCommit(report.Commit(r.Result.Spec))
	case r.Path != "" && r.State == session.Passes:
		headline = r.Path + ": passed" + r.whyText()
	case r.Path != "":
		headline = r.Path + ": passed, " + string(r.State) + r.whyText()
	}
	if !r.Result.Crashed() && r.Result.Hash != 0 { // A crashed worker or an abandoned run cannot report its hash.
		headline += fmt.Sprint(", hash ", r.Result.Hash)
	}
	if r.Path == "" && r.Fails() { // A seed reproduces a failure only with the same code.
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
	fmt.Fprint(w, r.Timeline.SizeText())
	if !failed {
		fmt.Fprint(w, report.DetailsText(r.Result.Spec, &r.Result.Summary))
	}

	if r.traced {
		err = r.printTrace(w)
	} else if failed {
		fmt.Fprint(w, r.Timeline.Text())
	}
	r.Timeline.WriteStacks(w)
	if failed {
		fmt.Fprintln(w, r.Timeline.ExplanationText()+r.Command)
	}
	return err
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
			fmt.Fprintf(w, "another run fails with %s:\n%s", id, timeline.Describe(&other.Result))
		}
	}
}

// printTrace implements --trace. It fails only if r.stream does.
func (r *runReport) printTrace(w io.Writer) (err error) {
	fmt.Fprintf(w, "parameters of %s:\n%s", r.Result.Label(), report.ParametersText(r.Timeline.Run.Parameters))
	if r.stream == nil {
		r.Timeline.WriteText(w, slices.Values(r.Timeline.Select(func(*timeline.Event) bool { return true })))
		return nil
	}
	out := bufio.NewWriter(w)
	defer out.Flush()
	r.Timeline.WriteText(out, func(yield func(*timeline.Event) bool) {
		err = r.stream(func(e timeline.Event) { yield(&e) }) // WriteText never stops early.
	})
	return err
}

func (r *runReport) writeJSON(w io.Writer) error {
	run := &r.Timeline.Run
	run.Build = r.Build.String()
	run.Command = r.Command
	if r.Path != "" {
		run.State = string(r.State)
	}
	run.Why = r.Why
	for _, other := range r.Others {
		run.Others = append(run.Others, other.Result.ID())
	}
	if err := r.Timeline.WriteJSON(w); err != nil || r.stream == nil {
		return err
	}

	out := bufio.NewWriter(w)
	lines := json.NewEncoder(out)
	err := r.stream(func(e timeline.Event) { _ = lines.Encode(map[string]any{"detail": e}) })
	return errors.Join(err, out.Flush()) // Flush reports any error in writing the lines.
}
