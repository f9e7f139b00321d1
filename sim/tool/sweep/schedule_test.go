package sweep

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// chunksOf returns the chunks that a shard would run.
func chunksOf(seeds Range, shard Shard, batch uint64) (chunks []Range) {
	s := scheduler{Options: Options{Seeds: seeds, Shard: shard}, batchSeeds: batch, remaining: seeds}
	for t := s.nextTask(); t != nil; t = s.nextTask() {
		chunks = append(chunks, t.unassigned)
		t.unassigned = Range{}
	}
	return chunks
}

func TestEverySweepSpreadsOverAllShards(t *testing.T) {
	for _, batch := range []uint64{1, 3, batchSeeds} {
		for _, n := range []uint64{8, 30, 200, 10_000, 300_000} {
			seeds := Range{From: 77, To: 77 + n}
			var all Ranges
			var total uint64
			for i := range uint64(8) {
				var own Ranges
				for _, c := range chunksOf(seeds, Shard{Number: i, Count: 8}, batch) {
					require.LessOrEqual(t, c.len(), chunkBatches*batch, "a slow client has small checkpoints")
					own.add(c)
				}
				require.InEpsilon(t, n, 8*own.Seeds(), 0.21, "shard %d of %d seeds", i, n)
				total += own.Seeds()
				all.add(own...)
			}
			require.Equal(t, Ranges{seeds}, all)
			require.Equal(t, n, total)
		}
	}
}

func TestShardKeepsItsSeedsWhenSweepIsExtended(t *testing.T) {
	shard := Shard{Number: 5, Count: 8}
	short := chunksOf(Range{To: 1024}, shard, batchSeeds)
	require.Equal(t, short, chunksOf(Range{To: 1 << 20}, shard, batchSeeds)[:len(short)])
}
