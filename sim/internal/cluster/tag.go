package cluster

import (
	"slices"

	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// A tag identifies an acquire by its arguments, for clients that cannot say which call a frame belongs to. No two open
// calls have the same tag. The tag of an Indeterminate call is retired, because its frame may yet be written.
type tag struct {
	client int
	key    int16
	lease  uint32 // whole seconds, in milliseconds
}

func (v *caller) tag() tag { return tag{client: v.client, key: v.key, lease: v.lease} }

// acquireOp returns the open acquire with tag t, or 0.
func (w *workload) acquireOp(t tag) trace.OpID {
	for k := range w.p.Callers {
		if v := w.of(t.client, k); v.open&(1<<trace.PartAcquire) != 0 && v.tag() == t {
			return trace.OpOf(k, trace.PartAcquire)
		}
	}
	return 0
}

// retiredMax bounds the retired tags, so that the leases of a long run fit in the byte of wire 0.4.
const retiredMax = 96

// retire keeps t from being used for a while.
func (w *workload) retire(t tag) {
	if len(w.retired) == retiredMax {
		w.retired = slices.Delete(w.retired, 0, 1)
	}
	w.retired = append(w.retired, t)
}

// uniqueLease returns the first lease, from that of t on, which makes the tag unique.
func (w *workload) uniqueLease(t tag) uint32 {
	for range wire03.MaxSeconds {
		if w.acquireOp(t) == 0 && !slices.Contains(w.retired, t) {
			return t.lease
		}
		t.lease = t.lease%(wire03.MaxSeconds*1000) + 1000
	}
	panic("cluster: a client has more acquires of one key than there are leases")
}
