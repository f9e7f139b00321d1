package main

import (
	"fmt"

	"ticketing/sim"
	"ticketing/sim/replay"
	"ticketing/sim/report"
	"ticketing/sim/sweep"
)

// causeStepsMax is the longest run whose cause a page shows without --why. Finding it takes over a thousand runs.
const causeStepsMax = 1000

// writePage implements --html. For a failure, the page also shows the shrunk counterexample, if that is shorter, and
// how the probability of failing grows from step to step. With --why, it marks the cause in the shrunk run too.
// command, which may be empty, is the "ticketsim run" of the original.
func (c *runCmd) writePage(t *tool, s *sweep.Session, original, shrunk *replay.File, command string) error {
	if c.HTML == "" {
		return nil
	}
	files := []*replay.File{original}
	commands := []string{command}
	if shrunk.Step < original.Step {
		files = []*replay.File{shrunk, original}
		commands = []string{command + " --shrink", command}
	}

	r := report.Explain(s, files...)
	for i, tl := range r.Timelines {
		tl.Run.Command = commands[i]
		if original.Verdict != sim.Pass && (c.Why || files[i] == original && original.Step <= causeStepsMax) {
			tl.Estimates = t.findCause(s, files[i])
		}
	}
	if err := report.WriteFile(c.HTML, r.Write); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}
