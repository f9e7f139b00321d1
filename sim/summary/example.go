package summary

import "cmp"

// An Example identifies a run that hit a coverage probe.
type Example struct {
	Seed   uint64 `json:"seed"`
	Steps  int64  `json:"steps"`
	Failed bool   `json:"failed,omitempty"`
}

// Better reports whether e is a better illustration of a probe than other. The shorter run is better, and ties go to
// the lower seed. A run that passes beats any that fails, because a failing run is shown only up to its failure, which
// may precede the hit.
func (e Example) Better(other Example) bool {
	if e.Failed != other.Failed {
		return other.Failed
	}
	return cmp.Or(cmp.Compare(e.Steps, other.Steps), cmp.Compare(e.Seed, other.Seed)) < 0
}

// Examples maps the name of each coverage probe that was hit to its best [Example].
type Examples map[string]Example

// Add offers an example for the named probe. It allocates the map if necessary.
func (all *Examples) Add(name string, e Example) {
	if *all == nil {
		*all = Examples{}
	}
	if best, ok := (*all)[name]; !ok || e.Better(best) {
		(*all)[name] = e
	}
}
