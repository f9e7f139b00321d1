package main

import (
	"fmt"

	"ticketing/sim/tool/output"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

// writePage implements --html. It draws the run of the given outcome.
func (c *runCmd) writePage(s *session.Session, o *outcome) error {
	if c.HTML == "" {
		return nil
	}
	page, err := report.Explain(s, o.Replayed.File)
	if err != nil {
		return err
	}
	page.Timeline.Run.Command = o.Command
	if err := output.Write(c.HTML, page.Write); err != nil {
		return fmt.Errorf("cannot write the HTML page: %w", err)
	}
	return nil
}
