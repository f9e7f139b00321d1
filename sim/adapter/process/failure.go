package process

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/host"
	"ticketing/sim/adapter/internal/clientlog"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/internal/lines"
)

var errNotReady = errors.New(`the driver did not announce that it is ready; ` +
	`print "ready wire=0.3" or "ready wire=0.4" first, and flush stdout after every line`)

// remedies maps errors from package child to advice for the user.
var remedies = []struct {
	err  error
	text string
}{
	{child.ErrUnsupported, "run ticketsim and the driver in a Linux container with glibc"},
	{child.ErrNoCompiler, "install a C23 compiler, such as GCC 16, and set CC to its command"},
	{child.ErrNoPreload, "link it dynamically with glibc and keep LD_PRELOAD set (for Go, use --client)"},
	{child.ErrBlocked, "start it outside a pipeline, and wait only for stdin, sockets, timers and other threads " +
		"(for Go, use --client)"},
	{child.ErrExited, "check that the command exists, is built, and reads stdin until EOF"},
	{child.ErrSpin, `block on stdin after printing "ready"`},
	{child.ErrFlood, `print less before "ready"`},
}

// withRemedy annotates an error from package child with advice for the user and any compiler output.
func withRemedy(err error) error {
	var compiler driverLog
	if e, ok := errors.AsType[*child.Error](err); ok {
		compiler.Add(e.Stderr)
	}
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			err = fmt.Errorf("%w; %s", err, r.text)
		}
	}
	return compiler.quoteIn(err)
}

// startError translates an error that occurred before the driver became ready.
func (c *client) startError(err error) error {
	if errors.Is(err, child.ErrExited) {
		err = host.ExplainOutput(err, strings.Join(c.log.Summary(), "\n"))
	}
	if e, ok := errors.AsType[*child.FullError](err); ok {
		err = fmt.Errorf("%w: %v", limitOf(e), err)
	}
	return fmt.Errorf("the driver failed to start: %w", c.log.quoteIn(withRemedy(err)))
}

// limitOf returns the limit that e has reached.
func limitOf(e *child.FullError) host.Limit {
	if e.What == "descriptors" {
		return host.Descriptors
	}
	return "the simulator's limit is reached"
}

// perCallMax is how many threads, sockets or descriptors a client may need for each concurrent call: one for each
// node, and one to spare.
const perCallMax = trace.MaxNodes + 1

// fullError decides why a driver has used up its threads, sockets or descriptors. If its calls cannot explain that
// many, it leaks them.
func (c *client) fullError(e *child.FullError) error {
	calls := c.calls.openMax
	text := fmt.Sprintf("%v, and has had at most %d concurrent calls", e, calls)
	if calls*perCallMax < e.Max {
		return c.log.failure(adapter.PropertyLeak, e.What, text)
	}
	return fmt.Errorf("%w: %s; use --callers below that", limitOf(e), text)
}

// stepError translates an error that occurred after the driver became ready. It returns a [*trace.Failure] if the
// client is at fault.
func (c *client) stepError(err error) error {
	if e, ok := errors.AsType[*child.FullError](err); ok {
		return c.fullError(e)
	}
	e, ok := errors.AsType[*child.Error](err)
	if !ok {
		return err
	}
	switch e.Kind {
	case child.ErrExited:
		return c.log.failure(adapter.PropertyPanic, "exit", e.Error())
	case child.ErrSpin:
		return c.log.failure(adapter.PropertyHang, "endless loop", e.Error())
	case child.ErrFlood:
		return c.log.failure(adapter.PropertyHang, "flood", e.Error())
	}
	return c.log.quoteIn(withRemedy(err))
}

// errorName matches the name at the start of an error message, such as "KeyError". Only the name goes into the failure
// ID, because the rest of the message may vary from run to run.
var errorName = regexp.MustCompile(`^[A-Za-z_.]{0,60}`)

// callCrashed returns the failure to report for a crashed call.
func (c *client) callCrashed(r lines.Return) *trace.Failure {
	why := "a call crashed: " + clientlog.Printable(r.Text)
	return c.log.failure(adapter.PropertyPanic, errorName.FindString(r.Text), why)
}
