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
	x := NewExplainer(f)
	run, err := f.Replay(s, x.Config(sim.Config{}))
	if err != nil {
		return nil, err
	}
	return x.Run(&run.Result), nil
}

// An Explainer collects the data for a page while a run proceeds. It is used like a [timeline.Recorder].
type Explainer struct {
	recorder *timeline.Recorder
	marks    plotter
}

// NewExplainer returns an Explainer for a run that is expected to end as f did.
func NewExplainer(f *replay.File) *Explainer {
	return &Explainer{recorder: timeline.NewRecorder(f), marks: plotter{began: trace.Never}}
}

// Config returns a copy of base that reports the run to x. It replaces base.Event.
func (x *Explainer) Config(base sim.Config) sim.Config {
	base.Event = x.marks.observe
	return x.recorder.Config(base)
}

// Run returns the page's data. res is the run's result.
func (x *Explainer) Run(res *sim.Result) *Run {
	r := &Run{Timeline: x.recorder.Timeline(res)}
	failure := trace.Never
	if res.Verdict != sim.Pass {
		failure = res.At
	}

	var history strings.Builder
	h := x.recorder.History()
	if len(h.Ops) >= plotOpsMin {
		r.plot = x.marks.plot(h, failure)
	}
	if len(h.Ops) > 0 && len(h.Ops) <= visualizationOpsMax &&
		checker.New().Visualize(&history, h, checker.Check(h)) == nil {
		r.History = history.String()
	}
	return r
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
		p.addJSON("names", append(names, run.Options...)),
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
