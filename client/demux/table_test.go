package demux

import (
	"sort"
	"testing"

	"github.com/stretchr/testify/require"

	"ticketing/client/wire"
)

// An index behaves like a list of pairs. The key range is small, to force collisions.
func TestIndexAgainstList(t *testing.T) {
	choose := splitmix(1)
	var x index
	var pairs []cell
	for range 20000 {
		if len(pairs) > 0 && choose(2) == 0 {
			i := choose(len(pairs))
			x.remove(pairs[i].key, pairs[i].slot)
			pairs = append(pairs[:i], pairs[i+1:]...)
		} else {
			p := cell{uint64(1 + choose(30)), int32(choose(1 << 30))}
			x.insert(p.key, p.slot)
			pairs = append(pairs, p)
		}
		key := uint64(1 + choose(30))
		var want, got []int
		for _, p := range pairs {
			if p.key == key {
				want = append(want, int(p.slot))
			}
		}
		for i := x.first(key); i >= 0; i = x.next(key, i) {
			got = append(got, int(x.at(i)))
		}
		sort.Ints(want)
		sort.Ints(got)
		require.Equal(t, want, got)
	}
	require.Equal(t, len(pairs), x.n)
	require.Negative(t, x.first(0), "zero finds a free cell")
}

// The top of the heap is the minimum that a linear scan finds.
func TestEarliestAgainstScan(t *testing.T) {
	choose := splitmix(2)
	var p pending
	var slots []int32
	at := map[int32]Time{}
	for i := range 5000 {
		switch choose(4) {
		case 0, 1:
			slot := p.add(side(choose(2)), "k", uint64(i+1))
			slots = append(slots, slot)
			at[slot] = Time(choose(100))
			p.arm(slot, at[slot])
		case 2:
			if len(slots) > 0 {
				slot := slots[choose(len(slots))]
				at[slot] = Time(choose(100))
				p.arm(slot, at[slot])
			}
		case 3:
			if len(slots) > 0 {
				j := choose(len(slots))
				delete(at, slots[j])
				p.drop(slots[j])
				slots = append(slots[:j], slots[j+1:]...)
			}
		}
		want := Never
		for _, v := range at {
			want = min(want, v)
		}
		require.Equal(t, want, p.earliest())
	}
}

// The order does not depend on slots, or states with equal encodings would behave differently.
func TestTimerTieBreak(t *testing.T) {
	var p pending
	first, second := p.add(acquires, "k", 8), p.add(acquires, "k", 9)
	p.drop(first)
	p.drop(second) // The slots are reused in reverse.
	a := p.add(acquires, "k", 1)
	b := p.add(acquires, "k", 2)
	c := p.add(releases, "k", 3)
	p.arm(b, 5)
	p.arm(a, 5)
	p.arm(c, 5)
	for _, want := range []int32{c, a, b} {
		require.Equal(t, want, p.timers[0].slot)
		p.drop(want)
	}
	require.Equal(t, Never, p.earliest())
}

func TestRequeueRestoresArrival(t *testing.T) {
	var p pending
	var slots []int32
	for i := range 5 {
		slots = append(slots, p.add(acquires, "k", uint64(i+1)))
	}
	for _, s := range slots[:3] {
		p.take(s, 1, 0, Never)
	}
	require.Equal(t, slots[3], p.queue.head(acquires))
	p.drop(slots[1])
	p.putBack(slots[2])
	p.putBack(slots[0])
	require.Zero(t, p.reqs.at(slots[0]).gen, "the state must not depend on which connection failed to send it")
	p.rebuildQueues()
	var order []int32
	for s := p.queue.head(acquires); s != 0; s = p.queue.next(s) {
		order = append(order, s)
	}
	require.Equal(t, []int32{slots[0], slots[2], slots[3], slots[4]}, order)
}

// A write result for a settled request does not affect the request that has reused its slot.
func TestReusedSlotIsNotTheOldFrame(t *testing.T) {
	h := newHarness(t, Options{})
	h.connect()
	h.acquire(1, "k", 100)
	h.wantWrite(1, "acquire k, owner 2, wait 1 s, lease 9 s")
	h.recv(1, "granted k, token 7, owner 2") // before the write finishes
	h.acquire(2, "k", 100)                   // takes the slot
	h.wantComplete(1, "granted token 7 lease 9000")
	h.wroteAll(1)
	h.wantWrite(1, "acquire k, owner 3, wait 1 s, lease 9 s")
	h.wrote(1, 0)
	h.want("close 1 torn")
	h.cancel(2)
	h.wantComplete(2, "not-sent cancelled")
	h.wantIdle()
}

// A key is found even at the end of a long probe sequence.
func TestIndexCollisions(t *testing.T) {
	x := index{cells: make([]cell, 256)}
	for key := uint64(1); x.n < 100; key++ {
		if x.home(key) == len(x.cells)-1 { // the last cell, so that the sequence also wraps around
			x.insert(key, 1)
			require.GreaterOrEqual(t, x.first(key), 0, "%d colliding keys", x.n)
		}
	}
}

// A release is found whichever cell of the index its token occupies.
func TestReleasing(t *testing.T) {
	for token := uint64(1); token <= 100; token++ {
		var p pending
		p.add(releases, "k", token)
		require.True(t, p.releasing(token))
		require.False(t, p.releasing(token+1))
	}
}

// Once the release of an orphan is answered, its timer no longer asks for a tick.
func TestAnsweredOrphanHasNoTimer(t *testing.T) {
	m, err := New(smallOptions())
	require.NoError(t, err)
	m.lane.add(m, "k", 7, 0)
	require.True(t, m.appendLane(&conn{gen: 1}))
	require.NotEqual(t, Never, m.Deadline())

	require.True(t, m.lane.acknowledge(m, 1, &wire.Message{Op: wire.OpReleased, Key: []byte("k"), Token: 7}))
	require.Equal(t, Never, m.Deadline())
}
