package main

import (
	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// causeStepsMax is the longest run whose cause a page shows without --why. Finding it takes over a thousand runs.
const causeStepsMax = 1000

// writePage writes the HTML page of a run. For a failure, the page also shows the shrunk counterexample and how the
// probability of failing grows from step to step. With --why, it marks the cause in the shrunk run too.
func (c *runCmd) writePage(t *tool, s *sweep.Session, original *replay.File, command string) error {
	files := []*replay.File{original}
	commands := []string{command}
	fails := original.Verdict != sim.Pass
	if fails {
		if shrunk, _, err := t.shrink(s, original); err == nil && shrunk.Step < original.Step {
			files = []*replay.File{shrunk, original}
			commands = []string{command + " --shrink", command}
		}
	}

	r := report.Explain(s, files...)
	for i, tl := range r.Timelines {
		tl.Run.Command = commands[i]
		if fails && (c.Why || files[i] == original && original.Step <= causeStepsMax) {
			tl.Estimates = t.findCause(s, files[i])
		}
	}
	return report.WriteFile(c.HTML, r.Write)
}
