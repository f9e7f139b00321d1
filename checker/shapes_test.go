package checker

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
)

// shape is a kind of history that makes a careless judge slow: so many operations are open at once, belong to one
// token, or violate something.
type shape struct {
	name  string
	want  string // the property, empty if legal
	u     int64  // uncertainty, nanoseconds
	write func(w *shapeWriter, n int)
}

// openEnd is when operations return that are open until the end.
const openEnd = 1 << 30

var shapes = []shape{
	{"two releases of each token in flight", "", 0, func(w *shapeWriter, n int) {
		for t := range n / 3 {
			w.acquire(0, t, t, t)
			w.release(0, t, t, openEnd, model.NotFound, 2)
			w.release(0, t, t, openEnd, model.Released, 1)
		}
	}},
	{"two releases of each token in flight, and two holders at last", Overlap, 0, func(w *shapeWriter, n int) {
		for t := range n / 3 {
			w.acquire(0, t, t, t)
			w.release(0, t, t, openEnd, model.NotFound, 2)
			w.release(0, t, t, openEnd, model.Released, 1)
		}
		w.acquire(0, n, n, n)
		w.acquire(0, n+1, n, n)
	}},
	{"unanswered releases of each token", "", 0, func(w *shapeWriter, n int) {
		for t := range n / 3 {
			w.acquire(0, t, t, t)
			w.release(0, t, t, openEnd, model.Indeterminate, 1)
			w.release(0, t, t, openEnd, model.Indeterminate, 1)
		}
	}},
	{"one token, NotFound at once beside a Released", "", 0, func(w *shapeWriter, n int) {
		w.acquire(0, 1, 0, 0)
		for range n - 2 {
			w.release(0, 1, 1, openEnd, model.NotFound, 2)
		}
		w.release(0, 1, 2, 3, model.Released, 1)
	}},
	{"one token, NotFound in turn", "", 0, func(w *shapeWriter, n int) {
		w.acquire(0, 1, 0, 0)
		w.release(0, 1, 0, 0, model.Released, 1)
		for i := range n - 2 {
			w.release(0, 1, i, i, model.NotFound, 1)
		}
	}},
	{"one token, Released in turn", DoubleRelease, 0, func(w *shapeWriter, n int) {
		w.acquire(0, 1, 0, 0)
		for i := range n - 1 {
			w.release(0, 1, i, i, model.Released, 1)
		}
	}},
	{"all wait from the beginning", "", 0, func(w *shapeWriter, n int) {
		for t := range n / 2 {
			w.acquire(0, t, 0, 2*t+1)
			w.release(0, t, 2*t+1, 2*t+2, model.Released, 1)
		}
	}},
	{"clocks that are more wrong than half a lease", "", 600_000, func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(0, t, t*1_000_000, t*1_000_000)
		}
	}},
	{"tainted tokens", "", 0, func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(0, t, t, t)
			w.h.Taints = append(w.h.Taints, model.Taint{Token: uint64(t) + 1})
		}
	}},
	{"illegal keys", Overlap, 0, func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(t/2, t, t, t)
		}
	}},
	{"nothing but holders of one lock", Overlap, 0, func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(0, t, t, t)
		}
	}},
	{"keys that only tokens put in order", "", 0, func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(t, t, 0, openEnd)
		}
	}},
	{"no tokens", "", 0, func(w *shapeWriter, n int) {
		for t := range n / 2 {
			w.acquire(0, t, 0, 2*t+1)
			w.release(0, t, 2*t+1, 2*t+2, model.Released, 1)
		}
		w.withoutTokens()
	}},
	{"no tokens, and two holders at last", Overlap, 0, func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(0, t, 0, t*1_000_000)
		}
		w.acquire(0, n, n*1_000_000, n*1_000_000)
		w.acquire(0, n+1, n*1_000_000, n*1_000_000)
		w.withoutTokens()
	}},
	{"no tokens, and every other grant returned too late", "", 0, func(w *shapeWriter, n int) {
		for t := range n / 3 {
			at := t * 4_000_000
			w.acquire(0, 2*t, at, at+2_000_000)
			w.acquire(0, 2*t+1, at, at+1_000_000)
			w.release(0, 2*t+1, at+3_000_000, at+3_000_000, model.Released, 1)
		}
		w.withoutTokens()
	}},
}

// shapeWriter makes histories of leases of a millisecond. Tokens count from 0 here.
type shapeWriter struct{ longWriter }

func (w *shapeWriter) add(op model.Op, key, token, called, returned int) {
	for key >= len(w.h.Keys) {
		w.h.Keys = append(w.h.Keys, fmt.Sprint("key-", len(w.h.Keys)))
	}
	op.Key, op.Token, op.Call.At, op.Return.At = int32(key), uint64(token)+1, int64(called), int64(returned)
	w.h.Ops = append(w.h.Ops, op)
}

func (w *shapeWriter) acquire(key, token, called, returned int) {
	w.add(model.Op{Kind: model.Acquire, Outcome: model.Granted, Lease: 1}, key, token, called, returned)
}

func (w *shapeWriter) release(key, token, called, returned int, o model.Outcome, tries uint8) {
	w.add(model.Op{Kind: model.Release, Outcome: o, Tries: tries}, key, token, called, returned)
}

// withoutTokens gives each grant a process of its own, in place of a token.
func (w *shapeWriter) withoutTokens() {
	w.h.Header.Tokens = model.TokensUnordered
	for i := range w.h.Ops {
		op := &w.h.Ops[i]
		op.Client, op.Token = int32(op.Token), 0
	}
}

func (s *shape) history(n int) *model.History {
	w := &shapeWriter{}
	w.h.Header = model.Header{LaneRecorded: true, UncertaintyNanos: s.u}
	s.write(w, n)
	w.number()
	return &w.h
}

// TestShapes shows that Porcupine needs few steps for each operation, whatever the shape.
func TestShapes(t *testing.T) {
	for _, s := range shapes {
		j := New()
		for _, n := range []int{30, 3000} {
			j.Budget = int64(4*n) + 2*segmentGrants*segmentGrants
			if strings.HasPrefix(s.name, "no tokens") {
				j.Budget += 20 * stateBytes // for a moment
			}
			r := j.Check(s.history(n))
			require.Equal(t, s.want, r.Property, "%s: %v", s.name, r)
			require.Equal(t, verdict(s.want == ""), r.Verdict, "%s: %v", s.name, r)
		}
	}
}
