package report

import (
	"cmp"
	"errors"
	"io"
	"strings"

	"ticketing/checker"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// Run is the content of the HTML page for a single run.
type Run struct {
	// Timelines holds either one run, or a shrunk run followed by its original.
	Timelines []*timeline.Timeline
	// States maps each step of the first run to a dump of the cluster after it. It is nil if the run is too long.
	States map[int64]string
	// History is Porcupine's HTML visualization of the last run. It is empty if there is nothing to show.
	History string

	plot *plot // of the last run; nil if that is short
}

// Limits on Run.States. A shrunk run needs less than half of each.
const (
	statesStepsMax = 150
	statesBytesMax = 120_000
)

// The operations that a run needs for a plot, and the most that Porcupine's visualization can show.
const (
	plotOpsMin    = 100
	pictureOpsMax = 2000
)

// Explain replays files on s and collects the content of a page. Pass either one file, or a shrunk file followed by
// its original.
func Explain(s *sweep.Session, files ...*replay.File) *Run {
	r := &Run{States: map[int64]string{}}
	size := 0
	config := sim.Config{DumpFrom: 1, DumpTo: statesStepsMax, Dump: func(step int64, state string) {
		r.States[step] = state
		size += len(state)
	}}

	var recorder *timeline.Recorder
	var marks *plotter
	failure := trace.Never
	for _, f := range files {
		recorder = timeline.NewRecorder(f)
		marks = &plotter{began: trace.Never}
		config.Event = marks.observe
		res := s.Replay(f, recorder.Config(config)).Result
		if res.Verdict != sim.Pass {
			failure = res.At
		}
		r.Timelines = append(r.Timelines, recorder.Timeline(&res))
		config = sim.Config{} // Only the first run has states.
	}
	if size > statesBytesMax || r.Timelines[0].Run.Steps > statesStepsMax {
		r.States = nil
	}

	var history strings.Builder
	h := recorder.History()
	if len(h.Ops) >= plotOpsMin {
		r.plot = marks.plot(h, failure)
	}
	if len(h.Ops) > 0 && len(h.Ops) <= pictureOpsMax && checker.New().Visualize(&history, h, checker.Check(h)) == nil {
		r.History = history.String()
	}
	return r
}

// Write writes the page as a self-contained HTML file.
func (r *Run) Write(w io.Writer) error {
	run := &r.Timelines[0].Run
	origin := "seed " + run.Seed
	if run.Seed == "" {
		origin = "scope " + run.Scenario
	}
	p := page{Title: origin + ": " + cmp.Or(run.Title, run.Verdict)}

	var summaries [][]row
	for _, t := range r.Timelines {
		rows := summaryRows(&t.Run.Summary, t.Run.ClientName())
		summaries = append(summaries, append(rows, parameterRows(t.Run.Parameters)...))
	}

	err := errors.Join(
		p.addJSON("summaries", summaries),
		p.add("short", r.Timelines[0].WriteJSON),
		p.addJSON("states", r.States),
		p.addJSON("plot", r.plot),
		p.add("history", func(w io.Writer) error {
			_, err := io.WriteString(w, r.History)
			return err
		}),
	)
	if err == nil && len(r.Timelines) > 1 {
		err = p.add("full", r.Timelines[1].WriteJSON)
	}
	if err != nil {
		return err
	}
	return p.write(w, "run.html", "page.css", "lib.js", "timeline.js", "diagram.js", "strip.js", "plot.js", "run.js")
}
