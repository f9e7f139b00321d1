package process

import (
	"errors"
	"fmt"
	"regexp"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/clientlog"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/internal/lines"
)

var errNotReady = errors.New(`the driver waits without being ready; ` +
	`print "ready wire=0.3" or "ready wire=0.4" first, and flush stdout after every line`)

const orLive = ", or test in real time with 'ticketsim live --driver'"

// remedies says what a user can do about the errors of package child.
var remedies = []struct {
	err  error
	text string
}{
	{child.ErrUnsupported, "use Linux with glibc, for example in a container" + orLive},
	{child.ErrNoCompiler, "install gcc or clang" + orLive},
	{child.ErrNoPreload, "link it dynamically with glibc and keep LD_PRELOAD set (for Go, use --client)" + orLive},
	{child.ErrBlocked, "start it outside a pipeline, and wait only for stdin, sockets, timers and other threads " +
		"(for Go, use --client)" + orLive},
	{child.ErrExited, "check that the command exists, is built, and reads stdin to its end"},
	{child.ErrKilled, "if memory is short, lower --jobs"},
	{child.ErrSpin, `block on stdin after printing "ready"`},
	{child.ErrFlood, `print less before "ready"`},
}

// withRemedy adds the remedy to an error of package child, and what the compiler has printed.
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

// stepError converts an error of a driver that was ready. It returns a [*trace.Failure] if the client is at fault.
func (c *client) stepError(err error) error {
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

// errorName matches the start of a text, as far as it is unlikely to vary with the seed.
var errorName = regexp.MustCompile(`^[A-Za-z_.]{0,60}`)

// callCrashed returns the failure for a call that has crashed.
func (c *client) callCrashed(r lines.Return) *trace.Failure {
	why := "a call crashed: " + clientlog.Printable(r.Text)
	return c.log.failure(adapter.PropertyPanic, errorName.FindString(r.Text), why)
}
