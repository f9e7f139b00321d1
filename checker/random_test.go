package checker

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"ticketing/model"
	"ticketing/model/history"
	"ticketing/sim/simtest/long"
)

var (
	histories     = flag.Int("histories", 0, "how many random histories to check, if not the default")
	historiesSeed = flag.Uint64("histories-seed", 0, "seed of the random histories")
)

// TestRandomHistories compares the checker with the oracle on small random histories.
func TestRandomHistories(t *testing.T) {
	for part := range uint64(4) {
		t.Run(fmt.Sprint("part ", part), func(t *testing.T) {
			t.Parallel()
			r := randomHistory{rng: rand.New(rand.NewPCG(*historiesSeed, part))}
			// Short segments exercise segment boundaries, which small histories would not reach.
			checkers := []*Checker{New(), shortSegments(1), shortSegments(3)}
			var oracle oracle
			seen := map[any]int{}
			for range cmp.Or(*histories, long.N(4_000, 60_000)) / 4 {
				r.draw()
				want, acrossKeys := oracle.check(&r.h)
				scaled := r.scale(t)
				for _, c := range checkers {
					got := c.Check(scaled)
					if got.Verdict != want {
						require.Failf(t, "", "want %v, got %v\n%s%s", want, got, text(&r.h), text(scaled))
					}
					if acrossKeys {
						require.Contains(t, []string{TokenOrder, TokenUnique}, got.Property, text(&r.h))
					}
					seen[got.Property]++
				}
				requireSameUnreduced(t, &r.h)
				if want == Pass {
					seen[checkTimeouts(t, checkers, &oracle, r.h, *scaled)]++
				}
				seen[acrossKeys]++
				seen[decisiveField(&oracle, r.h, want)]++
				seen[r.h.Header]++
				for _, op := range r.h.Ops {
					kind := model.Op{Kind: op.Kind, Outcome: op.Outcome, Attempts: op.Attempts, Lane: op.Lane}
					kind.Token = min(op.Token, 1)
					seen[kind]++
					if op.Lane {
						seen[laneCaseOf(&r.h, &op)]++
					}
				}
			}
			if !long.On() {
				return // too few histories for the rarest kinds
			}
			// Every property or none; across keys or not; 4 headers; 20 kinds of operations; 4 lane cases; 2 fields.
			require.Equal(t, len(Properties)+1+2+4+20+4+2, len(seen))
			for what, n := range seen {
				require.Greater(t, n, 3, what)
			}
		})
	}
}

// decisiveField names the optional field of an acquire that turns h into a violation, or returns "".
func decisiveField(o *oracle, h model.History, v Verdict) string {
	passesWithout := func(erase func(*model.Op)) bool {
		h.Ops = slices.Clone(h.Ops)
		for i := range h.Ops {
			erase(&h.Ops[i])
		}
		got, _ := o.check(&h)
		return got == Pass
	}
	switch {
	case v == Pass:
	case passesWithout(func(op *model.Op) { op.Validity = 0 }):
		return "the reported validity"
	case passesWithout(func(op *model.Op) { op.WriteDelay = 0 }):
		return "the write time"
	}
	return ""
}

// laneCaseOf says at which stage of its grant a lane release starts.
func laneCaseOf(h *model.History, release *model.Op) string {
	acquire := h.Ops[slices.IndexFunc(h.Ops, func(op model.Op) bool {
		return op.Kind == model.Acquire && op.Key == release.Key && op.Token == release.Token
	})]
	switch {
	case acquire.Outcome != model.Granted:
		return "never delivered"
	case release.Call.Before(acquire.Return):
		return "before delivery"
	case laneReleaseCounts(h, release):
		return "after the caller's release"
	}
	return "while held"
}

// checkTimeouts turns on the rule for TimedOut in a history that is linearizable without it, and returns the violated
// property, if any. The rule may miss a violation, but must never report one that the oracle does not.
func checkTimeouts(t *testing.T, checkers []*Checker, o *oracle, h, scaled model.History) string {
	if !slices.ContainsFunc(h.Ops, func(op model.Op) bool { return op.Outcome == model.TimedOut }) {
		return ""
	}
	h.Header.CheckTimeouts = true
	scaled.Header.CheckTimeouts = true
	want, _ := o.check(&h)

	var got Result
	for _, c := range checkers {
		if got = c.Check(&scaled); got.Verdict != Pass && got.Verdict != want {
			require.Failf(t, "false alarm", "%v\n%s", got, text(&h))
		}
	}
	requireSameUnreduced(t, &h)
	return got.Property
}

// requireSameUnreduced checks that the reductions do not change Porcupine's verdict on the keys of h.
func requireSameUnreduced(t *testing.T, h *model.History) {
	c := New()
	require.NoError(t, c.start(h))
	c.analysis.runLinearPass()
	reduced := true
	for _, entries := range c.search.keys() {
		reduced = reduced && c.search.checkKey(entries) == porcupine.Ok
	}

	if unreduced := porcupine.CheckOperations(model.Lock(h.Header), h.Operations()); reduced != unreduced {
		require.Failf(t, "", "reduced: %v, unreduced: %v\n%s", reduced, unreduced, text(h))
	}
}

func shortSegments(n int) *Checker {
	c := New()
	c.search.segmentOps = n
	return c
}

// verdict is Pass or Violation.
func verdict(linearizable bool) Verdict {
	if linearizable {
		return Pass
	}
	return Violation
}

// randomHistory draws histories of up to seven operations on up to three keys, with every outcome.
type randomHistory struct {
	rng     *rand.Rand
	h       model.History
	last    model.Stamp
	open    []int // operations that have not returned
	granted []int // acquires that returned with a token, in the order of their returns
}

func (r *randomHistory) oneIn(n int) bool { return r.rng.IntN(n) == 0 }

func text(h *model.History) string {
	var b strings.Builder
	_ = history.WriteText(&b, h) // a Builder does not fail
	return b.String()
}

// scale returns an equivalent history with times, positions and tokens rescaled, often to their limits. Half of the
// time it also round-trips the history through a file.
func (r *randomHistory) scale(t *testing.T) *model.History {
	h := r.h
	h.Ops, h.Taints = slices.Clone(h.Ops), slices.Clone(h.Taints)
	leases := []uint32{1, 1 + r.rng.Uint32N(1e6), history.MillisMax / 8}[r.rng.IntN(3)]
	unit := int64(1 << 57)
	if h.Header.DriftPPM < history.DriftPPMMax {
		h.Header.DriftPPM = []uint32{0, 200, r.rng.Uint32N(1e6), 999_999}[r.rng.IntN(4)]
		unit = h.Header.LeaseFloor(leases)
	}
	first := []int64{0, -history.AtMax, history.AtMax - r.last.At*unit}[r.rng.IntN(3)]
	positions := []int64{-1, history.SeqMax - r.last.Seq}[r.rng.IntN(2)]
	tokens := []uint64{0, math.MaxUint64 - uint64(len(r.granted))}[r.rng.IntN(2)]
	for i := range h.Ops {
		op := &h.Ops[i]
		for _, s := range []*model.Stamp{&op.Call, &op.Return} {
			s.Seq, s.At = s.Seq+positions, s.At*unit+first
		}
		op.Lease *= leases
		op.Validity *= leases
		op.WriteDelay *= unit
		if op.Token > 0 {
			op.Token += tokens
		}
	}
	for i := range h.Taints {
		h.Taints[i].Token += tokens
	}
	if !r.oneIn(2) {
		return &h
	}
	var file bytes.Buffer
	require.NoError(t, history.WriteText(&file, &h))
	read, err := history.Read(&file)
	require.NoError(t, err)
	return read
}

// draw generates the next well-formed history.
func (r *randomHistory) draw() {
	for ok := false; !ok; ok = wellFormed(&r.h) {
		r.open = r.open[:0]
		r.granted = r.granted[:0]
		r.last = model.Stamp{}
		r.h = model.History{Keys: []string{"a", "b", "c"}[:1+max(0, r.rng.IntN(5)-2)], Ops: r.h.Ops[:0]}
		r.h.Header = model.Header{LaneRecorded: !r.oneIn(3), DriftPPM: 999_999} // a lease of 1 ms lasts 1 ns
		if r.oneIn(6) {
			r.h.Header.DriftPPM = history.DriftPPMMax
		}
		for size := 2 + r.rng.IntN(6); len(r.h.Ops) < size; {
			switch {
			case len(r.open) > 0 && r.rng.IntN(5) < 2:
				r.returnOne()
			case len(r.granted) > 0 && r.rng.IntN(5) < 3:
				r.callRelease()
			default:
				r.callAcquire()
			}
		}
		for len(r.open) > 0 {
			r.returnOne()
		}
		r.numberTokens()
	}
}

// wellFormed reports whether h is valid and each of its releases follows the acquire of its token.
func wellFormed(h *model.History) bool {
	return New().start(h) == nil
}

func (r *randomHistory) stamp() model.Stamp {
	r.last.Seq++
	r.last.At += int64(max(0, r.rng.IntN(4)-1))
	return r.last
}

func (r *randomHistory) call(op model.Op) {
	op.Call = r.stamp()
	r.open = append(r.open, len(r.h.Ops))
	r.h.Ops = append(r.h.Ops, op)
}

func (r *randomHistory) callAcquire() {
	op := model.Op{Kind: model.Acquire, Outcome: model.Granted, Key: int32(r.rng.IntN(len(r.h.Keys)))}
	if r.oneIn(3) {
		op.Outcome = []model.Outcome{model.TimedOut, model.Busy, model.NotSent, model.Indeterminate}[r.rng.IntN(4)]
	}
	if op.Outcome == model.Granted || op.Outcome == model.Indeterminate && r.oneIn(2) {
		op.Token, op.Lease = 1, uint32(1+r.rng.IntN(4))
	}
	op.Client = r.rng.Int32N(3)
	r.call(op)
}

// callRelease releases a grant, which it names by its index until tokens are known.
func (r *randomHistory) callRelease() {
	grant := r.granted[r.rng.IntN(len(r.granted))]
	isPendingGrant := func(i int) bool { return r.h.Ops[i].Outcome == model.Granted }
	pending := slices.IndexFunc(r.open, isPendingGrant)
	early := pending >= 0 && r.oneIn(8) // The client releases a grant before it delivers it.
	if early {
		grant = r.open[pending]
	}

	op := model.Op{Kind: model.Release, Outcome: model.Released, Key: r.h.Ops[grant].Key, Token: uint64(grant)}
	op.Client = r.h.Ops[grant].Client
	op.Attempts = 1
	op.Lane = early || r.oneIn(4) || r.h.Ops[grant].Outcome == model.Indeterminate && r.h.Header.LaneRecorded
	if r.oneIn(2) {
		op.Outcome = []model.Outcome{model.NotFound, model.NotFound, model.Indeterminate, model.NotSent}[r.rng.IntN(4)]
	}
	if r.oneIn(4) {
		op.Attempts = 2
	}
	if op.Outcome == model.NotSent {
		op.Attempts = 0
	}
	r.call(op)
}

func (r *randomHistory) returnOne() {
	at := r.rng.IntN(len(r.open))
	i := r.open[at]
	r.open = slices.Delete(r.open, at, at+1)
	op := &r.h.Ops[i]
	op.Return = r.stamp()
	if op.Kind == model.Acquire && op.Token != 0 {
		r.granted = append(r.granted, i)
		if r.oneIn(2) {
			op.WriteDelay = r.rng.Int64N(1 + op.Return.At - op.Call.At)
		}
		if r.oneIn(3) {
			op.Validity = uint32(1 + r.rng.IntN(8))
		}
	}
}

// numberTokens gives grants their tokens: in the order of their returns or of their calls, sometimes with a mistake.
func (r *randomHistory) numberTokens() {
	order := r.granted
	if r.oneIn(4) {
		slices.Sort(order)
	}
	if len(order) > 1 && r.oneIn(4) {
		i := r.rng.IntN(len(order) - 1)
		order[i], order[i+1] = order[i+1], order[i]
	}
	for i, grant := range order {
		r.h.Ops[grant].Token = uint64(i + 1)
	}
	if len(order) > 1 && r.oneIn(12) {
		r.h.Ops[order[1]].Token = r.h.Ops[order[0]].Token
	}
	for i := range r.h.Ops {
		if op := &r.h.Ops[i]; op.Kind != model.Acquire {
			op.Token = r.h.Ops[op.Token].Token
		}
	}
	if len(order) > 0 && r.oneIn(12) {
		forged := r.h.Ops[order[r.rng.IntN(len(order))]]
		r.h.Taints = []model.Taint{{Token: forged.Token, Key: forged.Key}}
	}
}
