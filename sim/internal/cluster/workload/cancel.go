package workload

import (
	"cmp"
	"slices"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
)

// A caller cancels a call in these situations, each with a fault of its own:
//
//   - Cancel: WorkloadParams.CancelIn after the start of an acquire (maybeScheduleCancel), or just before an early
//     Close (CloseClient in close.go).
//   - CancelAtGrant: as the acquire's grant arrives, while the client is preempted (MaybeCancelAtGrant).
//   - CancelRelease: WorkloadParams.CancelIn after the start of a release (joinOrCancel in release.go).
//   - LateCancel: after the call has returned (maybeCancelLate).
//   - DoneContext: before the call starts (maybeEndContext).
//
// A deadline is different: it is an argument of the call, and the client must notice that it has passed.
//
// To cancel at another moment, schedule the caller's turn from there, as MaybeCancelAtGrant does. The methods of
// clients.Callers report such moments; for example, NoteWritten reports that an acquire's write has started.

// cancellingFaults lists the faults that cancel a call after it has started.
var cancellingFaults = []fault.Fault{fault.Cancel, fault.CancelAtGrant, fault.CancelRelease, fault.LateCancel}

// MayCancel reports whether a caller can still cancel a call in this run. If not, a client's calls get contexts that
// cannot be cancelled; see adapter.Setup.NoCancel.
func (w *Workload) MayCancel() bool { return slices.ContainsFunc(cancellingFaults, w.env.Enabled) }

// maybeScheduleCancel may schedule the cancellation of the acquire that v is about to start. The fault is not recorded
// yet, because the acquire may return first.
func (w *Workload) maybeScheduleCancel(v *caller) {
	if w.env.Draws(fault.Cancel) {
		w.schedule(v, w.p.Workload.CancelIn)
	}
}

// interruptAcquire runs a turn of v during its acquire.
func (w *Workload) interruptAcquire(v *caller) {
	if !v.attempts.closes {
		w.cancelAcquire(v)
	} else if !w.clients.IsClosing(v.client) {
		w.CloseClient(v.client, fault.CallerClose)
	}
}

// cancelAcquire makes v cancel its pending acquire.
func (w *Workload) cancelAcquire(v *caller) {
	v.attempts.cancelled = true
	w.cancel(v, trace.PartAcquire, cmp.Or(v.cancelledBy, fault.Cancel))
}

// cancelRelease cancels one of v's pending releases at random. It does nothing if it draws the release that keeps a
// promise, because client.Do makes that release without a context.
func (w *Workload) cancelRelease(v *caller) {
	part := w.env.ChooseWhere("caller.which-release", trace.NumParts, v.isOpenRelease)
	if v.keeping != 1<<part {
		w.cancel(v, part, fault.CancelRelease)
	}
}

// cancel makes v cancel the call identified by part. The trace attributes the cancellation to fault f.
func (w *Workload) cancel(v *caller, part int, f fault.Fault) {
	if !slices.Contains(cancellingFaults, f) { // A correct client could miss the cancellation, and be blamed for it.
		panic("workload: cancellingFaults lacks " + f.String())
	}
	w.makeCall(v, &call{Kind: adapter.Cancel, Op: trace.OpOf(v.index, part), fault: f})
}

// maybeCancelLate may cancel a call that has already returned, as happens in practice whenever a context or abort
// signal outlives its call. The client must ignore the cancellation. This catches leftover cancellation handlers, which
// could close a connection that other callers need.
//
// The caller v must have no pending calls.
func (w *Workload) maybeCancelLate(v *caller) {
	if v.returned == 0 || !w.env.Draws(fault.LateCancel) {
		return
	}
	hasReturned := func(part int) bool { return v.returned&(1<<part) != 0 }
	w.cancel(v, w.env.ChooseWhere("caller.which-returned", trace.NumParts, hasReturned), fault.LateCancel)
}

// maybeEndContext may give a call a context that is already done, as often happens when an application defers Release.
// The context is either cancelled or past its deadline, chosen at random.
func (w *Workload) maybeEndContext(args *call) {
	if !w.env.Draws(fault.DoneContext) {
		return
	}
	args.fault, args.Cancelled = fault.DoneContext, true
	if w.p.Traits.Deadlines && w.env.Choose("caller.timed-out", 2) == 1 {
		args.timeout = -clock.Second
	}
}

// MaybeCancelAtGrant may cancel an acquire just as its grant arrives. It is called when one of client c's goroutines or
// threads is preempted. Only then can a cancellation race with a grant, because the client otherwise handles one input
// at a time.
func (w *Workload) MaybeCancelAtGrant(c int, pause trace.Time) {
	if w.env.Rate(fault.CancelAtGrant) == 0 {
		return
	}
	v := w.findCaller(c, func(v *caller) bool {
		if v.state != acquiring {
			return false
		}
		// Look for an acquire that the server has already granted. If the client is a real process, also accept an
		// acquire of a free lock, which is about to be granted. Real processes are preempted only while sending, before
		// the server sees the request.
		owner, _, held := w.servers.Holder(v.key)
		if !held {
			return w.p.Traits.Sockets
		}
		return w.env.Frames.IsOwnerOf(owner, int16(c), trace.OpOf(v.index, trace.PartAcquire))
	})
	if v != nil && w.env.Draws(fault.CancelAtGrant) {
		v.cancelledBy = fault.CancelAtGrant
		// Use only half of the pause, because it is measured on the client's clock, which may run fast.
		w.schedule(v, config.Window{Max: pause / 2})
	}
}
