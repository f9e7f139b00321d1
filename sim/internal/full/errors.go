package main

import (
	"context"
	"errors"
	"slices"
	"strings"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/sim/adapter/wasm/guest"
)

// errorOutcomes maps the client's sentinel errors to outcomes.
var errorOutcomes = [...]struct {
	err     error
	outcome trace.Outcome
}{
	{client.ErrHeld, trace.TimedOut},
	{client.ErrBusy, trace.Busy},
	{client.ErrNotSent, trace.NotSent},
	{client.ErrIndeterminate, trace.Indeterminate},
}

// reasons lists the values that Error.Reason may have for ErrNotSent and ErrIndeterminate.
var reasons = []error{
	client.ErrFull, client.ErrClosed, client.ErrAuthFailed, client.ErrNoLeader, client.ErrNotConfigured,
	client.ErrConnection, context.Canceled, context.DeadlineExceeded,
}

// checkError verifies that err is a well-formed error for a call with the given operation and key. It reports the cause
// to the simulator and returns the outcome.
func (c *call) checkError(ctx context.Context, op, key string, err error) trace.Outcome {
	text := err.Error()
	c.Write([]byte(text))
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		c.fail("a valid call returns an error that is not an Error", err)
		return trace.Failed
	}

	outcome, matches := trace.Indeterminate, 0
	for _, o := range errorOutcomes {
		if errors.Is(err, o.err) {
			outcome = o.outcome
			matches++
		}
	}
	hasReason := slices.Contains(reasons, e.Reason) && errors.Is(err, e.Reason)
	switch needsReason := outcome == trace.NotSent || outcome == trace.Indeterminate; {
	case matches != 1 || !errors.Is(err, e.Outcome):
		c.fail("an error does not match exactly one outcome", err)
	case e.Op != op || e.Key != key:
		c.fail("an error names another call", op, key, err)
	case needsReason && !hasReason, !needsReason && e.Reason != nil:
		c.fail("an error's Reason does not fit its Outcome", err, e.Reason)
	case e.Addr != "" && !slices.Contains(c.env.Addrs, e.Addr):
		c.fail("an error names an address that is not configured", err, e.Addr)
	case strings.Contains(text, "\n"):
		c.fail("an error's message has more than one line", strings.ReplaceAll(text, "\n", `\n`))
	}
	guest.Explain(ctx, causeOf(err))
	return outcome
}

// causeOf returns the cause that err claims, for the simulator to verify.
func causeOf(err error) trace.Cause {
	switch {
	case errors.Is(err, client.ErrBusy): // It also matches the error of a context that ended a Retry's pause.
		return trace.CauseNone
	case errors.Is(err, client.ErrFull):
		return trace.CauseFull
	case errors.Is(err, client.ErrClosed):
		return trace.CauseClosed
	case errors.Is(err, client.ErrAuthFailed):
		return trace.CauseWrongSecret
	case errors.Is(err, context.Canceled):
		return trace.CauseCancelled
	case errors.Is(err, context.DeadlineExceeded) && errors.Is(err, client.ErrNotSent):
		// Require ErrNotSent, because a sent request can also time out when another request's reply is overdue.
		return trace.CauseDeadline
	}
	return trace.CauseNone
}

// checkReason verifies that an acquire's error matches every reason for which the core failed it. wasDone is true if
// ctx was done before the call.
func (c *call) checkReason(ctx context.Context, err error, r result, wasDone bool) {
	if !errors.Is(err, client.ErrNotSent) && !errors.Is(err, client.ErrIndeterminate) {
		return
	}
	if wasDone || r.contextDone {
		c.checkContextError(ctx, err)
	}

	// The context's own timer may not have fired yet.
	deadline, ok := ctx.Deadline()
	if ok && !r.at.Before(deadline) && ctx.Err() != context.Canceled && !errors.Is(err, context.DeadlineExceeded) {
		c.fail("an error at the caller's deadline does not match context.DeadlineExceeded", err)
	}

	// Error.Reason holds only one reason, and Close replaces most others.
	var want error
	switch {
	case r.Cause == demux.CauseFull:
		want = client.ErrFull
	case r.closing:
		want = client.ErrClosed
	case r.Cause == demux.CauseRefused && c.closeCalled.IsZero():
		want = client.ErrAuthFailed
	case r.Cause == demux.CauseDeadline && ctx.Err() != context.Canceled: // If both race, either is the reason.
		want = context.DeadlineExceeded
	}
	if want != nil && !errors.Is(err, want) {
		c.fail("an error does not match the reason for which the core failed the call", err, want)
	}
	if errors.Is(err, client.ErrFull) && r.Cause != demux.CauseFull {
		c.fail("an error matches ErrFull, but the core was not full", err)
	}
}

// checkContextError verifies that err matches the error and the cause of ctx, which is done.
func (c *call) checkContextError(ctx context.Context, err error) {
	if !errors.Is(err, ctx.Err()) || errors.Is(context.Cause(ctx), errCause) && !errors.Is(err, errCause) {
		c.fail("an error does not match the error and the cause of its context", err, ctx.Err())
	}
}
