package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/sim/adapter"
)

// A closeCall is the 1-based sequence number of a call to Close.
type closeCall int

// String formats n as a note for a failure report.
func (n closeCall) String() string { return fmt.Sprintf("in Close call %d", int(n)) }

// close closes the client, sometimes while another goroutine is using it, and checks that nothing is left afterward.
func (p *process) close() {
	defer p.closed()
	ctx, wait, cancel := p.drawCloseDeadline()
	defer cancel()
	if !p.monitor.shutdown.began { // Any of several concurrent calls may be the one whose deadline counts.
		p.closeWait = max(p.closeWait, wait)
	}
	if p.closeCalled.IsZero() {
		p.closeCalled = time.Now()
		stop := p.limitClose()
		defer stop()
	}
	var others sync.WaitGroup
	defer others.Wait()
	if p.oneIn("busy-close", 2) {
		others.Go(func() {
			for range 8 {
				p.checkStats()
			}
		})
	}
	if !p.oneIn("patient-close", 4) {
		impatient := p.drawContext(ctx)
		stop := p.endAfter(impatient, p.oneOf("close-for", time.Millisecond, 0, time.Millisecond, p.core.CloseGrace/4))
		p.closeWith(impatient)
		stop()
		impatient.cancel()
	}
	if ctx != p.open {
		p.closeWith(p.drawContext(ctx))
	}

	err := p.closeWith(context.Background())
	if p.monitor.opened && p.logged && p.records == 0 {
		fail(p.env, adapter.PropertyReports, "Options.Logger gets no record of a connection")
	}
	if s := p.checkStats(); s.Acquires+s.Releases+s.Orphans+s.Connections > 0 {
		fail(p.env, adapter.PropertyCloseLeak, "the client is not empty after Close", s)
	}

	done, end := context.WithCancel(context.Background())
	end()
	again := p.client.Close(done)
	if (again == nil) != (err == nil) || errors.Is(again, context.Canceled) {
		failAbout(p.env, closing, "Close returns another result after the shutdown is complete", err, again)
	}
}

// drawCloseDeadline returns a context for Close, which often has a deadline, and how long Close may then wait.
func (p *process) drawCloseDeadline() (_ context.Context, wait time.Duration, _ context.CancelFunc) {
	grace, connect := p.core.CloseGrace, p.core.ConnectTimeout
	timeout := p.oneOf("close-deadline", 0, 0, 0, grace/2, grace+grace/4, 2*grace, grace+connect/2, time.Hour)
	if timeout == 0 {
		return p.open, grace, func() {}
	}
	ctx, cancel := context.WithTimeout(p.open, timeout)
	return ctx, closeWait(&p.core, timeout), cancel
}

// limitClose reports a shutdown that outlasts p.closeWait, until stop is called.
//
// The client needs a few short timers to end its connections, and the simulator can fire each of them late. We
// therefore measure the excess with a longer chain of timers, which are just as late. We start over whenever the
// client is held up by a connection's Close or by a preemption, which can delay even the start of the grace period. We
// also start over while its queue may be moving; checkShutdown bounds that wait.
func (p *process) limitClose() (stop func()) {
	const tick, ticksMax = 50 * time.Millisecond, 10
	var timer *time.Timer
	ticks, last, stopped := 0, time.Now(), false
	timer = time.AfterFunc(p.closeWait, func() {
		heldUp := p.wasDelayedSince(last) || p.monitor.streamsClosing > 0 || !p.monitor.shutdown.movedAt.Before(last)
		last = time.Now()
		switch {
		case stopped: // The timer had already fired when stop was called.
		case heldUp:
			ticks = 0
			timer.Reset(p.closeWait)
		case ticks < ticksMax:
			ticks++
			timer.Reset(tick)
		default:
			f := newFailure(adapter.PropertyReports, "Close takes longer than CloseGrace or its deadline allows",
				fmt.Sprintf("it was called %v ago, and may wait for %v", time.Since(p.closeCalled), p.closeWait))
			f.Omission, f.About = true, &closing
			p.env.Fail(f)
		}
	})
	return func() {
		stopped = true
		timer.Stop()
	}
}

// closeWith calls Close and checks its result.
func (p *process) closeWith(ctx context.Context) error {
	// Several calls to Close can overlap, so number them to identify each one in failure reports.
	p.closes++
	which, c := p.closes, call{p, closing}
	wasDone := isOver(ctx) // Close must then ignore ctx.
	isLate := p.expectBy(ctx)
	p.monitor.shutdown.callers = append(p.monitor.shutdown.callers, closeCaller{ctx, wasDone})
	err := p.client.Close(ctx)
	deadline, ok := ctx.Deadline()
	mayHaveBeenDone := ok && p.wasDelayedSince(deadline) // A preemption can delay Close's look at ctx.
	if isLate() && !wasDone && !mayHaveBeenDone {
		c.fail("Close keeps waiting after its context is done", which)
	}
	if wasDone || ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
		c.checkShutdown(which, err)
	} else {
		c.checkContextError(ctx, err)
	}

	s := span{key: "key"}
	_, _, refusal := p.client.Acquire(s.attach(context.Background(), "acquire"), s.key,
		client.AcquireOptions{Lease: time.Second})
	if !errors.Is(refusal, client.ErrClosed) || !errors.Is(refusal, client.ErrNotSent) {
		fail(p.env, adapter.PropertyCloseLeak, "an acquire after Close does not return ErrClosed", which, refusal)
	}
	return err
}

// checkShutdown checks the result of a call to Close that claims that the shutdown is complete.
func (c *call) checkShutdown(which closeCall, err error) {
	switch {
	case err != nil && !errors.Is(err, client.ErrUnreleased):
		c.fail("Close returns an error that matches neither ErrUnreleased nor the error of its context", which, err)
	case err == nil && c.monitor.shutdown.abandoned:
		c.fail("Close does not say that a release was left undone", which)
	case err != nil && !c.monitor.shutdown.abandoned:
		c.fail("Close reports a release as undone, although none is", which, err)
	case c.isBodyRunning() && (err == nil || time.Since(c.closeCalled) < c.core.CloseGrace):
		c.fail("Close neither waits for the function of a Do nor reports it", which, err)
	}
	c.monitor.closed(which)
}

// isBodyRunning reports whether any Do callback is still running and holding its lock. A running callback does not
// always hold its lock: a faulty node may have given the same grant to another caller, who then released it.
func (p *process) isBodyRunning() bool {
	return slices.ContainsFunc(p.bodies, func(g *grant) bool { return p.monitor.granted[g.id()] })
}
