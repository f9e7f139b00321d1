package mutants

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/checker/invariant"
	"ticketing/model/rule"
)

// A Label says what a mutant breaks. It follows from the text of the protocol, never from what the checks detect.
type Label string

// The labels. A mutant gets the first one that applies.
const (
	Other     Label = "other"     // it is not about pairing replies with requests: codec, API, checkers, simulator
	Rule      Label = "rule"      // it breaks a basic rule, which binds every client
	Guarantee Label = "guarantee" // it breaks another invariant, or a limit that the client declares in its traits
	Policy    Label = "policy"    // it changes only details that another client may decide differently
)

// parseLabel parses the value of a label field. Rule and Guarantee are followed by the ID of an invariant.
func parseLabel(text string) (l Label, id string, err error) {
	name, id, _ := strings.Cut(text, " ")
	l = Label(name)
	switch {
	case l == Rule && slices.Contains(invariant.IDs[:rule.NumBasic], id):
	case l == Guarantee && slices.Contains(invariant.IDs[:], id):
	case (l == Policy || l == Other) && id == "":
	default:
		return "", "", fmt.Errorf("label %q is not rule ID, guarantee ID, policy or other", text)
	}
	return l, id, nil
}

// Named reports whether the run that killed the mutant violated the invariant in its label.
func (r Result) Named() bool { return r.Kill.Broken&invariant.SetOf(r.Invariant) != 0 }

// A Tally counts results.
type Tally struct {
	Total  int
	Killed int // by a sweep or the model checker
	Named  int // killed by a run that reported the invariant in the mutant's label
}

// Count tallies the results of the mutants for which include returns true.
func Count(results []Result, include func(*Mutant) bool) (t Tally) {
	for _, r := range results {
		if !include(r.Mutant) {
			continue
		}
		t.Total++
		if r.Outcome != KilledBySweep && r.Outcome != KilledByExplore {
			continue
		}
		t.Killed++
		if r.Named() {
			t.Named++
		}
	}
	return t
}
