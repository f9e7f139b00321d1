package process

import (
	"fmt"
	"regexp"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/adapter/internal/clientlog"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/internal/lines"
)

// javaNotice matches the line with which Java confirms the settings of the preload library.
var javaNotice = regexp.MustCompile(`Picked up JAVA_TOOL_OPTIONS: .*`)

// A driverLog holds what a driver prints apart from its protocol.
type driverLog struct{ clientlog.Log }

// addStep logs the output of a step, and returns the lines that belong to the protocol instead.
//
// Two pipes do not tell in which order they were written. Stdout goes first, so that a crash report is last.
func (l *driverLog) addStep(out child.Output) (protocol []string) {
	var logged strings.Builder
	for _, line := range out.Lines {
		if lines.IsProtocol(line) {
			protocol = append(protocol, line)
		} else {
			logged.WriteString(line + "\n")
		}
	}
	l.Add(logged.String() + javaNotice.ReplaceAllString(out.Stderr, ""))
	return protocol
}

// quoteIn adds the end of the log to an error that keeps the driver from being tested.
func (l *driverLog) quoteIn(err error) error {
	if summary := l.Summary(); len(summary) > 0 {
		return fmt.Errorf("%w\nit printed: %s", err, strings.Join(summary, "\n"))
	}
	return err
}

// failure returns a failure of the client whose notes are why and the end of the log.
func (l *driverLog) failure(property, site, why string) *trace.Failure {
	f := &trace.Failure{Property: property, Site: site, Notes: []string{why}, QuotesLog: true}
	for _, line := range l.Summary() {
		f.Notes = append(f.Notes, "printed: "+line)
	}
	return f
}

// TakeLog implements [adapter.Logger].
func (c *client) TakeLog() []string { return c.log.Take() }
