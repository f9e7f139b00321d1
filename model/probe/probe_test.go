package probe

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

// emptyRegistry gives a test a registry of its own.
func emptyRegistry(t *testing.T) {
	saved := names
	names = nil
	t.Cleanup(func() { names = saved })
}

func TestNewRejectsDuplicate(t *testing.T) {
	emptyRegistry(t)
	New("a")
	require.Panics(t, func() { New("a") })
}

func TestNewIsBounded(t *testing.T) {
	emptyRegistry(t)
	var counts Counts
	for i := range maxProbes {
		counts.Hit(New(strconv.Itoa(i)))
	}
	require.Panics(t, func() { New("one too many") })
}

func TestTakeResets(t *testing.T) {
	emptyRegistry(t)
	var counts Counts
	counts.Hit(New("a"))
	require.Equal(t, map[string]uint64{"a": 1}, counts.Take())
	require.Equal(t, map[string]uint64{"a": 0}, counts.Take())
}

func TestNilCountsIgnoresHits(t *testing.T) {
	emptyRegistry(t)
	var counts *Counts
	require.NotPanics(t, func() { counts.Hit(New("a")) })
}

type owner struct{ counts *Counts }

func (o *owner) SetProbes(c *Counts) { o.counts = c }

func TestAttach(t *testing.T) {
	var counts Counts
	var o owner
	counts.Attach(&o)
	require.Same(t, &counts, o.counts)
	require.NotPanics(t, func() { counts.Attach(nil) })
}
