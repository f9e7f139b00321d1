package main

import (
	"context"
	"errors"
	"time"

	"ticketing/client"
)

// attempts tracks one acquire's attempts as reported by the Trace hook. Only a Retry makes more than one attempt.
type attempts struct {
	count  int
	called time.Time // just before the call; a lower bound on when the wait began
	first  time.Time // start of the first attempt; an upper bound on when the wait began
	ended  time.Time // end of the latest attempt
	paused time.Time // end of the previous attempt

	// stop cancels the acquire's context so that a Retry gives up after a "busy" reply. The simulator sees all attempts
	// as a single call, so retrying would violate rule busy in PROTOCOL.md. stop is nil if the acquire does not use a
	// Retry.
	stop context.CancelCauseFunc
}

type attemptsKey struct{}

// watchAttempts returns a context for an acquire and a tracker that records the attempts made with it.
func watchAttempts(ctx context.Context, retries bool) (context.Context, *attempts) {
	t := &attempts{called: time.Now()}
	if retries {
		ctx, t.stop = context.WithCancelCause(ctx)
	}
	return context.WithValue(ctx, attemptsKey{}, t), t
}

// traceRequest is a [client.Trace] that counts releases and each acquire's attempts.
func (p *process) traceRequest(ctx context.Context, op, _ string) func(string, error) {
	t, ok := ctx.Value(attemptsKey{}).(*attempts)
	if op == "release" {
		p.releases++
	}
	if op == "release" || !ok {
		return nil
	}

	if t.count++; t.count == 1 {
		t.first = time.Now()
	}
	t.paused = t.ended
	return func(_ string, err error) {
		t.ended = time.Now()
		if t.stop != nil && errors.Is(err, client.ErrBusy) {
			t.stop(client.ErrNotSent) // mimic an errgroup, where the cause may be another call's error
		}
	}
}

// check verifies that a completed acquire stayed within its retry limits and did not give up early. It returns a
// description of the problem, or "" if there is none.
func (t *attempts) check(ctx context.Context, maxAttempts int, wait time.Duration, err error) string {
	switch {
	case t.count == 0 || t.ended.IsZero():
		return "Options.Trace is not told of an acquire"
	case t.count > maxAttempts:
		return "an acquire makes more tries than it may"
	case t.count > 1 && t.paused.Sub(t.first) >= wait:
		return "Retry tries again after its wait is over"
	case errors.Is(err, client.ErrFull) && ctx.Err() == nil && t.count < maxAttempts && time.Since(t.called) < wait:
		return "Retry gives up although it has tries and time left"
	}
	return ""
}
