package demux

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A pile-up is 32 cancelled acquires, or half of MaxAcquires if that is less (rule cancel-grace).
func TestPileUpSize(t *testing.T) {
	for maxAcquires, size := range map[int]OpID{1: 1, 2: 1, 5: 3, 62: 31, 64: 32, 1024: 32} {
		h := newHarness(t, Options{MaxAcquires: maxAcquires})
		require.False(t, h.m.IsPaused())
		h.connect()
		for op := range size {
			require.False(t, h.m.IsPaused(), "%d of %d", op, maxAcquires)
			h.acquire(1+op, "k", 0)
			h.wroteAll(1)
			h.cancel(1 + op)
		}
		require.True(t, h.m.IsPaused(), maxAcquires)
	}
}
