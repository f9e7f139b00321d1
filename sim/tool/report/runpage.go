package report

import (
	"cmp"
	"errors"
	"io"
	"strings"

	"ticketing/checker"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report/timeline"
	"ticketing/sim/tool/sweep"
)

// Run is the content of the HTML page for a single run.
type Run struct {
	// Timelines holds either one run, or a shrunk run followed by its original.
	Timelines []*timeline.Timeline
	// History is Porcupine's HTML visualization of the last run. It is empty if there is nothing to show.
	History string

	plot *plot // latency plot for the last timeline; nil if the run is short
}

// Thresholds for the optional parts of a page. We show the latency plot for runs with at least plotOpsMin operations,
// and Porcupine's visualization for runs with at most visualizationOpsMax operations.
const (
	plotOpsMin          = 100
	visualizationOpsMax = 2000
)

// Explain replays the given files and returns the data for an HTML page that explains the run. Pass either a single
// replay file, or a shrunk file followed by the original.
func Explain(s *sweep.Session, files ...*replay.File) *Run {
	r := &Run{}
	var recorder *timeline.Recorder
	var marks *plotter
	failure := trace.Never
	for _, f := range files {
		recorder = timeline.NewRecorder(f)
		marks = &plotter{began: trace.Never}
		_, res, _ := f.Replay(s, recorder.Config(sim.Config{Event: marks.observe}))
		if res.Verdict != sim.Pass {
			failure = res.At
		}
		r.Timelines = append(r.Timelines, recorder.Timeline(&res))
	}

	var history strings.Builder
	h := recorder.History()
	if len(h.Ops) >= plotOpsMin {
		r.plot = marks.plot(h, failure)
	}
	if len(h.Ops) > 0 && len(h.Ops) <= visualizationOpsMax &&
		checker.New().Visualize(&history, h, checker.Check(h)) == nil {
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
		rows := detailRows(&t.Run.Summary, t.Run.ClientName())
		summaries = append(summaries, append(rows, parameterRows(t.Run.Parameters)...))
	}

	err := errors.Join(
		p.addJSON("summaries", summaries),
		p.add("short", r.Timelines[0].WriteJSON),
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
	return p.write(w, "run.html", "page.css", "lib.js", "timeline.js", "diagram.js", "strip.js", "plot.js", "log.js",
		"run.js")
}
