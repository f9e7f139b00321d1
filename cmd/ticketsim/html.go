package main

import (
	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// writePage writes a page that explains a run. If it fails, the page also has the shortest run that fails alike, and
// the odds of the failure.
func (c *runCmd) writePage(t *tool, s *sweep.Session, whole *replay.File, command string) error {
	cases, commands := []*replay.File{whole}, []string{command}
	fails := whole.Verdict != sim.Pass
	if fails {
		p := t.begin(work{unit: "steps of shorter runs", atMost: true})
		s.Progress = p.track
		short, _, err := s.Shrink(t.ctx, whole)
		if p.end(); err == nil && short.Step < whole.Step {
			cases, commands = []*replay.File{short, whole}, []string{command + " --shrink", command}
		}
	}
	r := report.Explain(s, cases...)
	for i, s := range r.Timelines {
		s.Run.Command = commands[i]
	}
	if fails {
		p := t.begin(work{unit: "worlds that begin alike", atMost: true})
		s.Progress = p.track
		r.Timelines[len(r.Timelines)-1].Estimates = s.FindCause(t.ctx, whole)
		p.end()
	}
	return report.WriteFile(c.HTML, r.Write)
}
