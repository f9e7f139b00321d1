package main

import (
	"errors"
	"fmt"
	"io"

	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/tool/exit"
	"ticketing/sim/tool/output"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

// An outcome is the account of one seed, replay file or counterexample, with what the command knows about it.
type outcome struct {
	Path string `json:"file,omitempty"` // name of the replay file; empty for a seed
	session.Account
	Build   sim.Hash `json:"build,omitempty"` // build that produced this result
	Command string   `json:"command"`         // command line that reproduces the run

	loaded *replay.File // the contents of Path
}

// investigate calls [session.Session.Investigate], and shows its progress as the given activity.
func (t *tool) investigate(s *session.Session, r session.Request, activity string) (o outcome, err error) {
	track, end := t.beginInvestigation(activity)
	defer end()
	r.Progress = track
	o.Account, err = s.Investigate(t.ctx, r)
	o.Build = s.Build()
	return o, err
}

// beginInvestigation shows an activity, and from the first call to track on, the progress of the shrinker.
func (t *tool) beginInvestigation(activity string) (track func(done, total uint64), end func()) {
	p := t.begin(work{activity: activity})
	return func(done, total uint64) {
		if p.activity != "" {
			p.end()
			p = t.begin(work{unit: "shrink steps", atMost: true})
		}
		p.track(done, total)
	}, func() { p.end() }
}

// showPrint writes a line of a run's debug output to stderr, prefixed with its step number.
func (t *tool) showPrint(line trace.LogLine) {
	fmt.Fprintf(t.stderr, "step %d: %s\n", line.Step, line.Text)
}

// verdict returns a line that identifies the seed or replay file and gives its outcome.
func (o *outcome) verdict() string {
	switch {
	case o.Path != "":
		return o.Path + ": " + string(o.State) + o.whyText()
	case o.Fails():
		return fmt.Sprintf("seed %d: %v", o.Result.Seed, o.Result.Verdict) + o.whyText()
	}
	return fmt.Sprintf("seed %d: passed", o.Result.Seed)
}

// whyText returns the reason for the state as a suffix, or "".
func (o *outcome) whyText() string {
	if o.Why == "" {
		return ""
	}
	return " (" + o.Why + ")"
}

// bisectError maps err to the exit status that "git bisect run" expects. It tells git to skip the commit if the result
// is inconclusive, which can happen in two ways:
//
//   - A run fails, but not with the recorded ID. That may be the same bug, or another one that hides it.
//   - The run passes, but the replay file contains only a seed. This proves nothing, because the same seed can produce
//     a completely different run on another commit.
func bisectError(r *outcome, err error) error {
	switch s, reason := exit.Of(err); {
	case s == exit.Passed && r.State == session.NotReproduced && r.loaded.Seeded:
		return exit.With(exit.Skip, "%s", r.Why)
	case s == exit.Passed, s == exit.Interrupt, s == exit.Terminated, r.State == session.StillFails:
		return err
	case s == exit.Violation && !r.State.Fails():
		return exit.With(exit.Skip, "%s; if that is an unrelated bug, accept it with --known", reason)
	default:
		return exit.With(exit.Skip, "%s", reason)
	}
}

// runFiles names the files in which to save a run. A name is empty if that file is not wanted.
type runFiles struct {
	record, history, html string
	replacesRecord        bool // otherwise the replay file must be new
}

// write saves as many of the files as it can. Once the replay file is saved, o's command runs that file.
func (f runFiles) write(t *tool, o *outcome) error {
	return errors.Join(f.writeRecord(t, o), f.writeHistory(o.History), f.writePage(o))
}

func (f runFiles) writeRecord(t *tool, o *outcome) (err error) {
	if f.record == "" {
		return nil
	}
	if !f.replacesRecord {
		err = output.CheckNew(f.record)
	}
	if err == nil {
		err = o.File.Save(f.record)
	}
	if err != nil {
		return fmt.Errorf("cannot save the replay file: %w", err)
	}

	if o.NotRecorded != "" {
		t.stderr.say("ticketsim: --record: " + o.NotRecorded)
	}
	if !output.IsStream(f.record) {
		o.Command = report.ReplayCommand(f.record, o.Result.Spec, report.KnownFlag(o.Result.Known)...)
	}
	return nil
}

func (f runFiles) writeHistory(h *model.History) error {
	switch {
	case f.history == "":
		return nil
	case h == nil:
		return errors.New("--history: not written, because the run's events could not be collected")
	}
	if err := output.Write(f.history, func(w io.Writer) error { return history.WriteText(w, h) }); err != nil {
		return fmt.Errorf("--history: %w", err)
	}
	return nil
}

func (f runFiles) writePage(o *outcome) error {
	if f.html == "" {
		return nil
	}
	o.Timeline.Run.Command = o.Command
	if err := output.Write(f.html, func(w io.Writer) error { return report.WriteRun(w, o.Timeline) }); err != nil {
		return fmt.Errorf("cannot write the HTML page: %w", err)
	}
	return nil
}
