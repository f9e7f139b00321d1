package client

import (
	"context"
	"errors"
)

// Do acquires the lock named key, calls fn, and releases the lock when fn returns or panics.
//
// If the lock is not granted, Do does not call fn. It returns ErrHeld if the wait expired, and otherwise the error from
// [Client.Acquire]. Once fn has been called, Do returns only fn's error, so that a failed release cannot trick the
// caller into running fn again. The Ending reports the result of the release. After Lost or Gone, someone else may have
// held the lock while fn ran. After NotEnded the lock may be left to its lease, because the release got no reply or the
// client had no room for it (see Options.MaxReleases).
//
// Do returns the error of fn unchanged, so that error says nothing about the lock of Do. If fn itself uses a Client and
// passes on its error, the result matches ErrNotSent, for example, although fn has run. A caller that repeats Do on
// such an error must therefore note in fn that it was called. [Retry.Do] never looks at the error of fn.
//
// Do takes as long as [Client.Acquire], fn and [Grant.Release] together. There is no try-lock: even with a wait of
// zero, it queues for a held lock for one second. ctx does not limit the release, so if the service is unreachable, Do
// can return as long after fn as Release may take.
//
// If the client is closed while fn runs, [Client.Close] waits for fn and the release for up to Options.CloseGrace. If
// that is not enough, the lock is left to its lease: the Ending is NotEnded, and Close returns ErrUnreleased.
//
// fn receives ctx unchanged, and is called even if ctx was done by the time of the grant. The context is not cancelled
// by Close, nor when the lease expires, because the client cannot know when that happens. A nil fn is an error.
func (c *Client) Do(ctx context.Context, key string, o AcquireOptions,
	fn func(ctx context.Context, g *Grant) error) (Ending, error) {
	return Retry{Tries: 1}.Do(ctx, c, key, o, fn)
}

// Do is like [Client.Do], but acquires with [Retry.Acquire]. It calls fn at most once.
func (r Retry) Do(ctx context.Context, c *Client, key string, o AcquireOptions,
	fn func(ctx context.Context, g *Grant) error) (Ending, error) {
	if fn == nil {
		return NotEnded, errors.New("client: the function of Do is nil")
	}

	g, ok, err := r.acquire(ctx, c, key, o, true)
	return runLocked(ctx, key, g, ok, err, fn)
}

// runLocked implements Do, given the results g, ok and err of the acquire.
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
