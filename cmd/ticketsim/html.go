package main

import (
	"fmt"

	"ticketing/sim/tool/output"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

// writePage implements --html. It draws the run that r describes.
func (c *runCmd) writePage(s *session.Session, r *runReport) error {
	if c.HTML == "" {
		return nil
	}
	page, err := report.Explain(s, r.Replayed.File)
	if err != nil {
		return err
	}
	page.Timeline.Run.Command = r.Command
	if err := output.Write(c.HTML, page.Write); err != nil {
		return fmt.Errorf("cannot write the HTML page: %w", err)
	}
	return nil
}
