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

// javaNotice matches the notice Java prints when it picks up the options set by the preload library.
var javaNotice = regexp.MustCompile(`Picked up JAVA_TOOL_OPTIONS: .*`)

// A driverLog holds a driver's output, excluding protocol messages.
type driverLog struct{ clientlog.Log }

// addStep returns the protocol lines in a step's output and logs the rest.
//
// The relative order of writes to stdout and stderr is unknown. Stdout is logged first so that any crash report comes
// last.
func (l *driverLog) addStep(out child.Output) (protocol []string) {
	var logged strings.Builder
	for _, line := range out.Lines {
		line = strings.TrimPrefix(line, "\uFEFF") // Some runtimes start their output with a byte order mark.
		if lines.IsProtocol(line) {
			protocol = append(protocol, line)
		} else {
			logged.WriteString(line + "\n")
		}
	}
	l.Add(logged.String() + javaNotice.ReplaceAllString(out.Stderr, ""))
	return protocol
}

// quoteIn appends the tail of the log to err, an error that prevents the driver from being tested.
func (l *driverLog) quoteIn(err error) error {
	if summary := l.Summary(); len(summary) > 0 {
		return fmt.Errorf("%w\nit printed: %s", err, strings.Join(summary, "\n"))
	}
	return err
}

// failure returns a client failure whose notes contain the given explanation followed by the tail of the log.
func (l *driverLog) failure(property, site, why string) *trace.Failure {
	f := &trace.Failure{Property: property, Site: site, Notes: []string{why}, QuotesLog: true}
	for _, line := range l.Summary() {
		f.Notes = append(f.Notes, "printed: "+line)
	}
	return f
}

// TakeLog implements [adapter.Logger].
func (c *client) TakeLog() []string { return c.log.Take() }
