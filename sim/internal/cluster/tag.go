package cluster

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// A tag identifies an acquire by its arguments. When a client writes an acquire request, the trace has to say which
// call it belongs to, and some clients cannot tell the simulator. For those, the workload picks the leases so that no
// two open calls have the same tag, and finds the call from the key and the lease in the request.
//
// The request of some calls may be written after they have returned. The tag of such a call is retired for a while, so
// that its request is not taken for that of a newer call.
type tag struct {
	client int
	key    int16
	lease  uint32 // in milliseconds, and a multiple of 1000 because a request has whole seconds
}

// tag returns the tag of the latest acquire of v.
func (v *caller) tag() tag { return tag{client: v.client, key: v.key, lease: v.lease} }

// acquireOp returns the open acquire with tag t, or 0.
func (w *workload) acquireOp(t tag) trace.OpID {
	for k := range w.perClient {
		if v := w.of(t.client, k); v.open&(1<<trace.PartAcquire) != 0 && v.tag() == t {
			return trace.OpOf(k, trace.PartAcquire)
		}
	}
	return 0
}

// noteWritten records that client c is writing the request of its acquire op. It does nothing if op is not open.
func (w *workload) noteWritten(c int, op trace.OpID) {
	if v, _ := w.findOpenCall(c, op); v != nil {
		v.written = true
	}
}

// mayWriteAfter reports whether the client may still write the request of v's acquire, which has just returned the
// given outcome. It may if the outcome is in doubt, such as Indeterminate. It also may if the call was granted before
// its request was written, which happens when a faulty node guesses the owner and forges a grant.
func (v *caller) mayWriteAfter(outcome trace.Outcome) bool {
	return outcome.InDoubt() || !v.written && (outcome == trace.Granted || outcome == trace.Declined)
}

// retiredMax bounds the number of retired tags. Each can make a later lease a second longer, and on wire 0.4 the
// seconds of a lease have to fit in one byte, however long the run is.
const retiredMax = 96

// retire keeps t from being used until retiredMax further tags have been retired.
func (w *workload) retire(t tag) {
	if len(w.retired) == retiredMax {
		w.retired = slices.Delete(w.retired, 0, 1)
	}
	w.retired = append(w.retired, t)
}

// uniqueLease returns the lease of t, lengthened by as few whole seconds as it takes to make the tag differ from those
// that are open or retired. After the longest lease of the wire it goes on with one second.
func (w *workload) uniqueLease(t tag) uint32 {
	for range wire03.MaxSeconds {
		if w.acquireOp(t) == 0 && !slices.Contains(w.retired, t) {
			return t.lease
		}
		t.lease = t.lease%(wire03.MaxSeconds*1000) + 1000
	}
	panic("cluster: a client has more acquires of one key than there are leases")
}
