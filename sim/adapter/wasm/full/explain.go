package main

import (
	"context"
	"errors"

	"ticketing/client"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/wasm/guest"
)

// explain reports the cause of a failed call to the simulator. It also checks that err names the right op and key.
func (p *process) explain(ctx context.Context, op, key string, err error) {
	if err == nil {
		return
	}
	if e, ok := errors.AsType[*client.Error](err); ok && (e.Op != op || e.Key != key) {
		fail(p.env, adapter.PropertyReports, "an error names another call", op, key, err)
	}

	switch {
	case errors.Is(err, client.ErrBusy): // checked first, because attempts.stop makes it match context.Canceled too
	case errors.Is(err, client.ErrFull):
		guest.Explain(ctx, trace.CauseFull)
	case errors.Is(err, client.ErrClosed):
		guest.Explain(ctx, trace.CauseClosed)
	case errors.Is(err, client.ErrAuthFailed):
		guest.Explain(ctx, trace.CauseRefused)
	case errors.Is(err, context.Canceled):
		guest.Explain(ctx, trace.CauseCancelled)
	case errors.Is(err, context.DeadlineExceeded) && errors.Is(err, client.ErrNotSent):
		// Require ErrNotSent, because a sent request can also time out when another request's reply is overdue.
		guest.Explain(ctx, trace.CauseDeadline)
	}
}

// endingCauses maps each Ending to the cause it implies for a NotFound outcome.
var endingCauses = map[client.Ending]trace.Cause{client.Lost: trace.CauseExpired, client.Gone: trace.CauseResent}
