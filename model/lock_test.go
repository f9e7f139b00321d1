package model_test

import (
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"ticketing/model"
)

func granted(token uint64, leaseMillis uint32) model.Op {
	return model.Op{Kind: model.Acquire, Outcome: model.Granted, Token: token, Lease: leaseMillis}
}

func acquire(o model.Outcome) model.Op { return model.Op{Kind: model.Acquire, Outcome: o} }

func release(token uint64, o model.Outcome) model.Op {
	return model.Op{Kind: model.Release, Outcome: o, Token: token}
}

// linearizable checks operations that run one after another. Each takes 1 ms, and 1 ms passes between them.
func linearizable(ops ...model.Op) bool {
	at := func(ms int) model.Stamp { return model.Stamp{Seq: int64(ms), At: int64(ms) * 1e6} }
	for i := range ops {
		ops[i].Call, ops[i].Return = at(2*i), at(2*i+1)
	}
	h := model.History{Header: model.Header{LaneRecorded: true, CheckTimeouts: true}, Ops: ops}
	return porcupine.CheckOperations(model.Lock(h.Header), h.Operations())
}

var first, second = granted(1, 100), granted(2, 100)

func TestMutualExclusion(t *testing.T) {
	require.False(t, linearizable(first, second))
	require.True(t, linearizable(first, release(1, model.Released), second))

	onOtherKey := second
	onOtherKey.Key = 1
	require.True(t, linearizable(first, onOtherKey))
}

func TestLaneReleaseOnlyEndsAGrantThatNobodyReliesOn(t *testing.T) {
	late := first
	late.Outcome = model.Indeterminate
	for _, outcome := range []model.Outcome{model.Released, model.Indeterminate} {
		lane := release(1, outcome)
		lane.Lane = true
		require.True(t, linearizable(late, lane, second))
		require.True(t, linearizable(first, release(1, model.NotSent), lane, second))
		require.False(t, linearizable(first, lane, second))
		require.False(t, linearizable(first, lane, lane, second))
		require.False(t, linearizable(first, lane, second, release(1, model.Indeterminate)))
		require.False(t, linearizable(first, lane, release(1, model.NotFound)))
	}
}

func TestTokensIncrease(t *testing.T) {
	require.False(t, linearizable(second, release(2, model.Released), first))
	require.False(t, linearizable(first, release(1, model.Released), first))
}

func TestLeases(t *testing.T) {
	require.False(t, linearizable(granted(1, 4), second))
	require.True(t, linearizable(granted(1, 3), second))
	require.False(t, linearizable(granted(1, 4), release(1, model.NotFound)))
	require.True(t, linearizable(granted(1, 3), release(1, model.NotFound)))
	require.True(t, linearizable(granted(1, 1), acquire(model.Busy), release(1, model.Released)),
		"a lease may last longer")
}

func TestLeaseCountsFromTheWrite(t *testing.T) {
	late := granted(1, 3)
	late.WriteDelay = 1
	require.False(t, linearizable(late, second))
	require.True(t, linearizable(late, acquire(model.Busy), second))
}

func TestReportedValidityCounts(t *testing.T) {
	overstated := granted(1, 3)
	overstated.Validity = 4
	require.False(t, linearizable(overstated, second))
	require.True(t, linearizable(overstated, release(1, model.Indeterminate), second))

	understated := granted(1, 4)
	understated.Validity = 3
	require.False(t, linearizable(understated, second), "the lease still counts")
}

func TestOnlyTheHolderReleases(t *testing.T) {
	require.False(t, linearizable(first, release(1, model.Released), release(1, model.Released)))
	require.False(t, linearizable(granted(1, 1), second, release(1, model.Released)))
	require.False(t, linearizable(granted(1, 1), second, release(1, model.Indeterminate), granted(3, 1)))
}

func TestTimedOutNeedsAHolder(t *testing.T) {
	require.False(t, linearizable(acquire(model.TimedOut)))
	require.False(t, linearizable(acquire(model.NotSent), acquire(model.TimedOut)))
	require.False(t, linearizable(first, release(1, model.Released), acquire(model.TimedOut)))
	require.True(t, linearizable(first, acquire(model.TimedOut)))
}

func TestIndeterminateMayHaveSucceeded(t *testing.T) {
	require.True(t, linearizable(first, release(1, model.Indeterminate), second))
	require.True(t, linearizable(acquire(model.Indeterminate), acquire(model.TimedOut)))
}

func TestIndeterminateMayHaveFailed(t *testing.T) {
	require.True(t, linearizable(first, release(1, model.Indeterminate), release(1, model.Released)))
	require.True(t, linearizable(acquire(model.Indeterminate), first))
}

func TestIndeterminateMayTakeEffectAfterItsReturn(t *testing.T) {
	require.True(t, linearizable(first, release(1, model.Indeterminate), acquire(model.TimedOut), second))
	require.False(t, linearizable(first, second, release(1, model.Indeterminate)), "but not before its call")
}

func TestLeaseFloor(t *testing.T) {
	h := model.Header{DriftPPM: 200}
	require.EqualValues(t, 999_800_000, h.LeaseFloor(1000))
	h.DriftPPM = 1_000_000
	require.Zero(t, h.LeaseFloor(1<<31-1))
}
