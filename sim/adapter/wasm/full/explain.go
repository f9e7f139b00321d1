package main

import (
	"context"
	"errors"

	"ticketing/client"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// explain tells the simulator the cause that err gives for the failure of a call. op and key are what err must name.
func (p *process) explain(ctx context.Context, op, key string, err error) {
	if err == nil {
		return
	}
	if e, ok := errors.AsType[*client.Error](err); ok && (e.Op != op || e.Key != key) {
		fail(p.env, adapter.PropertyReports, "an error names another call", op, key, err)
	}

	switch {
	case errors.Is(err, client.ErrBusy): // it also matches the context that tries.stop has cancelled
	case errors.Is(err, client.ErrFull):
		guest.Explain(ctx, trace.CauseFull)
	case errors.Is(err, client.ErrClosed):
		guest.Explain(ctx, trace.CauseClosed)
	case errors.Is(err, client.ErrAuthFailed):
		guest.Explain(ctx, trace.CauseRefused)
	case errors.Is(err, context.Canceled):
		guest.Explain(ctx, trace.CauseCancelled)
	case errors.Is(err, context.DeadlineExceeded) && errors.Is(err, client.ErrNotSent):
		// A request that was sent can also fail because the reply to another one is overdue.
		guest.Explain(ctx, trace.CauseDeadline)
	}
}

// endingCauses has what each ending says about a grant that was not found.
var endingCauses = map[client.Ending]trace.Cause{client.Lost: trace.CauseExpired, client.Gone: trace.CauseResent}
