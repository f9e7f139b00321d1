// Package signals defines how this module's commands react to signals.
package signals

import (
	"context"
	"io"
	"os"
	"os/signal"
	"slices"
	"syscall"
)

// Shutdown returns the signals that ask a command to stop: SIGINT, SIGTERM and SIGHUP. It omits signals that were
// ignored at startup, such as SIGHUP under nohup, because [signal.Notify] would re-enable them for this process and its
// children.
//
// SIGTERM is always included, even if it was ignored at startup, because the Go runtime installs its own handler before
// main runs.
func Shutdown() []os.Signal {
	return slices.DeleteFunc([]os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP}, signal.Ignored)
}

// Output wraps w so that, once ctx is done, a write to a broken pipe is redirected to fallback.
//
// Pressing Ctrl-C during "ticketsim sweep | tee log" also kills tee, which breaks the pipe. Without this wrapper,
// ticketsim would die of SIGPIPE while saving and printing its results. Until ctx is done, a broken pipe terminates the
// command as usual.
func Output(ctx context.Context, w, fallback io.Writer) io.Writer { return output{ctx, w, fallback} }

type output struct {
	ctx         context.Context
	w, fallback io.Writer
}

// Write implements io.Writer.
func (o output) Write(text []byte) (int, error) {
	if o.ctx.Err() == nil {
		return o.w.Write(text)
	}
	signal.Notify(brokenPipes, syscall.SIGPIPE) // Unlike signal.Ignore, this does not affect child processes.
	if n, err := o.w.Write(text); err == nil {
		return n, nil
	}
	return o.fallback.Write(text)
}

// brokenPipes is never read. Subscribing to SIGPIPE is enough to turn the signal into a write error.
var brokenPipes = make(chan os.Signal, 1)
