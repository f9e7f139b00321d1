package main

import (
	"context"
	"errors"
	"time"

	"ticketing/client"
)

// tries follows the tries of one acquire, as the Trace hook reports them. Only a Retry makes more than one.
type tries struct {
	count  int
	called time.Time // before the call, and so no later than the start of its wait
	first  time.Time // the start of the first try, and so no earlier than that
	ended  time.Time // the end of the latest try
	paused time.Time // the end of the try before the latest

	// stop ends the context of a Retry at the first B, and is otherwise nil. To the simulator, all tries are one call,
	// which the rule busy ends there.
	stop context.CancelCauseFunc
}

type triesKey struct{}

// watchTries returns the context for an acquire, and what will be known of its tries.
func watchTries(ctx context.Context, retries bool) (context.Context, *tries) {
	t := &tries{called: time.Now()}
	if retries {
		ctx, t.stop = context.WithCancelCause(ctx)
	}
	return context.WithValue(ctx, triesKey{}, t), t
}

// traceRequest is a [client.Trace]. It counts the releases, and the tries of each acquire.
func (p *process) traceRequest(ctx context.Context, op, _ string) func(string, error) {
	t, ok := ctx.Value(triesKey{}).(*tries)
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
			t.stop(client.ErrNotSent) // Under an errgroup, the cause may be the error of another call.
		}
	}
}

// check returns what is wrong with the tries of an acquire that has returned err, or "". most and wait are its budget.
func (t *tries) check(ctx context.Context, most int, wait time.Duration, err error) string {
	switch {
	case t.count == 0 || t.ended.IsZero():
		return "Options.Trace is not told of an acquire"
	case t.count > most:
		return "an acquire makes more tries than it may"
	case t.count > 1 && t.paused.Sub(t.first) >= wait:
		return "Retry tries again after its wait is over"
	case errors.Is(err, client.ErrFull) && ctx.Err() == nil && t.count < most && time.Since(t.called) < wait:
		return "Retry gives up although it has tries and time left"
	}
	return ""
}
