package sweep

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ticketing/sim"
)

// If one batch is slow, the other workers run only a bounded distance ahead, and the total waits for it.
func TestWorkersWaitForASlowBatch(t *testing.T) {
	for _, interrupt := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			all := Range{To: 1000}
			s := &scheduler{Seeds: all, Workers: 2, batchSeeds: 1, unassigned: all}
			s.ahead, s.changed.L = map[uint64]outcome{}, &s.mu
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()

			var slow Range
			require.True(t, s.assign(ctx, &slow))
			go func() {
				for seeds := (Range{}); s.assign(ctx, &seeds); seeds = (Range{}) {
					s.record(seeds.From, outcome{sum: Sum{Seeds: seeds.Len()}})
				}
			}()
			synctest.Wait()
			require.Len(t, s.ahead, 2*batchesAheadMax)
			require.Zero(t, s.total.Seeds)

			if interrupt { // The test deadlocks if the other worker keeps waiting.
				cancel()
				require.False(t, s.assign(ctx, &slow))
				return
			}
			s.record(slow.From, outcome{sum: Sum{Seeds: slow.Len()}})
			synctest.Wait()
			require.Equal(t, all.Len(), s.total.Seeds)
		})
	}
}

func TestContinuedSweepHasTheSameBatches(t *testing.T) {
	batches := func(done uint64) (all []Range) {
		s := &scheduler{batchSeeds: 8, unassigned: Range{From: 5, To: 305}}
		s.Seeds, s.Done.Seeds = s.unassigned, done
		for seeds := s.nextBatch(); seeds.Len() > 0; seeds = s.nextBatch() {
			all = append(all, seeds)
		}
		return all
	}
	want := batches(0)
	for done := uint64(0); len(want) > 0; done++ {
		require.Equal(t, want, batches(done))
		if want[0].From++; want[0].Len() == 0 {
			want = want[1:]
		}
	}
	require.Empty(t, batches(300))
}

// Otherwise the counts would depend on which worker runs the next batch, and on whether the sweep is stopped first.
func TestBatchCountsOnlyItsOwnProbes(t *testing.T) {
	w := newBatchRunner(correct.client, "")
	defer w.close()
	spec, err := w.primary.Spec(contended)
	require.NoError(t, err)
	b := batch{Spec: spec, Seeds: Range{To: 1}}
	want, err := w.run(b)
	require.NoError(t, err)

	_, err = w.primary.Run(7, sim.Config{Spec: spec})
	require.NoError(t, err)
	got, err := w.run(b)
	require.NoError(t, err)
	require.Equal(t, want.Probes, got.Probes)
}
