package cluster

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// A tag identifies an acquire by its arguments. The trace must link each acquire request to its call, but some clients
// cannot report that link. For these clients, the workload adjusts leases so that every pending call has a unique tag,
// and then finds the call from the key and lease in the request.
//
// A client may sometimes write a request after its call has returned. Such a call's tag is retired for a while, so that
// the late request is not attributed to a newer call.
type tag struct {
	client int
	key    int16
	lease  uint32 // in milliseconds; a multiple of 1000, because requests carry whole seconds
}

// tag returns the tag of v's latest acquire.
func (v *caller) tag() tag { return tag{client: v.client, key: v.key, lease: v.lease} }

// acquireOp returns the pending acquire with tag t, or 0.
func (w *workload) acquireOp(t tag) trace.OpID {
	for k := range w.perClient {
		if v := w.of(t.client, k); v.open&(1<<trace.PartAcquire) != 0 && v.tag() == t {
			return trace.OpOf(k, trace.PartAcquire)
		}
	}
	return 0
}

// noteWritten records that client c is writing the request for acquire op. It does nothing if op is not pending.
func (w *workload) noteWritten(c int, op trace.OpID) {
	if v, _ := w.findOpenCall(c, op); v != nil {
		v.written = true
	}
}

// mayWriteAfter reports whether the client might still write the request for v's acquire after the call returned the
// given outcome. This can happen in two cases:
//
//   - The outcome is in doubt, such as Indeterminate.
//   - The call was granted before its request was written, because a faulty node guessed the owner and forged a grant.
func (v *caller) mayWriteAfter(outcome trace.Outcome) bool {
	return outcome.InDoubt() || !v.written && (outcome == trace.Granted || outcome == trace.Declined)
}

// retiredMax limits the number of retired tags. Each retired tag can lengthen a later lease by a second, so without a
// limit a long run would overflow wire 0.4's one-byte lease field.
const retiredMax = 96

// retire prevents t from being reused until retiredMax more tags have been retired.
func (w *workload) retire(t tag) {
	if len(w.retired) == retiredMax {
		w.retired = slices.Delete(w.retired, 0, 1)
	}
	w.retired = append(w.retired, t)
}

// uniqueLease returns a lease that makes t distinct from all pending and retired tags. It searches upward from t.lease
// in one-second increments, wrapping around to one second after the wire format's maximum.
func (w *workload) uniqueLease(t tag) uint32 {
	for range wire03.MaxSeconds {
		if w.acquireOp(t) == 0 && !slices.Contains(w.retired, t) {
			return t.lease
		}
		t.lease = t.lease%(wire03.MaxSeconds*1000) + 1000
	}
	panic("cluster: a client has more acquires of one key than there are leases")
}
