package main

import (
	"fmt"

	"ticketing/sim/tool/output"
	"ticketing/sim/tool/report"
	"ticketing/sim/tool/session"
)

// writePage implements --html. It draws the run of the given outcome.
func (c *runCmd) writePage(s *session.Session, o *outcome) (err error) {
	if c.HTML == "" {
		return nil
	}
	page := o.page
	if page == nil || !page.Timeline.Result.SameRun(&o.Result) {
		if page, err = report.Explain(s, o.Replayed.File); err != nil {
			return err
		}
	}
	page.Timeline.Run.Command = o.Command
	if err := output.Write(c.HTML, page.Write); err != nil {
		return fmt.Errorf("cannot write the HTML page: %w", err)
	}
	return nil
}
