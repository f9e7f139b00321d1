package explore

import (
	"sync"

	"github.com/cespare/xxhash/v2"
)

// fingerprint hashes the canonical encoding of a state.
func fingerprint(state []byte) uint64 {
	return xxhash.Sum64(state)
}

// A status says how far the search of a state has come.
type status uint8

const (
	unseen    status = iota // it has not been reached
	open                    // it is on the path of a worker
	truncated               // its successors have been searched, but some path reached the depth limit
	finished                // every path from it has been searched to its end
)

// A mark is what the search remembers about a state.
type mark struct {
	status status

	// milestones says how many of the last milestones of the scope's goal some path from a finished state passes.
	milestones uint8

	// height says how many steps the search has looked ahead from the state, at most MaxDepth. For a finished state it
	// is the length of the longest path from there, which Report.Depth needs when another path reaches the state. For a
	// truncated state it is the steps that were left until the depth limit, so a path that has more left must search
	// the state again.
	height uint16
}

const (
	shardCount = 256 // so many that workers rarely wait for each other
	pageSlots  = 256
)

// visitedSet maps fingerprints to marks. It is safe for concurrent use, and the zero value is empty.
//
// A large set takes 15 to 20 bytes a state: a slot has 12 bytes, and between 64% and 80% of them are used. Unlike a Go
// map, it keeps its memory when it grows, so there is no peak and no garbage.
type visitedSet struct {
	shards [shardCount]shard

	growing sync.Mutex // guards moved; acquired after the lock of a shard
	moved   []slot     // scratch space for the contents of a growing shard
}

// A shard is a hash table with linear probing. The low half of a fingerprint selects the shard, the high half the slot.
type shard struct {
	mu    sync.Mutex
	pages []*[pageSlots]slot
	used  int
}

// A slot is empty if its status is unseen.
type slot struct {
	high, low uint32 // the fingerprint; a uint64 would pad the slot to 16 bytes
	mark      mark
}

// visit adds the state with the fingerprint fp to the set as open, unless it is there already. It returns the mark that
// the state had before, whose status is unseen if the state is new.
func (v *visitedSet) visit(fp uint64) mark {
	s := &v.shards[fp%shardCount]
	s.mu.Lock()
	defer s.mu.Unlock()
	if 5*s.used >= 4*pageSlots*len(s.pages) { // The shard is 80% full.
		v.grow(s)
	}

	high, low := uint32(fp>>32), uint32(fp)
	at := s.find(high, low)
	old := at.mark
	if old.status == unseen {
		*at = slot{high: high, low: low, mark: mark{status: open}}
		s.used++
	}
	return old
}

// update replaces the mark of a state that has been visited.
func (v *visitedSet) update(fp uint64, m mark) {
	s := &v.shards[fp%shardCount]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.find(uint32(fp>>32), uint32(fp)).mark = m
}

// grow enlarges s by a quarter. The caller must hold its lock.
func (v *visitedSet) grow(s *shard) {
	v.growing.Lock()
	defer v.growing.Unlock()

	v.moved = v.moved[:0]
	for _, page := range s.pages {
		v.moved = append(v.moved, page[:]...)
		clear(page[:])
	}
	for range max(1, len(s.pages)/4) {
		s.pages = append(s.pages, new([pageSlots]slot))
	}
	for _, old := range v.moved {
		if old.mark.status != unseen {
			*s.find(old.high, old.low) = old
		}
	}
}

// find returns the slot that holds a fingerprint, or else the empty slot where it belongs.
func (s *shard) find(high, low uint32) *slot {
	size := uint64(len(s.pages)) * pageSlots
	start := uint64(high) * size >> 32 // This scales high from [0, 2³²) to [0, size) without a division.
	for i := start; ; i++ {
		if i == size {
			i = 0
		}
		at := &s.pages[i/pageSlots][i%pageSlots]
		if at.mark.status == unseen || at.high == high && at.low == low {
			return at
		}
	}
}
