package report

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"ticketing/sim/tool/report/timeline"
)

// WriteRun writes a run's page, a self-contained HTML file.
func WriteRun(w io.Writer, t *timeline.Timeline) error {
	run, figures := &t.Run, cmp.Or(t.Figures, &timeline.Figures{})
	names := []string{"seed " + run.Seed, "scenario " + run.Scenario}
	if run.Origin != "" {
		names = []string{"scenario " + run.Scenario, "shrunk from " + run.Origin}
	} else if run.Seed == "" {
		names = []string{"scope " + run.Scenario}
	}
	p := page{Title: names[0] + ": " + cmp.Or(run.Title, run.Verdict)}

	err := errors.Join(
		p.addJSON("names", slices.Concat(names, run.Options, run.Conditions)),
		p.addJSON("summary", append(detailRows(&run.Summary, run.ClientName()), parameterRows(run.Parameters)...)),
		p.add("timeline", t.WriteJSON),
		p.addJSON("plot", figures.Plot),
		p.add("history", func(w io.Writer) error {
			_, err := io.WriteString(w, figures.History)
			return err
		}),
	)
	if err != nil {
		return err
	}
	return p.write(w, "run.html", "page.css", "lib.js", "timeline.js", "diagram.js", "strip.js", "plot.js", "log.js",
		"run.js")
}
