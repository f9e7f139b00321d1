package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
)

// errCause is part of every cause that drawContext gives a context. A call's error must match it.
var errCause = errors.New("the caller's cause")

// causes lists the causes with which a context may end. As in an errgroup, some include the error of another call,
// whose outcome and reason the current call's error must not inherit.
var causes = [...]error{
	errCause,
	fmt.Errorf("%w: %w", errCause, &client.Error{Op: "other", Outcome: client.ErrNotSent, Reason: client.ErrClosed}),
	errors.Join(errCause, client.ErrIndeterminate, client.ErrBusy),
}

// A callContext is the context of one call, which this guest can end itself. The workload times its cancellations and
// deadlines from the start of a call, so they seldom fall into a short wait, such as the pause of a Retry.
type callContext struct {
	context.Context
	cancel  context.CancelFunc // does nothing if the context can never be done
	expires bool               // Err reports a cancellation as an expired deadline
	lag     time.Duration      // the context ends this long after the deadline that it announces
}

// Deadline implements [context.Context].
func (c *callContext) Deadline() (time.Time, bool) {
	deadline, ok := c.Context.Deadline()
	return deadline.Add(-c.lag), ok
}

// Err implements [context.Context].
func (c *callContext) Err() error {
	err := c.Context.Err()
	if err != nil && c.expires {
		return context.DeadlineExceeded
	}
	return err
}

// isOver reports whether ctx is done or past its deadline.
func isOver(ctx context.Context) bool {
	deadline, ok := ctx.Deadline()
	return ctx.Err() != nil || ok && !time.Now().Before(deadline)
}

// end cancels c or lets it expire, unless it is already done.
func (p *process) end(c *callContext) {
	if c.Err() == nil {
		c.expires = p.oneIn("expiring", 2)
		c.cancel()
	}
}

// endAfter ends c after the given delay, unless stop is called first. Without a delay, c is done on return.
func (p *process) endAfter(c *callContext, delay time.Duration) (stop func()) {
	if delay == 0 {
		p.end(c)
	}
	stopped := false
	timer := time.AfterFunc(delay, func() {
		if !stopped { // The timer may already have fired when stop is called.
			p.end(c)
		}
	})
	return func() {
		stopped = true
		timer.Stop()
	}
}

// drawContext returns a context that ends like ctx, but often with a cause, or with a timer that fires late.
func (p *process) drawContext(ctx context.Context) *callContext {
	if ctx.Done() == nil && !p.oneIn("endable", 2) { // The client may take another path if ctx can never be done.
		return &callContext{Context: ctx, cancel: func() {}}
	}
	var cause error
	if p.oneIn("with-cause", 2) {
		cause = p.oneOf("cause", causes[:]...)
	}
	var lag time.Duration
	deadline, hasDeadline := ctx.Deadline()
	if hasDeadline && p.oneIn("late-context", 2) {
		lag = 100 * time.Millisecond
	}
	if cause == nil && lag == 0 {
		ctx, cancel := context.WithCancel(ctx)
		return &callContext{Context: ctx, cancel: cancel}
	}

	caused, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := func() {}
	if hasDeadline {
		caused, stop = context.WithDeadlineCause(caused, deadline.Add(lag), cause)
		forget := context.AfterFunc(p.open, stop) // A late timer would count as a leak after Close.
		context.AfterFunc(caused, func() { forget() })
	}

	forward := func() {
		if ctx.Err() == context.Canceled { // An expired deadline ends both contexts by itself.
			cancel(cause)
			stop()
		}
	}
	forward()
	context.AfterFunc(ctx, forward)
	return &callContext{Context: caused, cancel: func() { cancel(cause) }, lag: lag}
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
