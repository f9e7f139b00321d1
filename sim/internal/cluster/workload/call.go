package workload

import (
	"cmp"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/clients"
)

// A call is an Acquire, Release, Cancel or Close that a caller is about to make. Every call follows the same sequence:
//
//  1. The workload fills in a call.
//  2. makeCall derives the trace event from it, and passes its input to the client.
//  3. Completed receives the outcome, in the same step or a later one. A Cancel has no outcome of its own.
type call struct {
	adapter.Input // makeCall sets Deadline

	timeout  clock.Time  // time until the caller's deadline: negative if it has passed, and 0 if there is none
	fault    fault.Fault // the fault that caused or altered the call, if any; an event can record only one
	recovery uint8       // see trace.Event.Recovery
}

// makeCall makes v call its client.
func (w *Workload) makeCall(v *caller, args *call) {
	if args.timeout != 0 {
		// Zero means "no deadline", so use -1 if the deadline happens to be exactly 0.
		args.Deadline = cmp.Or(w.clients.Local(v.client)+args.timeout, -1)
	}
	if args.Kind == adapter.Acquire {
		v.attempts.deadline = args.Deadline
	}
	w.emitCall(v, args)
	w.clients.Step(v.client, &args.Input)
}

// emitCall emits the event that describes v's call, and counts the call's fault.
func (w *Workload) emitCall(v *caller, args *call) {
	e := w.clients.Begin(trace.Nothing, v.client)
	e.Op, e.Token, e.Wait, e.Lease, e.Promised = args.Op, args.Token, args.Wait, args.Lease, args.Promised
	e.Recovery = args.recovery

	switch args.Kind {
	case adapter.Acquire:
		e.Kind, e.Key, e.Deadline = trace.AcquireCalled, v.key, args.timeout
	case adapter.Release: // Its only possible deadline belongs to a done context, which the fault already reports.
		e.Kind, e.Key = trace.ReleaseCalled, v.key
	case adapter.Cancel:
		e.Kind = trace.CancelCalled
	default:
		e.Kind, e.Deadline = trace.CloseCalled, args.timeout
	}

	switch args.fault {
	case fault.CloseAgain:
		e.Kind = trace.CloseRepeated
	case fault.BadArgument: // The key may be a variation of the one that e.Key names.
		e.Word = []byte(args.Key)
	default:
	}
	w.env.Inject(args.fault)
}

// Completed handles a call result from client c. It emits OutcomeReached and lets the caller proceed. We emit the event
// even if the result matches no pending call, so that the invariant checker can report the error.
func (w *Workload) Completed(c int, result *adapter.Effect) {
	if !result.Outcome.Valid() {
		clients.Breach("a call returns an unknown outcome")
	}

	v, part := w.findOpenCall(c, result.Op)
	// If a retry helper gives up between attempts, the trace already has the outcome of its last call.
	givesUp := v != nil && part == trace.PartAcquire && v.attempts.between && isRetryable(result.Outcome)
	if !givesUp {
		w.emitOutcome(c, v, result)
	}
	if v == nil {
		return
	}

	v.open &^= 1 << part
	v.keeping &= v.open
	v.returned |= 1 << part
	if callFailed(result.Outcome) {
		w.noteFailedKey(v)
	}
	if part == trace.PartAcquire {
		w.acquireReturned(v, result)
	} else {
		w.releaseReturned(v, result.Outcome)
	}
}

// emitOutcome emits OutcomeReached for a result from client c. v is the caller, or nil if the result matches no call.
func (w *Workload) emitOutcome(c int, v *caller, result *adapter.Effect) {
	e := w.clients.Begin(trace.OutcomeReached, c)
	e.Outcome = result.Outcome
	e.Op = result.Op
	e.Cause = result.Cause
	e.Token = result.Token
	e.Lease = result.Lease
	e.Valid = result.Valid
	e.Attempts = result.Attempts
	if v != nil && result.Outcome == trace.Granted && result.Lease == 0 {
		// Reporting the lease is optional. Default to the requested lease, which is what the server grants.
		e.Lease = cmp.Or(v.badLease, v.lease)
	}
	w.env.Emit()
}

// findOpenCall looks up op among client c's pending acquires and releases. It returns the caller that made the call and
// a part number, such as trace.PartAcquire, that identifies the call. If op is not pending, the returned caller is nil.
func (w *Workload) findOpenCall(c int, op trace.OpID) (v *caller, part int) {
	if op == 0 || op >= trace.OpOf(w.perClient, 0) {
		return nil, 0
	}
	k, part := trace.CallerOf(op)
	v = w.of(c, k)
	if v.open&(1<<part) == 0 {
		return nil, 0
	}
	return v, part
}
