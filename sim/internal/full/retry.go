package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ticketing/client"
	"ticketing/client/demux"
	"ticketing/sim/adapter/wasm/guest"
)

// The limits that client.Retry documents. They are repeated here so that a wrong value in the client is noticed.
const (
	defaultTries = 10
	backoffMin   = 20 * time.Millisecond
	backoffMax   = time.Second
)

// attempts tracks an acquire's attempts. Only a Retry makes more than one. We do not know exactly when the Retry starts
// its budget, but it is between acquire.called and first.
type attempts struct {
	first   time.Time // start of the first attempt
	began   time.Time // start of the latest attempt
	reached time.Time // when the latest attempt reached the core
	ended   time.Time // end of the latest attempt that has ended
	waitAt  time.Time // the earliest time at which the Retry can have computed the latest attempt's wait

	inCore    bool // the latest attempt has reached the core
	announced bool // the simulator was told that an attempt ended, and not yet that another began

	// pauseIsLate is set during the pause after an attempt that may be retried; see process.expectBy.
	pauseIsLate func() bool
}

// drawRetry returns the Retry for a's method. We see the end of an attempt only through the Trace hook, so a process
// without one never retries.
func (a *acquire) drawRetry() client.Retry {
	if a.method != retryAcquire && a.method != retryDo || !a.traced {
		return client.Retry{Tries: 1}
	}
	if a.budget() >= 8*time.Second { // Few waits are long enough for more than the default tries, so use them.
		return client.Retry{Tries: a.oneOf("tries", 0, 12, 12, 12, 3, 12)}
	}
	return client.Retry{Tries: a.oneOf("tries", 0, 0, 1, 2, 3, 12)}
}

// budget returns the time that a Retry has for all of its attempts and pauses.
func (a *acquire) budget() time.Duration { return cmp.Or(a.options.Wait, time.Second) }

// hasTriesLeft reports whether the Retry may make another attempt.
func (a *acquire) hasTriesLeft() bool { return a.span.ended < cmp.Or(a.retry.Tries, defaultTries) }

// backoff returns the length of the pause after the latest attempt, before jitter.
func (a *acquire) backoff() time.Duration { return min(backoffMin<<(a.span.ended-1), backoffMax) }

func isRetryable(err error) bool {
	return errors.Is(err, client.ErrBusy) || errors.Is(err, client.ErrFull)
}

// attemptBegan checks that a Retry may begin an attempt now.
func (a *acquire) attemptBegan() {
	t, now := &a.attempts, time.Now()
	a.result, t.inCore, t.began = result{}, false, now
	if t.first.IsZero() {
		t.first = now
		return
	}

	paused := fmt.Sprintf("attempt %d begins after a pause of %v, %v into a wait of %v",
		a.span.ended+1, now.Sub(t.ended), now.Sub(a.called), a.budget())
	switch {
	case !isRetryable(a.span.err):
		a.fail("Retry repeats an acquire that was neither busy nor full", a.span.outcome, a.span.err)
	case !a.hasTriesLeft():
		a.fail("an acquire makes more tries than it may", paused)
	case t.ended.Sub(t.first) >= a.budget():
		a.fail("Retry tries again after its wait is over", paused)
	case now.Sub(t.ended) < a.backoff()/2 && now.Sub(a.called) < a.budget() && a.closeCalled.IsZero():
		a.fail("Retry does not pause for long enough", paused)
	}
	a.endPause()

	t.waitAt = now
	if a.wasDelayedSince(t.ended) {
		t.waitAt = t.ended
	}
}

// attemptEnded tells the simulator about an attempt that the Retry may repeat, and limits the pause that follows.
func (a *acquire) attemptEnded(err error) {
	t := &a.attempts
	t.ended = time.Now()
	if !isRetryable(err) || !a.hasTriesLeft() || t.announced {
		return
	}

	outcome := a.checkError(a.ctx, "acquire", a.key, err)
	a.checkReason(a.ctx, err, a.result, false)
	a.checkResult(outcome, nil)
	guest.EndAttempt(a.ctx, outcome)
	t.announced = true

	// The pause also ends with the budget, once Close has taken effect, and with the context.
	pause, cancel := context.WithTimeout(a.accepting, min(a.backoff()*3/2, time.Until(t.first.Add(a.budget()))))
	overruns, ignoresContext := a.expectBy(pause), a.expectBy(a.ctx)
	keepContext := func() {}
	if a.oneIn("end-in-pause", 4) {
		keepContext = a.endAfter(a.base, a.oneOf("end-in-pause-after", 0, a.backoff()/4))
	}
	t.pauseIsLate = func() bool {
		defer cancel()
		keepContext() // The simulator would not know why the next attempt ends.
		if ignoresContext() {
			a.fail("Retry keeps pausing after its context is done", a.ctx.Err())
		}
		return overruns() && !a.wasDelayedSince(t.ended) // A Retry that was held up starts its timer late.
	}
}

// endPause checks that the pause in progress, if any, was not too long.
func (a *acquire) endPause() {
	t := &a.attempts
	if t.pauseIsLate != nil && t.pauseIsLate() {
		a.fail("Retry pauses for too long",
			fmt.Sprintf("it paused for %v after attempt %d, whose backoff is %v ± 50%%",
				time.Since(t.ended), a.span.ended, a.backoff()),
			fmt.Sprintf("it is now %v into a wait of %v; Close was called: %t",
				time.Since(a.called), a.budget(), !a.closeCalled.IsZero()))
	}
	t.pauseIsLate = nil
}

// reachedCore checks the input for a's latest attempt. If the attempt is a retry, it starts a call in the simulator.
func (a *acquire) reachedCore(in *demux.Input) {
	t := &a.attempts
	t.inCore, t.reached = true, time.Now()
	a.checkWait(in)
	if t.announced {
		t.announced = false
		guest.BeginAttempt(a.ctx, time.Duration(in.Wait)*time.Millisecond)
	}
}

// checkLastAttempt verifies that an acquire returns the error of its last attempt, and that a Retry does not give up
// early.
func (a *acquire) checkLastAttempt(err error) {
	inPause := a.attempts.pauseIsLate != nil
	a.endPause()

	// Do turns a nil error into ErrHeld, and a Retry adds the error of a context that ends its pause.
	isLast := err == a.span.err || a.span.err == nil && errors.Is(err, client.ErrHeld)
	switch {
	case !a.traced:
	case inPause && time.Since(a.called) < a.budget():
		if a.ctx.Err() == nil {
			a.fail("Retry gives up although it has tries and time left", err, fmt.Sprintf(
				"it made %d attempts in %v of a wait of %v", a.span.ended, time.Since(a.called), a.budget()))
		} else {
			a.checkContextError(a.ctx, err)
		}
	case !isLast && (!inPause || a.ctx.Err() == nil):
		a.fail("an acquire returns another error than Options.Trace got for its last attempt", err, a.span.err)
	}
}
