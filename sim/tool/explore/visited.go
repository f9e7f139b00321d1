package explore

import (
	"sync"

	"github.com/cespare/xxhash/v2"
)

// fingerprint hashes the canonical encoding of a state.
func fingerprint(state []byte) uint64 {
	return xxhash.Sum64(state)
}

// A status records how far a state has been searched.
type status uint8

const (
	unseen    status = iota // not yet reached
	open                    // on some worker's current path
	truncated               // successors searched, but some path hit the depth limit
	finished                // all outgoing paths searched to the end
)

// A mark is the information stored for each visited state.
type mark struct {
	status status

	// milestones tracks how much of the scope's goal is reachable from this state. A value of n means that some path
	// from here contains the goal's last n events, in order. It is valid only for finished states. See goalListener.
	milestones uint8

	// height is the number of steps searched beyond this state, at most MaxDepth. Its meaning depends on the status:
	//
	//   - finished: height is the length of the longest path from the state. When another path reaches the state,
	//     Report.Depth can be updated without searching again.
	//   - truncated: height is the number of steps that remained before the depth limit. If another path arrives with
	//     more steps remaining, the state must be searched again.
	height uint16
}

const (
	shardCount = 256 // enough to make lock contention rare
	pageSlots  = 256
)

// visitedSet maps fingerprints to marks. It is safe for concurrent use, and the zero value is empty.
//
// A large set uses 15 to 20 bytes per state: slots are 12 bytes, and the load factor is between 64% and 80%. Unlike a
// Go map, the set reuses its existing memory when it grows, which avoids memory spikes and garbage.
type visitedSet struct {
	shards [shardCount]shard

	growing sync.Mutex // guards moved; acquired after shard.mu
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

// visit adds a fingerprint to the set and marks it as open, unless it is already present. It returns the fingerprint's
// previous mark. For a new fingerprint, the returned mark has the status "unseen".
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

// update replaces the mark of a previously visited state.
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
	start := uint64(high) * size >> 32 // Scale high from [0, 2³²) to [0, size) without dividing.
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
