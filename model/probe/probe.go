// Package probe implements coverage probes, modeled on FoundationDB's CODE_PROBE.
//
// A probe counts how often a rare branch, fault or interleaving occurs. A long sweep fails if any probe is never hit,
// because that means the simulations no longer cover the case. The client core, the network, the cluster and the
// checkers all use probes.
package probe

import (
	"slices"
)

// maxProbes is the maximum number of probes a program can register.
const maxProbes = 512

// A Probe identifies one counter. Declare it with [New], in an unexported package-level variable.
type Probe uint16

// names is indexed by Probe. It changes only during package initialization.
var names []string

// New registers a probe. Call it only during package initialization. It panics if the name is taken, or if the program
// has more than 512 probes.
func New(name string) Probe {
	if slices.Contains(names, name) {
		panic("probe: duplicate name " + name)
	}
	if len(names) == maxProbes {
		panic("probe: too many probes")
	}
	names = append(names, name)
	return Probe(len(names) - 1)
}

// String returns the name under which p was registered.
func (p Probe) String() string { return names[p] }

// Counts holds a hit count for every probe. The zero value is ready to use. It is not safe for concurrent use.
type Counts struct {
	hits [maxProbes]uint64
}

// Hit increments p's count. It does nothing if c is nil, which is the case outside simulations.
func (c *Counts) Hit(p Probe) {
	if c != nil {
		c.hits[p]++
	}
}

// Hits returns the number of times p was hit.
func (c *Counts) Hits(p Probe) uint64 { return c.hits[p] }

// All yields every probe that was hit.
func (c *Counts) All(yield func(Probe) bool) {
	for p, n := range c.hits[:len(names)] {
		if n > 0 && !yield(Probe(p)) {
			return
		}
	}
}

// Add adds the counts in other to c.
func (c *Counts) Add(other *Counts) {
	for p, n := range other.hits[:len(names)] {
		c.hits[p] += n
	}
}

// Take returns the hit counts by probe name, including zero counts, and resets c.
func (c *Counts) Take() map[string]uint64 {
	hits := make(map[string]uint64, len(names))
	for p, name := range names {
		hits[name] = c.hits[p]
	}
	*c = Counts{}
	return hits
}

// Attach calls v.SetProbes(c) if v has that method, and does nothing otherwise. It is useful when only some
// implementations of an interface have probes.
func (c *Counts) Attach(v any) {
	if p, ok := v.(interface{ SetProbes(*Counts) }); ok {
		p.SetProbes(c)
	}
}
