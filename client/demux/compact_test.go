package demux

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A table is replaced once it has more slots than the acquires can need, and uses less than a quarter of them.
func TestWhenTablesAreCompacted(t *testing.T) {
	const acquiresMax = 4
	for _, tc := range []struct {
		peak, left int // entries; a table also has a slot 0
		compacted  bool
	}{
		{2*acquiresMax - 1, 0, false},
		{2 * acquiresMax, 0, true},
		{39, 10, false},
		{40, 10, true},
	} {
		m, err := New(Options{Addrs: []string{"a:1"}, MaxAcquires: acquiresMax})
		require.NoError(t, err)
		for token := range uint64(tc.peak) {
			m.promised.add("k", 1+token, Never)
			m.unreleased.add("k", 1+token, Never)
			m.pending.arm(m.pending.add(releases, "k", 1+token), Never)
		}
		for token := range uint64(tc.peak - tc.left) {
			m.promised.remove("k", 1+token)
			m.unreleased.remove("k", 1+token)
			m.pending.drop(m.pending.findRelease("k", 1+token))
		}
		m.unreleased.forgottenUntil = second
		before := m.AppendState(0, nil)

		m.compact()
		require.Equal(t, before, m.AppendState(0, nil), "%+v", tc)
		for _, slots := range []int{
			len(m.promised.grants.slots), len(m.unreleased.grants.slots), len(m.pending.reqs.slots),
		} {
			require.Equal(t, tc.compacted, slots <= 1+tc.left, "%+v", tc)
		}
	}
}

// Calls that pile up on one release are compacted too, and those that remain still get its result.
func TestCompactionKeepsCalls(t *testing.T) {
	const calls = 20
	h := newHarness(t, Options{MaxAcquires: 1})
	h.connect()
	for op := range OpID(calls) {
		h.release(1+op, "k", 5)
	}
	h.wroteAll(1)
	for op := range OpID(calls - 2) {
		h.cancel(1 + op)
	}
	require.Less(t, len(h.m.pending.calls.slots), calls)

	h.got = nil
	h.recv(1, "released k, token 5")
	h.want("ended k 5 released", "19 released tries 1", "20 released tries 1")
}

// The buffer for a step's effects is reused, unless a burst has made it large.
func TestLargeEffectsAreFreed(t *testing.T) {
	for calls, isKept := range map[int]bool{1: true, 100: false} {
		m, err := New(Options{Addrs: []string{"a:1"}, MaxAcquires: 2})
		require.NoError(t, err)
		for op := range OpID(calls) {
			m.Step(0, &Input{Kind: InputRelease, Op: 1 + op, Key: "k", Token: 5})
		}

		effects := m.Step(Never-1, &Input{Kind: InputTick})
		require.True(t, slices.ContainsFunc(effects, func(e Effect) bool { return e.Op == OpID(calls) }))
		require.Equal(t, isKept, m.effects != nil)
	}
}
