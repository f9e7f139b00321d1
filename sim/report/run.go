package report

import (
	"bytes"
	"cmp"
	"io"
	"strings"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/sim"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/replay"
	"ticketing/sim/report/timeline"
	"ticketing/sim/sweep"
)

// Run is what the page of a run shows.
type Run struct {
	// Timelines are those of one or two runs. If there are two, the first is the shortest run that fails alike.
	Timelines []*timeline.Timeline
	States    map[int64]string // of the first run: what the world was like after a step. nil: it is too long
	History   string           // a page with Porcupine's picture of the last run's history; "": there is none
}

// statesMax is the size of all States together, in bytes. Those of a short run take some 50,000.
const statesMax = 120_000

// Explain runs one or two cases, the shortest first.
func Explain(s *sweep.Session, cases ...*replay.File) *Run {
	r := &Run{States: map[int64]string{}}
	size := 0
	dump := func(w *cluster.Cluster) {
		var text bytes.Buffer
		if size <= statesMax {
			w.Dump(&text)
			r.States[w.Steps()] = text.String()
			size += text.Len()
		}
	}
	for _, c := range cases {
		recorder := timeline.NewRecorder()
		res := s.Replay(c, recorder.Config(sim.Config{Step: dump})).Result
		r.Timelines = append(r.Timelines, recorder.Timeline(&res))
		r.History = draw(recorder.History())
		dump = nil
	}
	if size > statesMax {
		r.States = nil
	}
	return r
}

// draw returns a page with a picture of a history, or "" if there is nothing to see.
func draw(h *model.History) string {
	var picture strings.Builder
	if err := checker.New().Visualize(&picture, h); err != nil {
		return ""
	}
	return picture.String()
}

// Write writes the page.
func (r *Run) Write(w io.Writer) error {
	run := &r.Timelines[0].Run
	c := content{Title: "seed " + run.Seed + ": " + cmp.Or(run.Title, run.Verdict)}
	for i, s := range r.Timelines {
		var lines bytes.Buffer
		if err := s.WriteJSON(&lines); err != nil {
			return err
		}
		c.add([]string{"short", "whole"}[i], lines.Bytes())
	}
	if err := c.addValue("states", r.States); err != nil {
		return err
	}
	c.add("history", []byte(r.History))
	return c.write(w, "run.html", "page.css", "lib.js", "story.js", "diagram.js", "strip.js", "run.js")
}
