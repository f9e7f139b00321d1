package explore

import (
	"crypto/sha256"
	"encoding/binary"
)

// fingerprint hashes the canonical encoding of a state.
func fingerprint(state []byte) uint64 {
	hash := sha256.Sum256(state)
	return binary.LittleEndian.Uint64(hash[:])
}

// visitedSet holds the states that a search has reached, by fingerprint.
type visitedSet struct {
	states map[uint64]stateInfo
	digest uint64 // sum of all fingerprints

	// depthBounded makes a state count as new if it is reached by a shorter path, because successors that were beyond
	// the depth limit may now be within it.
	depthBounded bool
}

type stateInfo struct {
	depth  uint16 // depth at which the state was last expanded
	onPath bool
}

// visitResult tells the search what to do with a state.
type visitResult uint8

const (
	expand visitResult = iota // its successors must be searched
	skip                      // it has already been searched
	cycle                     // it is on the current path
)

func newVisitedSet(depthBounded bool) visitedSet {
	return visitedSet{states: map[uint64]stateInfo{}, depthBounded: depthBounded}
}

// visit records that a state was reached at the given depth. If it returns expand, the state is now on the path.
func (v *visitedSet) visit(key uint64, depth int) visitResult {
	switch info, seen := v.states[key]; {
	case !seen:
		v.digest += key
	case info.onPath:
		return cycle
	case !v.depthBounded || int(info.depth) <= depth:
		return skip
	}
	v.states[key] = stateInfo{depth: uint16(depth), onPath: true}
	return expand
}

// leave takes the state at the given depth off the path.
func (v *visitedSet) leave(key uint64, depth int) { v.states[key] = stateInfo{depth: uint16(depth)} }
