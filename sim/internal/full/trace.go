package main

import (
	"context"
	"errors"
	"fmt"

	"ticketing/model/trace"
	"ticketing/sim/adapter/wasm/guest"
)

// A span records what the Trace hook is told about the requests of one call.
type span struct {
	key     string
	onBegin func()          // called when a request begins; may be nil
	onEnd   func(err error) // called when a request ends; may be nil

	began, ended int    // number of requests
	outcome      string // of the latest request that has ended
	err          error
}

// A spanKey is the context key for the span of an operation, "acquire" or "release".
type spanKey string

// attach returns a context that makes the Trace hook record requests of the given operation in s.
func (s *span) attach(ctx context.Context, op string) context.Context {
	return context.WithValue(ctx, spanKey(op), s)
}

// errHook is the value with which the Trace hook panics.
var errHook = errors.New("the Trace hook panics")

// drawPanic occasionally makes the Trace hook panic at the beginning or the end of the request that s records.
func (p *process) drawPanic(s *span) {
	switch p.env.Choose("trace-panic", 16) {
	case 14:
		s.onBegin = func() { panic(errHook) }
	case 15:
		s.onEnd = func(error) { panic(errHook) }
	}
}

// traceRequest is a [client.Trace] that records each request in the span of its call.
func (p *process) traceRequest(ctx context.Context, op, key string) func(string, error) {
	s, ok := ctx.Value(spanKey(op)).(*span)
	if !ok || key != s.key {
		failAbout(p.env, trace.Subject{Op: guest.OpOf(ctx)},
			"Options.Trace does not get the caller's context, operation and key",
			fmt.Sprintf("it got the operation %q and the key %q; the context is that of such a call: %t", op, key, ok))
		return nil
	}

	s.began++
	if s.onBegin != nil {
		s.onBegin()
	}
	return func(outcome string, err error) {
		s.ended++
		s.outcome, s.err = outcome, err
		if s.onEnd != nil {
			s.onEnd(err)
		}
	}
}

// checkSpan verifies that the Trace hook saw each of a call's requests end once, the last one with the given outcome.
func (c *call) checkSpan(s *span, outcome string) {
	if c.traced && (s.began != s.ended || s.outcome != outcome) {
		c.fail("Options.Trace is not told how a request ended", fmt.Sprintf(
			"%d requests for %q began and %d ended, the last as %q; expected %q",
			s.began, s.key, s.ended, s.outcome, outcome))
	}
}
