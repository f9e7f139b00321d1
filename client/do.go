package client

import (
	"context"
	"errors"
)

// Do acquires the lock named key, calls fn, and releases the lock when fn returns or panics.
//
// If the lock is not granted, Do does not call fn. It returns ErrHeld if the wait expired, and otherwise the error from
// [Client.Acquire]. Once fn has been called, Do returns only fn's error, so that a failed release cannot mislead the
// caller into running fn again.
//
// The Ending reports the result of the release. Lost and Gone mean that someone else may have held the lock while fn
// ran. NotEnded means that the release received no reply or was rejected because of Options.MaxReleases, so the lock
// may stay held until its lease expires.
//
// An error from fn is returned unchanged and can look like a failure to acquire the lock. For example, if fn makes its
// own Client call and returns that call's error, the result may match ErrNotSent even though fn ran. Callers that retry
// Do on such errors must record whether fn was called. [Retry.Do] never inspects fn's error.
//
// Do takes as long as [Client.Acquire], fn and [Grant.Release] combined. There is no try-lock: even with a zero wait,
// Do queues for one second if the lock is held. The release ignores ctx, so if the service is unreachable, Do may block
// after fn returns until the release times out.
//
// If the client is closed while fn is running, [Client.Close] waits up to Options.CloseGrace for fn and the release. If
// they take longer, the lock stays held until its lease expires, the Ending is NotEnded, and Close returns
// ErrUnreleased.
//
// Cancelling ctx during the acquire can leave the lock held for the whole lease. To stop a program, call Close instead;
// see Stopping at a signal in the package documentation.
//
// Do passes ctx to fn unchanged, and calls fn even if ctx is done by the time the lock is granted. Neither Close nor
// lease expiry cancels ctx; the client cannot know when a lease expires. Do returns an error if fn is nil.
func (c *Client) Do(ctx context.Context, key string, o AcquireOptions,
	fn func(ctx context.Context, g *Grant) error) (Ending, error) {
	return Retry{Tries: 1}.Do(ctx, c, key, o, fn)
}

// Do is like [Client.Do], but acquires with [Retry.Acquire]. It calls fn at most once.
func (r Retry) Do(ctx context.Context, c *Client, key string, o AcquireOptions,
	fn func(ctx context.Context, g *Grant) error) (Ending, error) {
	if fn == nil {
		return NotEnded, errors.New("client: nil function passed to Do")
	}

	g, ok, err := r.acquire(ctx, c, key, o, true)
	return runLocked(ctx, key, g, ok, err, fn)
}

// runLocked implements the part of Do that follows the acquire. g, ok and err are the acquire's results.
func runLocked(ctx context.Context, key string, g *Grant, ok bool, err error,
	fn func(ctx context.Context, g *Grant) error) (ending Ending, _ error) {
	switch {
	case err != nil:
		return NotEnded, err
	case !ok:
		return NotEnded, &Error{Op: "acquire", Key: key, Outcome: ErrHeld}
	}

	defer func() { ending, _ = g.release(context.WithoutCancel(ctx), true) }()
	return NotEnded, fn(ctx, g)
}
