package checker

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
	"ticketing/sim/simtest/long"
)

// A server restarts after 3 s and hands out its tokens again. Until then the history is linearizable.
func TestExplanationStartsAtTheFirstViolation(t *testing.T) {
	s := testCase{text: `
		acquire c1 k 1@0 2@1 wait 0 granted 1 lease 5
		acquire c1 k 3@10 4@11 wait 0 granted 2 lease 5
		acquire c1 l 5@20 6@21 wait 0 granted 3 lease 5
		acquire c1 l 7@3000 8@3001 wait 0 granted 1 lease 5
		acquire c1 k 9@3010 10@3011 wait 0 granted 2 lease 5`}
	r := Check(s.history(t))
	require.EqualValues(t, 3001e6, r.At)
	require.Equal(t, 3, r.Witness[0], "the grant after the restart is blamed")
	for _, f := range r.Violations {
		require.GreaterOrEqual(t, f.At, r.At)
	}
}

// The oracle confirms that the reported instant ends the shortest prefix that is not linearizable.
func TestViolationTimeMatchesOracle(t *testing.T) {
	r := randomHistory{rng: rand.New(rand.NewPCG(1, 1))}
	var oracle oracle
	for range long.N(2_000, 10_000) {
		r.draw()
		got := Check(&r.h)
		if got.Verdict != Violation {
			continue
		}
		for at, want := range map[int64]Verdict{got.At - 1: Pass, got.At: Violation} {
			prefix := r.h
			prefix.Ops = slices.Clone(r.h.Ops)
			truncate(prefix.Ops, &r.h, model.Stamp{Seq: model.Never.Seq, At: at})
			v, _ := oracle.check(&prefix)
			require.Equal(t, want, v, "up to %d ns\n%s", at, text(&r.h))
		}
	}
}
