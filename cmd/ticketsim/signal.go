package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// Timing of the shutdown that the first signal starts.
const (
	// A second signal kills the process, unless it arrives within this time. One Ctrl-C can be delivered twice: by the
	// terminal, and by a script that forwards signals.
	secondSignalAfter = time.Second

	// After this time the process exits even if it is blocked, for example because its output is not read.
	signalTimeout = 5 * time.Second
)

// untilSignal returns a context that the first SIGINT, SIGTERM or SIGHUP cancels. Its cause carries the exit status
// for that signal.
func untilSignal() context.Context {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP)

	go func() {
		s := statusTerminated
		if <-signals == syscall.SIGINT {
			s = statusInterrupt
		}
		cancel(exitWith(s, "interrupted"))
		time.AfterFunc(secondSignalAfter, func() { signal.Stop(signals) })
		time.AfterFunc(signalTimeout, func() { os.Exit(int(s)) })
	}()
	return ctx
}
