package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ticketing/client/demux"
)

// The outcomes of a failed request. Error.Outcome is one of these.
var (
	// ErrBusy means that nothing was granted because the service, or the queue for the key, is at capacity. The lock
	// may or may not be held by someone else.
	ErrBusy = errors.New("busy: the service or the queue for the key is full; try again later")
	// ErrNotSent means that no byte of the request was sent, so it can never take effect.
	ErrNotSent = errors.New("not sent")
	// ErrIndeterminate means that no reply arrived for a request that may have reached the service, or for a release
	// that the client is still trying to send. It may have taken effect, may take effect later, or may never do so.
	ErrIndeterminate = errors.New("indeterminate, the lock may be held until its lease ends")
	// ErrHeld means that the lock was still held when the wait expired. Only Do returns it; Acquire reports the same
	// outcome as ok == false with a nil error.
	ErrHeld = errors.New("the lock was held for the whole wait")
)

// The reasons for ErrNotSent and ErrIndeterminate. Error.Reason is one of these or, if nothing more specific is known,
// context.Canceled or context.DeadlineExceeded.
var (
	// ErrFull means that an acquire was refused because of Options.MaxAcquires.
	ErrFull = errors.New("too many pending requests")
	// ErrClosed means that Close was called.
	ErrClosed = errors.New("the client is closed")
	// ErrAuthFailed means that a node rejected Options.Secret. If every node rejects the secret, waiting calls fail
	// immediately. If only some do, calls keep waiting for a connection until they time out. The failure is not
	// permanent: on the next request, the client tries again after a backoff.
	ErrAuthFailed = errors.New("authentication failed")
	// ErrNoLeader means that the service has no leader, or that the leader has changed.
	ErrNoLeader = errors.New("no leader")
	// ErrNotConfigured means that the leader's address is missing from Options.Addrs.
	ErrNotConfigured = errors.New("address not configured")
	// ErrConnection means that the client could not connect, or lost the connection that carried the request.
	ErrConnection = errors.New("connection failed")
)

// ErrLeaseExpired means that [Client.Do] ran its function, but the function ran past [Grant.Deadline], or the lease may
// have expired before it finished. Unless the Ending is Released, someone else may have held the lock meanwhile, so
// check any work that was not protected by the fencing token. Do wraps this error, so test for it with errors.Is.
//
// It is also the cause of the function's context at that deadline, when the lock is normally still held.
var ErrLeaseExpired = errors.New("too little of the lease was left")

// ErrUnreleased means that [Client.Close] may have left a lock held: a release got no reply, a function passed to
// [Client.Do] did not return in time, or a grant from [Client.Acquire] was not released. Such a grant counts only until
// its lease runs out, although a new leader may restart the lease. Close wraps this error, so use errors.Is.
var ErrUnreleased = errors.New("a lock was not released, so it may be held until its lease ends")

// An Error describes a failed acquire or release. With [errors.Is], it matches:
//
//   - its Outcome and Reason;
//   - the context's error and cause, if the context was done before a reply arrived or during a [Retry] backoff;
//   - context.DeadlineExceeded, if the request could not be sent in time or its reply was overdue.
//
// An Error never inherits this package's sentinel errors from the context's cause or from Options.Dial. For example,
// suppose that one call in an errgroup fails with ErrNotSent and cancels the group. If another acquire in the group was
// already sent, its error matches ErrIndeterminate but not ErrNotSent.
type Error struct {
	Op      string // "acquire" or "release"
	Key     string // the name of the lock
	Outcome error  // ErrBusy, ErrNotSent, ErrIndeterminate or ErrHeld
	Reason  error  // the reason for ErrNotSent or ErrIndeterminate; nil for other outcomes
	Addr    string // the address in Options.Addrs that Reason applies to, if any
	Network error  // the underlying error from the transport or Options.Dial, if any

	details string // human-readable explanation of Reason, or of ErrHeld
	waitErr error  // why the client stopped waiting; nil if the request failed first
}

// newError builds the error for a request whose outcome is Busy, NotSent or Indeterminate.
func (c *Client) newError(ctx context.Context, op, key string, r *result) *Error {
	if r.Outcome == demux.Busy {
		return &Error{Op: op, Key: key, Outcome: ErrBusy}
	}

	e := &Error{Op: op, Key: key, Outcome: ErrNotSent, waitErr: contextError(ctx)}
	if r.Outcome == demux.Indeterminate {
		e.Outcome = ErrIndeterminate
	}

	timedOut := r.expired || r.Cause == demux.CauseDeadline
	switch f := r.failure; {
	case r.Cause == demux.CauseFull:
		e.Reason = ErrFull
		e.details = "too many pending requests: see Options.MaxAcquires"
	case c.closed.Load():
		e.Reason = ErrClosed
		e.details = ErrClosed.Error()
	case f != nil:
		e.Reason = f.reason
		e.Addr = f.addr
		e.Network = f.network
		e.details = f.text
		timedOut = timedOut || f.overdue && op == "release" // a release times out by closing its connection
	}

	if e.waitErr == nil && (e.Reason == nil || timedOut) {
		e.waitErr = context.DeadlineExceeded
	}
	e.Reason = cmp.Or(e.Reason, ctx.Err(), context.DeadlineExceeded)
	return e
}

// newHeldError builds Do's error for an acquire whose wait ended after the given time.
func newHeldError(ctx context.Context, key string, wait, took time.Duration) *Error {
	e := &Error{Op: "acquire", Key: key, Outcome: ErrHeld}
	if _, ok := ctx.Deadline(); ok && took < wait-wait/1000 { // The service's clock may run 0.1% fast.
		waited := took.Round(time.Second)
		e.details = fmt.Sprintf("the context's deadline shortened the wait from %v to %v", wait, waited)
	}
	return e
}

// Error returns a one-line message. The only server-supplied data it can contain is the leader's address.
func (e *Error) Error() string {
	s := fmt.Sprintf("client: %s %q: %v", e.Op, e.Key, e.Outcome)
	if e.Op == "release" && e.Outcome == ErrNotSent {
		s += ", the lock may be held until its lease ends"
	}
	if e.waitErr == context.DeadlineExceeded {
		s += ": timed out"
	} else if e.waitErr != nil {
		s += ": " + shorten(e.waitErr.Error())
	}
	if e.details != "" {
		s += ": " + e.details
	}
	return s
}

// Unwrap returns the errors that e matches; see [Error]. Network is not among them.
func (e *Error) Unwrap() []error {
	return slices.DeleteFunc([]error{e.Outcome, e.Reason, e.waitErr}, func(err error) bool { return err == nil })
}

// contextError returns an error that wraps both the error and the cause of ctx, or nil if ctx is not done.
func contextError(ctx context.Context) error {
	err := ctx.Err()
	if err == nil {
		return nil
	}

	cause := context.Cause(ctx)
	switch {
	case cause == err:
		return err
	case errors.Is(cause, err):
		return contextCause{cause}
	}
	return fmt.Errorf("%w: %w", err, contextCause{cause})
}

// ownErrors lists this package's sentinel errors. If one call's error is used to cancel another call's context, the
// second call's error must not inherit these sentinels; see contextCause.
var ownErrors = []error{
	ErrBusy, ErrNotSent, ErrIndeterminate, ErrHeld,
	ErrFull, ErrClosed, ErrAuthFailed, ErrNoLeader, ErrNotConfigured, ErrConnection,
	ErrLeaseExpired, ErrUnreleased,
}

// A contextCause wraps a context's cause, which may be an error from another Client call. The wrapper hides this
// package's errors from errors.Is and errors.As, so that the other call's outcome is not mistaken for the current
// call's. All other errors in the chain still match.
//
// There is deliberately no Unwrap method, because it would expose the hidden errors.
type contextCause struct{ error }

// Is reports whether the cause matches target, unless target is one of ownErrors.
func (c contextCause) Is(target error) bool {
	return !slices.Contains(ownErrors, target) && errors.Is(c.error, target)
}

// As looks for target in the cause, unless target asks for an *Error.
func (c contextCause) As(target any) bool {
	_, own := target.(**Error)
	return !own && errors.As(c.error, target)
}
