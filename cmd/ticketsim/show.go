package main

import (
	"fmt"
	"math"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/session"
)

// wantsEvents reports whether the flags ask for the events of a run, even if it passes.
func (c *runCmd) wantsEvents() bool { return c.Trace || c.Stacks || c.JSON || c.History != "" }

// mustShow reports whether the output needs the events or the debug prints of o's run.
func (c *runCmd) mustShow(s *session.Session, o *outcome) bool {
	// A replay file must run twice, because a nondeterministic client may fail only then. A new replay file quotes the
	// events of a short run.
	isForFile := o.File != "" || c.Record != "" && o.Result.Steps <= timeline.StepsMax
	return c.wantsEvents() || isForFile || o.Result.Verdict != sim.Pass || s.HidesRuns()
}

// show replays o's run and collects the events to display. Although a command may run many simulations, only this
// replay shows debug output and stops at breakpoints. It also returns the replay, which can differ from o's run if the
// client is nondeterministic.
func (c *runCmd) show(t *tool, s *session.Session, o outcome) (r runReport, again replay.Recording, err error) {
	file := o.Replayed.File
	// Honor --repeat, because a print or breakpoint may be in code that only repetitions reach, such as CopyFrom.
	config := sim.Config{Repeat: c.Repeat && s.HidesRuns()}
	isLongPass := o.Result.Verdict == sim.Pass && o.Result.Steps > timeline.StepsMax
	switch {
	case !isLongPass: // A failure may depend on any earlier event.
	case !c.wantsEvents():
		config.EventsFrom = math.MaxInt64
	case c.History == "":
		config.EventsFrom = o.Result.Steps - timeline.StepsMax
	}

	recorder := timeline.NewRecorder(file)
	onPrint := func(line trace.LogLine) {
		// The trace covers only the first run. A lower step number means that a repetition has started.
		if c.Trace && line.Step >= recorder.Step() {
			recorder.Log(line)
		} else {
			t.showPrint(line)
		}
	}
	// Capturing prints costs a message for each step. That would double the time of a long run that passes, so such a
	// run is captured only if the client has printed before.
	runner := replay.Runner(s)
	if s.HidesRuns() || !isLongPass {
		runner = s.Showing(onPrint)
	}
	if again, err = file.Replay(runner, recorder.Config(config)); err != nil {
		return runReport{outcome: o}, again, err
	}

	r = runReport{outcome: o.withRepetition(again), traced: c.Trace, listsIDs: c.Trace || c.Known != nil}
	r.timeline = recorder.Timeline(&r.Result)
	if r.timeline.Run.ShrinkNote = o.shrinkNote; o.original != nil {
		r.timeline.Run.Shrunk = o.original.Length()
	}
	r.history = recorder.History()
	if c.Stacks {
		r.timeline.Stacks, err = stacksAt(s, file, &r.Result)
	}
	if c.Trace && (r.timeline.Run.Excerpt != nil || r.timeline.Run.LogDropped > 0) {
		r.stream = func(show func(timeline.Event)) error { return streamTrace(s, file, show) }
	}
	return r, again, err
}

// streamTrace replays file and passes every event and debug print to show.
func streamTrace(s *session.Session, file *replay.File, show func(timeline.Event)) error {
	onEvent := func(e *trace.Event) { show(timeline.Detail(e)) }
	runner := replay.Runner(s)
	if s.HidesRuns() && !session.Debugged() { // Avoid hitting the same breakpoints and printing the same output twice.
		runner = s.Showing(func(line trace.LogLine) { onEvent(line.Event()) })
	}
	_, err := file.Replay(runner, sim.Config{Event: onEvent}) // The outcome is already known.
	return err
}

// showPrint writes a line of a run's debug output to stderr, prefixed with its step number.
func (t *tool) showPrint(line trace.LogLine) {
	fmt.Fprintf(t.stderr, "step %d: %s\n", line.Step, line.Text)
}
