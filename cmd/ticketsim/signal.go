package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ticketing/cmd/internal/signals"
	"ticketing/sim/adapter/host"
	"ticketing/sim/tool/exit"
)

// Shutdown timeouts, measured from the first signal. They are variables so that tests can override them.
var (
	// A second signal kills the process only after this grace period, because a single Ctrl-C can be delivered twice:
	// once by the terminal and once by a wrapper script that forwards signals.
	secondSignalAfter = time.Second

	// After this timeout the process exits even if it is blocked, for example on writing to a full pipe.
	signalTimeout = 5 * time.Second
)

// untilSignal returns a context that is cancelled by the first shutdown signal. Its cause carries the exit status.
func untilSignal() context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	received := make(chan os.Signal, 1)
	signal.Notify(received, signals.Shutdown()...)

	go func() {
		s := exit.Terminated
		if <-received == syscall.SIGINT {
			s = exit.Interrupt
		}
		cancel(exit.With(s, "interrupted"))
		time.AfterFunc(secondSignalAfter, func() { signal.Stop(received) })
		time.AfterFunc(signalTimeout, func() { os.Exit(int(s)) })
	}()
	return ctx
}

// isInterruption reports whether err says that a signal stopped some work.
func (t *tool) isInterruption(err error) bool {
	return t.ctx.Err() != nil && (errors.Is(err, host.Interrupted) || errors.Is(err, context.Cause(t.ctx)))
}

// unfinished returns err, unless a signal caused it. It then returns the signal's status, and says what is left undone.
func (t *tool) unfinished(err error, undone string) error {
	if !t.isInterruption(err) {
		return err
	}
	return fmt.Errorf("%w: %s", context.Cause(t.ctx), undone)
}
