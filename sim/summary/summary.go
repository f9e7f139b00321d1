// Package summary counts what simulations have tested: operations, faults, histories, and the rules that they have
// exercised. Summaries add up in any order.
package summary

import (
	"encoding/json"
	"fmt"
	"slices"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
)

// A Summary says what one or more runs tested. The zero value is the summary of no runs.
//
// In JSON it is an object with a member for each [Section], which maps names to counts and omits zeros, and the
// member "scorecard".
type Summary struct {
	Scorecard Scorecard
	Table     [numSections][countsMax]uint64 // see [Summary.Counts]
}

// countsMax bounds the counts of a section. That of faults has the most.
const countsMax = fault.NumGroups

// A Section is a group of counts in a [Summary].
type Section uint8

// The sections.
const (
	// SimulatedTime has one count, in milliseconds. It has room for 500 million years.
	SimulatedTime Section = iota
	// Operations counts the operations in the histories by outcome.
	Operations
	// Faults counts faults by group, whether they were injected or arose from the schedule and from other faults.
	Faults
	// Histories counts histories by the verdict of the linearizability check.
	Histories
	// FaultyServer counts the runs of scenarios whose server breaks an assumption on purpose. The first count has those
	// in which the checker caught it, and the second the rest: not every run gives the server an opportunity.
	FaultyServer
	numSections
)

// The names of some counts.
const (
	linearizable = "linearizable"
	vacuous      = "vacuous"            // it passes, but has no grant that could have exposed a violation
	expected     = "expected-violation" // its server has broken an assumption on purpose
	caught       = "caught"
	notObserved  = "not-observed"
)

// sections has the name of each section and of its counts, in the order of presentation.
var sections = [numSections]struct {
	name   string
	counts []string
}{
	SimulatedTime: {"simulated_time", []string{"ms"}},
	Operations:    {"operations", namesOf(model.Granted, model.NotFound)},
	Faults:        {"faults", namesOf(0, fault.Group(fault.NumGroups-1))},
	Histories: {"histories", []string{
		linearizable, vacuous, expected,
		string(checker.Violation), string(checker.Unknown), string(checker.Invalid), string(checker.InternalError),
	}},
	FaultyServer: {"cheating", []string{caught, notObserved}},
}

// namesOf returns the names of the values of an enumeration from first to last.
func namesOf[E ~uint8](first, last E) (names []string) {
	for e := first; e <= last; e++ {
		names = append(names, fmt.Sprint(e))
	}
	return names
}

// A Run is what [Of] summarizes.
type Run struct {
	Seed       uint64
	Length     trace.Time
	Invariants invariant.Set // those that were checked
	Score      invariant.Score
	History    *model.History
	Checked    *checker.Result // the verdict on History; nil if that was not checked
	Probes     *probe.Counts

	FaultyServer bool // the scenario lets the server break an assumption
	Caught       bool // the run has failed with that assumption
}

// Of returns the summary of one run.
func Of(r *Run) Summary {
	s := Summary{Scorecard: scorecardOf(r.Seed, r.Invariants, r.Score)}
	s.Table[SimulatedTime][0] = uint64(r.Length.Milliseconds())
	for i := range r.History.Ops {
		if outcome := r.History.Ops[i].Outcome; outcome != 0 { // a faulty core can return without an outcome
			s.Table[Operations][outcome-model.Granted]++
		}
	}
	for f := range fault.Fault(fault.Num) {
		for _, g := range f.Groups() {
			s.Table[Faults][g] += r.Probes.Hits(f.Probe())
		}
	}

	switch {
	case r.Checked == nil:
	case r.Checked.Verdict == checker.Pass && r.Checked.Grants == 0:
		s.count(Histories, vacuous)
	case r.Checked.Verdict == checker.Pass:
		s.count(Histories, linearizable)
	case r.Checked.Verdict == checker.Violation && r.Caught:
		s.count(Histories, expected)
	default:
		s.count(Histories, string(r.Checked.Verdict))
	}

	if r.Caught {
		s.count(FaultyServer, caught)
	} else if r.FaultyServer {
		s.count(FaultyServer, notObserved)
	}
	return s
}

func (s *Summary) count(section Section, name string) {
	s.Table[section][slices.Index(sections[section].counts, name)]++
}

// Add adds other to s. Addition is commutative and associative.
func (s *Summary) Add(other *Summary) {
	s.Scorecard.add(&other.Scorecard)
	for section := range s.Table {
		for i, n := range &other.Table[section] {
			s.Table[section][i] += n
		}
	}
}

// A Count is one number of a [Summary].
type Count struct {
	Name string
	N    uint64
}

// Counts returns the counts of a section, including zeros, and their total.
func (s *Summary) Counts(section Section) (counts []Count, total uint64) {
	for i, name := range sections[section].counts {
		counts = append(counts, Count{Name: name, N: s.Table[section][i]})
		total += s.Table[section][i]
	}
	return counts, total
}

const scorecardMember = "scorecard"

// MarshalJSON encodes s as described at [Summary].
func (s Summary) MarshalJSON() ([]byte, error) {
	members := map[string]any{scorecardMember: s.Scorecard}
	for section, names := range sections {
		counts := map[string]uint64{}
		for i, name := range names.counts {
			if n := s.Table[section][i]; n > 0 {
				counts[name] = n
			}
		}
		members[names.name] = counts
	}
	return json.Marshal(members)
}

// UnmarshalJSON decodes the output of MarshalJSON. It ignores counts that only other builds have.
func (s *Summary) UnmarshalJSON(data []byte) error {
	var members map[string]json.RawMessage
	err := json.Unmarshal(data, &members)
	decode := func(member string, into any) {
		if err == nil && members[member] != nil {
			err = json.Unmarshal(members[member], into)
		}
	}

	decode(scorecardMember, &s.Scorecard)
	for section, names := range sections {
		var counts map[string]uint64
		decode(names.name, &counts)
		for i, name := range names.counts {
			s.Table[section][i] = counts[name]
		}
	}
	return err
}
