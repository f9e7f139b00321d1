package client

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"ticketing/client/demux"
)

// AcquireOptions are the parameters of an acquire. Both durations are rounded down to whole milliseconds and are
// limited to 2³¹-1 ms, about 24 days.
type AcquireOptions struct {
	// Wait is how long to queue for a lock that is held. Zero makes the acquire a try-lock. An earlier context deadline
	// shortens the wait, so that the reply arrives before the context expires.
	Wait time.Duration
	// Lease is the requested duration of the grant, at least 1ms. The service may grant less; see [Grant.Lease].
	Lease time.Duration
}

// Acquire requests the lock named key, 1 to 200 bytes of '!'..'~', and waits for the reply. It returns one of:
//
//   - A grant: ok is true and err is nil. The caller must release it. A grant can be returned even if ctx is done, so
//     check ok first.
//   - No grant: ok is false and err is nil. The lock was still held when the wait expired.
//   - An error: ok is false. The error is an [*Error] (ErrBusy, ErrNotSent or ErrIndeterminate), or it names an invalid
//     argument, in which case nothing was sent.
//
// If ctx is done, the acquire is cancelled. Cancelling an acquire that was already sent returns ErrIndeterminate and
// closes the shared connection; see Safety in the package documentation.
func (c *Client) Acquire(ctx context.Context, key string, o AcquireOptions) (g *Grant, ok bool, err error) {
	if err := o.check(key); err != nil {
		return nil, false, err
	}

	done := c.startTrace(ctx, "acquire", key)
	r := result{Effect: demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseCancelled}}
	if ctx.Err() == nil {
		r = c.do(ctx, demux.Input{
			Kind:     demux.InputAcquire,
			Key:      key,
			Wait:     uint32(o.Wait / time.Millisecond),
			Lease:    uint32(o.Lease / time.Millisecond),
			Deadline: c.loop.deadline(ctx),
		}, nil)
	}

	outcome := "held"
	switch r.Outcome {
	case demux.Granted:
		outcome = "granted"
		g = &Grant{client: c, key: key, token: r.Token, lease: time.Duration(r.Lease) * time.Millisecond}
	case demux.TimedOut:
	default:
		outcome = r.Outcome.String()
		err = c.newError(ctx, "acquire", key, &r)
	}
	done(outcome, err)
	return g, g != nil, err
}

// check validates the arguments of Acquire. The error quotes durations before rounding.
func (o *AcquireOptions) check(key string) error {
	const durationMax = (1<<31 - 1) * time.Millisecond // the protocol's limit

	problem := ""
	switch {
	case o.Wait < 0 || o.Wait > durationMax:
		problem = fmt.Sprintf("AcquireOptions.Wait is %v, not 0 to %v", o.Wait, durationMax)
	case o.Lease < time.Millisecond || o.Lease > durationMax:
		problem = fmt.Sprintf("AcquireOptions.Lease is %v, not 1ms to %v", o.Lease, durationMax)
	case demux.CheckAcquire(key, 0, 1) != nil:
		problem = "a key is 1 to 200 ASCII characters without spaces"
	default:
		return nil
	}
	return fmt.Errorf("client: acquire %s: %s", shorten(strconv.Quote(key)), problem)
}
