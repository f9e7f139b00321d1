package main

import (
	"fmt"

	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// writePage implements --html. For a failure, the page also shows the shrunk counterexample, if that is shorter.
// command reproduces the original.
func (c *runCmd) writePage(s *sweep.Session, original, shrunk *replay.File, command string) error {
	if c.HTML == "" {
		return nil
	}
	files := []*replay.File{original}
	commands := []string{command}
	if shrunk.Step < original.Step {
		files = []*replay.File{shrunk, original}
		commands = []string{command + c.shrinkFlag(), command}
	}

	r := report.Explain(s, files...)
	for i, tl := range r.Timelines {
		tl.Run.Command = commands[i]
	}
	if err := report.WriteFile(c.HTML, r.Write); err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}
