package checker

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
	"ticketing/model/history"
	"ticketing/sim/simtest/long"
)

// longHistory returns a linearizable history in which callers queue for a few keys. A fifth of the acquires and a
// fifth of the releases are Indeterminate.
func longHistory(grants, keys int) *model.History {
	w := longWriter{rng: rand.New(rand.NewPCG(uint64(grants), 1)), free: make([]int64, keys)}
	w.h.Header = model.Header{DriftPPM: 200, LaneRecorded: true}
	for k := range keys {
		w.h.Keys = append(w.h.Keys, fmt.Sprint("key-", k))
	}
	for i := range grants {
		w.grant(int32(i % keys))
	}
	w.assignPositions()
	return &w.h
}

type longWriter struct {
	rng   *rand.Rand
	h     model.History
	now   int64   // when the last grant began, nanoseconds
	free  []int64 // by key, when the last grant ended
	token uint64
}

const longLease = 1000 // milliseconds

// delay is a delay of up to a millisecond.
func (w *longWriter) delay() int64 { return 1 + w.rng.Int64N(1e6) }

// grant appends one acquire and its release.
func (w *longWriter) grant(key int32) {
	w.now = max(w.now, w.free[key]) + w.delay()
	w.token++
	acquire := model.Op{Kind: model.Acquire, Outcome: model.Granted, Key: key, Token: w.token, Lease: longLease}
	acquire.Call.At, acquire.Return.At = w.now-16*w.delay(), w.now+w.delay()
	release := model.Op{Kind: model.Release, Outcome: model.Released, Key: key, Token: w.token, Attempts: 1}
	release.Call.At = acquire.Return.At + w.delay()
	leaseEnd := w.now + longLease*1e6
	w.free[key] = release.Call.At + w.delay()
	switch w.rng.IntN(20) {
	case 0, 1, 2, 3: // the reply to the acquire is lost
		acquire.Outcome = model.Indeterminate
		acquire.Token, acquire.Lease = 0, 0
		w.free[key] = leaseEnd
	case 4, 5: // the reply to the release is lost
		release.Outcome = model.Indeterminate
	case 6, 7: // the release is lost
		release.Outcome, w.free[key] = model.Indeterminate, leaseEnd
	case 8: // the release is sent again
		release.Outcome, release.Attempts = model.NotFound, 2
	case 9: // the release comes too late
		release.Outcome, w.free[key] = model.NotFound, leaseEnd
		release.Call.At = leaseEnd
	}
	release.Return.At = max(release.Call.At, w.free[key]) + w.delay()
	w.h.Ops = append(w.h.Ops, acquire)
	if acquire.Token != 0 {
		w.h.Ops = append(w.h.Ops, release)
	}
}

// assignPositions gives all stamps their positions.
func (w *longWriter) assignPositions() {
	var stamps []*model.Stamp
	for i := range w.h.Ops {
		stamps = append(stamps, &w.h.Ops[i].Call, &w.h.Ops[i].Return)
	}
	slices.SortStableFunc(stamps, func(a, b *model.Stamp) int { return int(a.At - b.At) })
	for i, s := range stamps {
		s.Seq = int64(i)
	}
}

// addOverlap adds two holders of the first key at the end.
func addOverlap(h *model.History) {
	last := model.Stamp{}
	for i := range h.Ops {
		last = last.Later(h.Ops[i].Return)
	}
	last.At += 2 * longLease * 1e6
	for i := range int64(2) {
		op := model.Op{Kind: model.Acquire, Outcome: model.Granted, Token: 1<<40 + uint64(i), Lease: longLease}
		op.Call = model.Stamp{Seq: last.Seq + 2*i + 1, At: last.At + i}
		op.Return = model.Stamp{Seq: last.Seq + 2*i + 2, At: last.At + i}
		h.Ops = append(h.Ops, op)
	}
}

// Long histories need only a linear budget, whether or not they are linearizable.
func TestLongHistories(t *testing.T) {
	grants := long.N(2_000, 20_000)
	c := New()
	c.Budget = int64(3 * grants)
	for keys := 1; keys <= 3; keys++ {
		h := longHistory(grants, keys)
		r := c.Check(h)
		require.Equal(t, Pass, r.Verdict, "%v", r)
		addOverlap(h)
		r = c.Check(h)
		require.Equal(t, []any{Violation, Overlap}, []any{r.Verdict, r.Property}, "%v", r)
	}
}

// BenchmarkCheck checks a million operations.
func BenchmarkCheck(b *testing.B) {
	h := longHistory(550_000, 1)
	var text bytes.Buffer
	require.NoError(b, history.WriteText(&text, h))
	run := func(name string, check func() Result) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				require.Equal(b, Pass, check().Verdict)
			}
			b.ReportMetric(float64(b.N*len(h.Ops))/b.Elapsed().Seconds(), "operations/s")
		})
	}
	run("text", func() Result {
		h, err := history.Read(bytes.NewReader(text.Bytes()))
		require.NoError(b, err)
		return Check(h)
	})
	run("memory", func() Result { return Check(h) })
}
