package session

import (
	"cmp"
	"regexp"
	"slices"

	"ticketing/sim"
	"ticketing/sim/property"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/report/timeline"
)

// This file holds the last steps of an investigation, which collect the events and complete the file.

// explain repeats the reported run if that is needed for its events, its draws or its prints, or to confirm it.
func (x *investigation) explain() error {
	first, r := x.Result, &x.want
	s := x.explaining()
	isSeed := r.File == nil && r.Seen == nil && x.Original == nil && x.Others == nil
	confirms := r.Confirm && (r.File != nil || isSeed && !isLongPass(&first))
	isHidden := r.Print != nil && x.session.runner.HidesRuns()
	if !Reproducible(&first) || !s.Timeline && s.Draws == worker.Never && s.Event == nil && !confirms && !isHidden {
		return x.addGuestDetails()
	}

	// Numbering the steps of prints costs a message for each step, so a long run does it only once it has printed.
	if isHidden || first.Steps <= timeline.StepsMax {
		s.Print = r.Print
	}
	// A print or breakpoint may be in code that only repetitions reach, such as CopyFrom.
	s.Config.Repeat = r.Repeat && isHidden && !first.Crashed()
	second, err := x.again(s)
	switch {
	case err != nil:
		return err
	case r.Print != nil && s.Print == nil && s.Event == nil && x.session.runner.HidesRuns():
		return x.explain()
	case !isSeed || first.SameRun(&second):
	case first.Crashed() && first.Driver == "": // The crash needs no confirmation (see confirm), and keeps its draws.
	case first.Property != property.AdapterError && !property.NeedsRepeat(first.Property):
		differing := Compare(first, second)
		x.setState(&differing)
		x.report(worker.Outcome{Recording: *Seen(&differing), Header: x.header})
		if err := x.confirm(); err != nil {
			return err
		}
	}
	return x.addGuestDetails()
}

func isLongPass(res *sim.Result) bool {
	return res.Verdict == sim.Pass && res.Steps > timeline.StepsMax
}

// explaining returns a simulation that collects what the Account lacks.
func (x *investigation) explaining() worker.Simulation {
	r, res := &x.want, &x.Result
	s := worker.Simulation{Figures: r.Page, History: r.History, PrintsInTimeline: r.PrintsInTimeline, Event: r.Event}
	// A new replay file quotes the events of a short run, even if it passes.
	s.Timeline = r.Events || r.Page && x.Timeline == nil || r.Explain && res.Verdict != sim.Pass ||
		r.Record && !isLongPass(res)
	if isLongPass(res) && !r.Page && !r.History && r.Event == nil { // Only a failure can depend on earlier events.
		s.Config.EventsFrom = res.Steps - timeline.StepsMax
	}
	if r.Record && x.File.Seeded && x.whyNoDraws == "" {
		s.Draws = worker.Always
	}
	return s
}

// addGuestDetails replays a guest's run for the details that would disturb the run that is reported.
func (x *investigation) addGuestDetails() (err error) {
	if x.session.runner.UsesWorker() {
		return nil
	}
	if x.want.Record {
		file := *x.File
		if err := file.Locate(x.session); err != nil {
			return err
		}
		x.File = &file
	}
	if x.want.Stacks && x.Timeline != nil {
		x.Timeline.Stacks, err = timeline.StacksAt(x.session, x.File, &x.Result)
	}
	return err
}

// finish completes the timeline and the file, and runs nothing.
func (x *investigation) finish() {
	if x.Timeline == nil {
		x.Timeline = timeline.Bare(&x.header, &x.Result)
	}
	if lines := &x.Timeline.Run.Explanation; x.repeatedAs != "" {
		*lines = append(slices.Clip(*lines),
			"a repetition of this run ended with "+x.repeatedAs+", so it supplied no events; any prints are from it")
	}
	t := x.Timeline
	if t.Run.ShrinkNote = x.shrinkNote; x.Original != nil {
		t.Run.Shrunk = x.Original.Length()
	}
	if !x.want.Record {
		return
	}

	file := *x.File
	x.File, file.Build = &file, x.session.Build()
	file.Comment = seedOnlyLine.ReplaceAllString(file.Comment, "")
	// Keep a comment, which someone may have edited. If it describes another run, add an account of this one.
	isDescribed := file.Comment != "" && (x.want.File == nil || x.want.File.Step == file.Step)
	switch {
	case !isDescribed && x.Result.Verdict != sim.Pass:
		file.Comment += t.RunText()
	case file.Comment == "" && !t.IsLong:
		file.Comment = t.Text()
	}
	if file.Seeded {
		x.NotRecorded = cmp.Or(x.whyNoDraws, "the recording did not finish") + OnlyItsSeed
		file.Comment += x.NotRecorded + "\n"
	}
}

// OnlyItsSeed ends a sentence that says why a replay file has no draws.
const OnlyItsSeed = ", so the file stores only its seed, which is valid only for this code"

// seedOnlyLine matches that sentence in a file's comment.
var seedOnlyLine = regexp.MustCompile(`(?m)^.*` + OnlyItsSeed + `\n`)
