package checker

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
)

// A shape is a family of histories that would make a naive checker slow, because many operations are concurrent, share
// one token, or violate a property.
type shape struct {
	name  string
	want  string // the property, empty if linearizable
	write func(w *shapeWriter, n int)
}

// openEnd is the return time of operations that stay in flight until the end.
const openEnd = 1 << 30

var shapes = []shape{
	{name: "two releases of each token in flight", write: func(w *shapeWriter, n int) {
		for t := range n / 3 {
			w.acquire(0, t, t, t)
			w.release(0, t, t, openEnd, model.NotFound, 2)
			w.release(0, t, t, openEnd, model.Released, 1)
		}
	}},
	{name: "releases in flight, then two holders", want: Overlap, write: func(w *shapeWriter, n int) {
		for t := range n / 3 {
			w.acquire(0, t, t, t)
			w.release(0, t, t, openEnd, model.NotFound, 2)
			w.release(0, t, t, openEnd, model.Released, 1)
		}
		w.acquire(0, n, n, n)
		w.acquire(0, n+1, n, n)
	}},
	{name: "indeterminate releases of each token", write: func(w *shapeWriter, n int) {
		for t := range n / 3 {
			w.acquire(0, t, t, t)
			w.release(0, t, t, openEnd, model.Indeterminate, 1)
			w.release(0, t, t, openEnd, model.Indeterminate, 1)
		}
	}},
	{name: "one token, NotFound at once beside a Released", write: func(w *shapeWriter, n int) {
		w.acquire(0, 1, 0, 0)
		for range n - 2 {
			w.release(0, 1, 1, openEnd, model.NotFound, 2)
		}
		w.release(0, 1, 2, 3, model.Released, 1)
	}},
	{name: "one token, NotFound in turn", write: func(w *shapeWriter, n int) {
		w.acquire(0, 1, 0, 0)
		w.release(0, 1, 0, 0, model.Released, 1)
		for i := range n - 2 {
			w.release(0, 1, i, i, model.NotFound, 1)
		}
	}},
	{name: "one token, Released in turn", want: DoubleRelease, write: func(w *shapeWriter, n int) {
		w.acquire(0, 1, 0, 0)
		for i := range n - 1 {
			w.release(0, 1, i, i, model.Released, 1)
		}
	}},
	{name: "all wait from the beginning", write: func(w *shapeWriter, n int) {
		for t := range n / 2 {
			w.acquire(0, t, 0, 2*t+1)
			w.release(0, t, 2*t+1, 2*t+2, model.Released, 1)
		}
	}},
	{name: "each grant as the previous lease ends", write: func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(0, t, t*1_000_000, t*1_000_000)
		}
	}},
	{name: "tainted tokens", write: func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(0, t, t, t)
			w.h.Taints = append(w.h.Taints, model.Taint{Token: uint64(t) + 1})
		}
	}},
	{name: "failing keys", want: Overlap, write: func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(t/2, t, t, t)
		}
	}},
	{name: "nothing but holders of one lock", want: Overlap, write: func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(0, t, t, t)
		}
	}},
	{name: "keys that only tokens put in order", write: func(w *shapeWriter, n int) {
		for t := range n {
			w.acquire(t, t, 0, openEnd)
		}
	}},
}

// A shapeWriter builds histories with leases of 1 ms. Its methods count tokens from 0.
type shapeWriter struct{ longWriter }

func (w *shapeWriter) add(op model.Op, key, token, called, returned int) {
	for key >= len(w.h.Keys) {
		w.h.Keys = append(w.h.Keys, fmt.Sprint("key-", len(w.h.Keys)))
	}
	op.Key = int32(key)
	op.Token = uint64(token) + 1
	op.Call.At, op.Return.At = int64(called), int64(returned)
	w.h.Ops = append(w.h.Ops, op)
}

func (w *shapeWriter) acquire(key, token, called, returned int) {
	w.add(model.Op{Kind: model.Acquire, Outcome: model.Granted, Lease: 1}, key, token, called, returned)
}

func (w *shapeWriter) release(key, token, called, returned int, o model.Outcome, tries uint8) {
	w.add(model.Op{Kind: model.Release, Outcome: o, Attempts: tries}, key, token, called, returned)
}

func (s *shape) history(n int) *model.History {
	w := &shapeWriter{}
	w.h.Header = model.Header{LaneRecorded: true}
	s.write(w, n)
	w.assignPositions()
	return &w.h
}

// TestShapes shows that Porcupine needs few steps for each operation, whatever the shape.
func TestShapes(t *testing.T) {
	for _, s := range shapes {
		c := New()
		for _, n := range []int{30, 3000} {
			c.Budget = int64(8 * n)
			r := c.Check(s.history(n))
			require.Equal(t, s.want, r.Property, "%s: %v", s.name, r)
			require.Equal(t, verdict(s.want == ""), r.Verdict, "%s: %v", s.name, r)
		}
	}
}
