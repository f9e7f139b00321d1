package workload

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/sim/engine/clock"
)

// A tag identifies an acquire by its arguments. The trace must show which call produced each acquire request, but some
// clients cannot report this. For these clients, the workload adjusts leases so that every pending call has a unique
// tag. The key and lease in a request are then enough to find the call.
//
// If a client might still write a request after its call returns, we retire the tag for a while. Reusing the tag too
// soon could attribute the late request to a newer call.
type tag struct {
	client int
	key    int16
	lease  uint32 // in milliseconds; a multiple of 1000, because requests carry whole seconds
}

// tag returns the tag of v's latest acquire.
func (v *caller) tag() tag { return tag{client: v.client, key: v.key, lease: v.lease} }

// tagged reports whether each of a client's pending acquires must have a unique (key, lease) pair; see [tag]. We use
// tags if WorkloadParams.Tags is set or the client cannot report which call produced a request.
func (w *Workload) tagged() bool {
	return w.p.Workload.Tags || !w.clients.AreAttributors()
}

// AcquireOp finds the call that produced client c's request for key with the given lease, in milliseconds. It returns 0
// if the call has returned or there is none.
func (w *Workload) AcquireOp(c int, key int16, lease uint32) trace.OpID {
	t := tag{client: c, key: key, lease: lease}
	if op := w.taggedOp(t); op != 0 || slices.Contains(w.retired, t) {
		return op
	}
	return w.badLeaseOp(c, key)
}

// taggedOp returns the pending acquire with tag t, or 0.
func (w *Workload) taggedOp(t tag) trace.OpID {
	for k := range w.perClient {
		if v := w.of(t.client, k); v.open&(1<<trace.PartAcquire) != 0 && v.tag() == t {
			return trace.OpOf(k, trace.PartAcquire)
		}
	}
	return 0
}

// NoteWritten records that client c is writing a request with the given wait for acquire op. It does nothing if op is
// not pending.
func (w *Workload) NoteWritten(c int, op trace.OpID, wait clock.Time) {
	if v, _ := w.findOpenCall(c, op); v != nil {
		v.written = true
		w.allowShortenedWait(v, wait)
	}
}

// mayWriteAfter reports whether the client might still send an acquire request after the call has returned with the
// given outcome. This can happen in two cases:
//
//   - The outcome is uncertain, such as Indeterminate.
//   - A faulty node guessed the owner ID and forged a grant before the request was even written.
func (v *caller) mayWriteAfter(outcome trace.Outcome) bool {
	return outcome.InDoubt() || !v.written && (outcome == trace.Granted || outcome == trace.Declined)
}

// retiredMax is the maximum number of retired tags. The more tags are retired, the longer the leases that uniqueLease
// must pick. Without a limit, a long run would overflow the one-byte lease field in wire 0.4.
const retiredMax = 96

// retire prevents t from being reused until retiredMax more tags have been retired.
func (w *Workload) retire(t tag) {
	if len(w.retired) == retiredMax {
		w.retired = slices.Delete(w.retired, 0, 1)
	}
	w.retired = append(w.retired, t)
}

// isFree reports whether t is neither in use nor retired.
func (w *Workload) isFree(t tag) bool { return w.taggedOp(t) == 0 && !slices.Contains(w.retired, t) }

// uniqueLease returns a lease for which tag t is free. It searches upward from t.lease in one-second steps, wrapping
// around at the longest lease that the wire can carry.
func (w *Workload) uniqueLease(t tag) uint32 {
	longest := uint32(w.p.Traits.Wire.MaxLease() / clock.Millisecond)
	for range longest / 1000 {
		if w.isFree(t) {
			return t.lease
		}
		t.lease = t.lease%longest + 1000
	}
	panic("workload: a client has more acquires of one key than there are leases")
}
