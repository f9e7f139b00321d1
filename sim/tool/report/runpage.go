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
	"ticketing/sim/tool/session"
)

// Run is the content of the HTML page for a single run.
type Run struct {
	Timeline *timeline.Timeline
	// History is Porcupine's HTML visualization of the run. It is empty if there is nothing to show.
	History string

	plot *plot // latency plot; nil if the run is short
}

// Thresholds for the optional parts of a page. We show the latency plot for runs with at least plotOpsMin operations,
// and Porcupine's visualization for runs with at most visualizationOpsMax operations.
const (
	plotOpsMin          = 100
	visualizationOpsMax = 2000
)

// Explain replays f and returns the data for an HTML page that explains the run. It fails only if s.Run does.
func Explain(s *session.Session, f *replay.File) (*Run, error) {
	recorder := timeline.NewRecorder(f)
	marks := &plotter{began: trace.Never}
	run, err := f.Replay(s, recorder.Config(sim.Config{Event: marks.observe}))
	if err != nil {
		return nil, err
	}
	r := &Run{Timeline: recorder.Timeline(&run.Result)}
	failure := trace.Never
	if run.Result.Verdict != sim.Pass {
		failure = run.Result.At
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
	return r, nil
}

// Write writes the page as a self-contained HTML file.
func (r *Run) Write(w io.Writer) error {
	run := &r.Timeline.Run
	names := []string{"seed " + run.Seed, "scenario " + run.Scenario}
	if run.Origin != "" {
		names = []string{"scenario " + run.Scenario, "shrunk from " + run.Origin}
	} else if run.Seed == "" {
		names = []string{"scope " + run.Scenario}
	}
	p := page{Title: names[0] + ": " + cmp.Or(run.Title, run.Verdict)}

	err := errors.Join(
		p.addJSON("names", append(names, run.Limits...)),
		p.addJSON("summary", append(detailRows(&run.Summary, run.ClientName()), parameterRows(run.Parameters)...)),
		p.add("timeline", r.Timeline.WriteJSON),
		p.addJSON("plot", r.plot),
		p.add("history", func(w io.Writer) error {
			_, err := io.WriteString(w, r.History)
			return err
		}),
	)
	if err != nil {
		return err
	}
	return p.write(w, "run.html", "page.css", "lib.js", "timeline.js", "diagram.js", "strip.js", "plot.js", "log.js",
		"run.js")
}
