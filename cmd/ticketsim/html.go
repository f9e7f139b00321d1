package main

import (
	"fmt"

	"ticketing/sim/tool/replay"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/sweep"
)

// writePage implements --html. The page always shows the original run, and includes the shrunk run if it is shorter.
// The command argument is the command line that reproduces the original run.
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
		return fmt.Errorf("cannot write the HTML page: %w", err)
	}
	return nil
}
