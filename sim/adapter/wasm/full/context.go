package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
)

// errCause is part of every cause that drawCause gives a context. A call's error must match it.
var errCause = errors.New("the caller's cause")

// causes lists the causes with which a context may end. As in an errgroup, some include the error of another call,
// whose outcome and reason the current call's error must not inherit.
var causes = [...]error{
	errCause,
	fmt.Errorf("%w: %w", errCause, &client.Error{Op: "other", Outcome: client.ErrNotSent, Reason: client.ErrClosed}),
	errors.Join(errCause, client.ErrIndeterminate, client.ErrBusy),
}

// drawCause returns a context that ends like ctx, but often with a cause. The function cancels it if it can be done.
func (p *process) drawCause(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Done() == nil {
		return ctx, func() {}
	}
	if !p.oneIn("with-cause", 2) {
		return context.WithCancel(ctx)
	}
	cause := oneOf(p, "cause", causes[:]...)
	caused, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := func() {}
	if deadline, ok := ctx.Deadline(); ok {
		caused, stop = context.WithDeadlineCause(caused, deadline, cause)
	}

	forward := func() {
		if ctx.Err() == context.Canceled { // An expired deadline ends both contexts by itself.
			cancel(cause)
			stop()
		}
	}
	forward()
	context.AfterFunc(ctx, forward)
	return caused, func() { cancel(cause) }
}

// An expiringContext reports its cancellation as an expired deadline. The workload gives no deadline to a release, so
// this is how a release's context expires.
type expiringContext struct{ context.Context }

// Err implements [context.Context].
func (c expiringContext) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// expectBy starts watching an operation that must end as soon as ctx is done. Call isLate once, when the operation
// ends. An operation is not late if the simulator held up one of the client's goroutines after ctx was done.
func (p *process) expectBy(ctx context.Context) (isLate func() bool) {
	var doneAt time.Time
	stop := context.AfterFunc(ctx, func() { doneAt = time.Now() })
	return func() bool {
		stop()
		return !doneAt.IsZero() && time.Now().After(doneAt) && !p.wasDelayedSince(doneAt)
	}
}

// wasDelayedSince reports whether a goroutine that the simulator had put to sleep has resumed at or after t.
func (p *process) wasDelayedSince(t time.Time) bool {
	return !p.env.Resumed().Before(t) || !p.yieldedUntil.Before(t)
}

// yield is the client's preemption hook.
func (p *process) yield() {
	before := time.Now()
	p.env.Yield()
	if now := time.Now(); now.After(before) {
		p.yieldedUntil = now
	}
}
