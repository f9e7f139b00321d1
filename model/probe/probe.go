// Package probe implements coverage probes, after FoundationDB's CODE_PROBE.
//
// A probe counts a rare branch, fault or interleaving. A long sweep fails if a probe was never hit, because the
// simulations then no longer test what the probe stands for. The client core, the network, the cluster and the
// checkers all count with this package.
package probe

import (
	"slices"
)

// maxProbes bounds the probes of a program.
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

// Counts holds the number of hits of every probe. The zero value is ready to use. It is not safe for concurrent use.
type Counts struct {
	hits [maxProbes]uint64
}

// Hit counts one hit of p. It does nothing if c is nil, as it is outside simulations.
func (c *Counts) Hit(p Probe) {
	if c != nil {
		c.hits[p]++
	}
}

// Hits returns the number of hits of p.
func (c *Counts) Hits(p Probe) uint64 { return c.hits[p] }

// Add adds the hits of other to c.
func (c *Counts) Add(other *Counts) {
	for p, n := range other.hits[:len(names)] {
		c.hits[p] += n
	}
}

// Take returns the hits of every registered probe by name, including those with none, and resets c.
func (c *Counts) Take() map[string]uint64 {
	hits := make(map[string]uint64, len(names))
	for p, name := range names {
		hits[name] = c.hits[p]
	}
	*c = Counts{}
	return hits
}

// Attach calls v.SetProbes(c) if v has such a method. It serves owners of an interface value, such as a client core,
// of which only some implementations have probes.
func (c *Counts) Attach(v any) {
	if p, ok := v.(interface{ SetProbes(*Counts) }); ok {
		p.SetProbes(c)
	}
}
