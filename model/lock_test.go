package model_test

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/model"
)

func at(nanos int64) model.Stamp { return model.Stamp{Seq: math.MinInt64, At: nanos} }

// TestLock takes one step from a lock that is free, or held by token 5 until 30.
func TestLock(t *testing.T) {
	free := model.Lock{Now: at(10), Token: 5}
	held := model.Lock{Now: at(10), Until: at(30), Token: 5, Held: true}
	later := func(nanos int64) model.Lock { return model.Lock{Now: at(nanos), Token: 5} }
	granted := model.Lock{Now: at(10), Until: at(17), Token: 6, Held: true}
	impossible := model.Lock{}
	for _, c := range []struct {
		name     string
		lock     model.Lock
		effect   model.Effect
		token    uint64
		from, to int64
		want     model.Lock
	}{
		{"grant of a free lock", free, model.Grant, 6, 0, 10, granted},
		{"grant of a held lock", held, model.Grant, 6, 0, 99, impossible},
		{"grant of the same token", free, model.Grant, 5, 0, 99, impossible},
		{"grant of a lower token", free, model.Grant, 4, 0, 99, impossible},
		{"grant that returned before", free, model.Grant, 6, 0, 9, impossible},

		{"end by a release", held, model.End, 5, 12, 12, later(12)},
		{"end by a release that was called before the grant", held, model.End, 5, 9, 12, later(10)},
		{"end of the lease, before a release", held, model.End, 5, 99, 30, later(30)},
		{"end within the lease", held, model.End, 5, 99, 29, impossible},
		{"end that was over before the grant", held, model.End, 5, 9, 9, impossible},
		{"end of a free lock", free, model.End, 5, 12, 12, impossible},
		{"end of an earlier token", held, model.End, 4, 12, 12, impossible},
	} {
		step := model.Step{Effect: c.effect, Token: c.token, From: at(c.from), To: at(c.to), Previous: 5, Lease: 7}
		got, ok := c.lock.Step(&step)
		require.Equal(t, c.want != impossible, ok, c.name)
		if ok {
			require.Equal(t, c.want, got, c.name)
		} else {
			require.Equal(t, c.lock, got, c.name)
		}
	}
	_, ok := free.Step(&model.Step{Effect: model.Grant, Token: 7, Previous: 6, To: model.Never})
	require.False(t, ok, "a grant that follows another one")
	unending := model.Step{Effect: model.Grant, Token: 6, Previous: 5, To: model.Never, Lease: model.Unending}
	lock, _ := free.Step(&unending)
	require.Equal(t, model.Never, lock.Until)
	require.Panics(t, func() { free.Step(&model.Step{To: model.Never}) })
}

func TestLeaseFloor(t *testing.T) {
	h := model.Header{DriftPPM: 200}
	require.EqualValues(t, 999_800_000, h.LeaseFloor(1000))
	h.DriftPPM = 1_000_000
	require.Zero(t, h.LeaseFloor(1<<31-1))
}
