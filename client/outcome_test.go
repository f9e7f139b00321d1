package client_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client"
	"ticketing/client/clienttest"
)

// The error variables of package client.
var (
	outcomes = []error{client.ErrBusy, client.ErrNotSent, client.ErrIndeterminate, client.ErrHeld}
	reasons  = []error{client.ErrFull, client.ErrClosed, client.ErrAuthFailed, client.ErrNoLeader,
		client.ErrNotConfigured, client.ErrConnection}
	variables = slices.Concat(outcomes, reasons, []error{client.ErrLeaseExpired, client.ErrUnreleased})
)

// foreignErrors returns errors that describe some other call: each error variable of the package on its own, inside an
// *Error, wrapped, and joined with the error of a context.
func foreignErrors() (all []error) {
	for _, err := range variables {
		all = append(all, err, fmt.Errorf("job: %w", err), errors.Join(context.Canceled, err))
	}
	for _, outcome := range outcomes {
		for _, reason := range reasons {
			all = append(all, &client.Error{Op: "acquire", Key: "other", Outcome: outcome, Reason: reason})
		}
	}
	return all
}

// requireOnly requires err to be an *Error for the key "ledger" with the given outcome, and to match no error variable
// of the package but that outcome and its own reason.
func requireOnly(t *testing.T, outcome, err error) {
	t.Helper()
	e, ok := errors.AsType[*client.Error](err)
	require.True(t, ok, "%v", err)
	require.Equal(t, "ledger", e.Key)
	require.Equal(t, outcome, e.Outcome, "%v", err)
	for _, other := range variables {
		require.Equal(t, other == outcome || other == e.Reason, errors.Is(err, other), "%q in %q", other, err)
	}
}

// interruptedCalls has a call for each outcome. end ends the context of the call, which is not done at first.
var interruptedCalls = []struct {
	name    string
	outcome error
	call    func(h *held, ctx context.Context, end func()) error
}{
	{"acquire before the call", client.ErrNotSent, func(h *held, ctx context.Context, end func()) error {
		end()
		return h.acquire(ctx)
	}},
	{"acquire without a leader", client.ErrNotSent, func(h *held, ctx context.Context, end func()) error {
		h.server.Close()
		synctest.Wait()
		time.AfterFunc(time.Second, end)
		return h.acquire(ctx)
	}},
	{"acquire at the service", client.ErrIndeterminate, func(h *held, ctx context.Context, end func()) error {
		time.AfterFunc(time.Second, end)
		return h.acquire(ctx)
	}},
	{"Do at the service", client.ErrIndeterminate, func(h *held, ctx context.Context, end func()) error {
		time.AfterFunc(time.Second, end)
		_, err := h.client.Do(ctx, "ledger", minute, nothing)
		return err
	}},
	{"release without a reply", client.ErrIndeterminate, func(h *held, ctx context.Context, end func()) error {
		h.server.Network.HoldReplies(true)
		time.AfterFunc(time.Millisecond, end)
		return h.release(ctx)
	}},
	{"Retry in its pause", client.ErrBusy, func(h *held, ctx context.Context, end func()) error {
		h.server.SetFull(true)
		time.AfterFunc(time.Millisecond, end)
		_, _, err := client.Retry{}.Acquire(ctx, h.client, "ledger", minute)
		return err
	}},
	{"Retry after a busy try", client.ErrIndeterminate, func(h *held, ctx context.Context, end func()) error {
		h.server.SetFull(true)
		time.AfterFunc(time.Millisecond, func() { h.server.SetFull(false) })
		time.AfterFunc(time.Second, end)
		_, _, err := client.Retry{}.Acquire(ctx, h.client, "ledger", minute)
		return err
	}},
	{"Do as its wait ends", client.ErrHeld, func(h *held, ctx context.Context, end func()) error {
		h.server.Network.HoldReplies(true)
		reply := func() {
			time.Sleep(time.Second + time.Millisecond)
			h.server.Network.HoldReplies(false)
		}
		_, err := h.client.Do(afterReply{ctx, reply, end}, "ledger", within(time.Second), nothing)
		return err
	}},
}

// afterReply is a context that ends when the reply to its call has just arrived.
type afterReply struct {
	context.Context
	reply, end func()
}

func (c afterReply) Done() <-chan struct{} {
	c.reply()
	synctest.Wait()
	c.end()
	return c.Context.Done()
}

// Whatever the cause of its context says about another call, an error matches its own outcome and no other.
func TestContextCauseIsNotAnOutcome(t *testing.T) {
	for _, tc := range interruptedCalls {
		t.Run(tc.name, func(t *testing.T) {
			for _, cause := range foreignErrors() {
				inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
					ctx, cancel := context.WithCancelCause(background)
					h := &held{server: s, client: c, grant: acquire(t, c, "ledger")}
					requireOnly(t, tc.outcome, tc.call(h, ctx, func() { cancel(cause) }))
				})
			}
		})
	}
}

func TestDeadlineCauseIsNotAnOutcome(t *testing.T) {
	for _, cause := range foreignErrors() {
		inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			ctx, cancel := context.WithTimeoutCause(background, 0, cause)
			defer cancel()
			_, _, err := c.Acquire(ctx, "ledger", minute)
			requireOnly(t, client.ErrNotSent, err)
			require.ErrorIs(t, err, context.DeadlineExceeded)
		})
	}
}

// This is what errgroup.WithContext does: it cancels with the first error as the cause.
func TestErrorOfOneAcquireCancelsAnother(t *testing.T) {
	one := func(o *client.Options) { o.MaxAcquires = 1 }
	inBubble(t, one, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		acquire(t, c, "ledger")
		ctx, cancel := context.WithCancelCause(background)
		time.AfterFunc(time.Second, func() {
			_, _, err := c.Acquire(ctx, "other", minute) // It is not sent, because the client is full.
			cancel(err)
		})

		_, _, err := c.Acquire(ctx, "ledger", minute)
		requireOnly(t, client.ErrIndeterminate, err)
		require.ErrorIs(t, err, context.Cause(ctx))
	})
}

// A caller still finds its own errors in the cause, even beside one of package client.
func TestCauseKeepsWhatIsTheCallers(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		own := &fs.PathError{Err: fs.ErrNotExist}
		ctx, cancel := context.WithCancelCause(background)
		cancel(errors.Join(client.ErrIndeterminate, own))

		_, _, err := c.Acquire(ctx, "ledger", minute)
		require.ErrorIs(t, err, fs.ErrNotExist)
		found, _ := errors.AsType[*fs.PathError](err)
		require.Same(t, own, found)
	})
}

func TestDialerErrorIsNotAnOutcome(t *testing.T) {
	for _, refusal := range foreignErrors() {
		refuse := func(o *client.Options) {
			o.Dial = func(context.Context, string) (net.Conn, error) { return nil, refusal }
		}
		inBubble(t, refuse, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
			requireOnly(t, client.ErrNotSent, try(c, time.Second))
		})
	}
}

// A Close that is cut short has no outcome, and does not know yet whether it will release everything.
func TestContextCauseIsNotACloseResult(t *testing.T) {
	for _, cause := range foreignErrors() {
		inBubble(t, nil, func(t *testing.T, s *clienttest.Server, c *client.Client) {
			acquire(t, c, "ledger")
			s.Network.SetFaults(clienttest.Faults{CloseDelay: time.Second})
			ctx, cancel := context.WithCancelCause(background)
			time.AfterFunc(time.Millisecond, func() { cancel(cause) })

			err := c.Close(ctx)
			require.ErrorIs(t, err, context.Canceled)
			for _, other := range variables {
				require.NotErrorIs(t, err, other)
			}
			require.NotErrorAs(t, err, new(*client.Error))
		})
	}
}

// The error of a try must not change once the Trace hook has it. Here it would otherwise come to wrap itself.
func TestRetryLeavesEarlierErrorAlone(t *testing.T) {
	var cancel context.CancelCauseFunc
	traced := func(o *client.Options) {
		o.Trace = func(context.Context, string, string) func(string, error) {
			return func(_ string, err error) { cancel(err) }
		}
	}
	inBubble(t, traced, func(t *testing.T, s *clienttest.Server, c *client.Client) {
		var ctx context.Context
		ctx, cancel = context.WithCancelCause(background)
		s.SetFull(true)
		_, _, err := client.Retry{}.Acquire(ctx, c, "ledger", minute)
		requireOnly(t, client.ErrBusy, err)
		require.ErrorIs(t, err, context.Canceled)
		require.NotErrorIs(t, context.Cause(ctx), context.Canceled)
	})
}

// The error of the function is the caller's own. Do passes it on as it is, and does not act on it.
func TestDoReturnsErrorOfFunctionUnchanged(t *testing.T) {
	inBubble(t, nil, func(t *testing.T, _ *clienttest.Server, c *client.Client) {
		for _, own := range foreignErrors() {
			calls := 0
			fn := func(context.Context, *client.Grant) error { calls++; return own }

			ending, err := c.Do(background, "ledger", minute, fn)
			require.True(t, err == own)
			require.Equal(t, client.Released, ending)

			_, err = client.Retry{}.Do(background, c, "ledger", minute, fn)
			require.True(t, err == own)
			require.Equal(t, 2, calls)
		}
	})
}
