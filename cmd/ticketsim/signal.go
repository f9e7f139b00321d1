package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"ticketing/cmd/internal/signals"
)

// Timing of the shutdown that the first signal starts. Tests change it.
var (
	// A second signal kills the process, unless it arrives within this time. One Ctrl-C can be delivered twice: by the
	// terminal, and by a script that forwards signals.
	secondSignalAfter = time.Second

	// After this time the process exits even if it is blocked, for example because its output is not read.
	signalTimeout = 5 * time.Second
)

// untilSignal returns a context that the first shutdown signal cancels. Its cause carries the exit status.
func untilSignal() context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	received := make(chan os.Signal, 1)
	signal.Notify(received, signals.Shutdown()...)

	go func() {
		s := statusTerminated
		if <-received == syscall.SIGINT {
			s = statusInterrupt
		}
		cancel(exitWith(s, "interrupted"))
		time.AfterFunc(secondSignalAfter, func() { signal.Stop(received) })
		time.AfterFunc(signalTimeout, func() { os.Exit(int(s)) })
	}()
	return ctx
}
