package sim

import (
	"encoding/json"

	"ticketing/checker"
	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/internal/scenario"
)

// A Summary says what one or more runs tested. The zero value is the summary of no runs.
//
// In JSON it is an object with a member for each [Section], which maps names to counts and omits zeros, and the
// member "scorecard".
type Summary struct {
	Scorecard Scorecard
	counts    [maxCounters]uint64 // indexed like counters
}

// A Section is a group of counts in a [Summary].
type Section string

// The sections.
const (
	// SimulatedTime has one count, in milliseconds. It has room for 500 million years.
	SimulatedTime Section = "simulated_time"
	// Operations counts the operations in the histories by outcome.
	Operations Section = "operations"
	// Faults counts faults by kind, whether they were injected or arose from the schedule and from other faults.
	Faults Section = "faults"
	// Histories counts histories by the verdict of the linearizability check.
	Histories Section = "histories"
	// Cheating counts the runs of scenarios whose server breaks an assumption on purpose. The first count has those in
	// which the checker caught it, and the second the rest: not every run gives the server an opportunity.
	Cheating Section = "cheating"
)

// A Count is one number of a [Summary].
type Count struct {
	Name string
	N    uint64
}

// A counter defines a Count.
type counter struct {
	section Section
	name    string
	probes  []probe.Probe
}

const maxCounters = 40

// counters is in the order of presentation. It changes only during package initialization.
var counters []counter

// newCounter registers a counter, and returns its index.
func newCounter(section Section, name string) int {
	counters = append(counters, counter{section: section, name: name})
	return len(counters) - 1
}

var (
	countMillis = newCounter(SimulatedTime, "ms")
	countCaught = newCounter(Cheating, "caught")
	countUnseen = newCounter(Cheating, "not-observed")

	countVerdict = map[checker.Verdict]int{}
	countOutcome [model.NotFound + 1]int

	// countExpected counts the violations in runs whose server broke an assumption on purpose.
	countExpected int
	// countVacuous counts the histories that pass but have no grant that could have exposed a violation.
	countVacuous int
)

func init() {
	countVerdict[checker.Pass] = newCounter(Histories, "linearizable")
	countVacuous = newCounter(Histories, "vacuous")
	countExpected = newCounter(Histories, "expected-violation")
	for _, v := range []checker.Verdict{checker.Violation, checker.Unknown, checker.Invalid, checker.InternalError} {
		countVerdict[v] = newCounter(Histories, v.String())
	}

	for outcome := model.Granted; outcome <= model.NotFound; outcome++ {
		countOutcome[outcome] = newCounter(Operations, outcome.String())
	}

	for g := range fault.Group(fault.NumGroups) {
		c := &counters[newCounter(Faults, g.String())]
		for f := range fault.Fault(fault.Num) {
			if f.In(g) {
				c.probes = append(c.probes, f.Probe())
			}
		}
	}
}

// summarize sets r.Summary for a run of the given length, from its history, the verdict on that history, and the
// coverage probes that the run hit. The verdict is nil if the history was not checked.
func (r *Result) summarize(length trace.Time, h *model.History, checked *checker.Result, hits *probe.Counts) {
	r.Summary = Summary{Scorecard: scorecardOf(r.Seed, r.Checks.Invariants(), r.Score)}
	counts := &r.Summary.counts
	counts[countMillis] = uint64(length.Milliseconds())
	for i := range h.Ops {
		if outcome := h.Ops[i].Outcome; outcome != 0 { // a faulty core can return without an outcome
			counts[countOutcome[outcome]]++
		}
	}

	switch {
	case checked == nil:
	case checked.Verdict == checker.Pass && checked.Grants == 0:
		counts[countVacuous]++
	case checked.Verdict == checker.Violation && Declares(r.Scenario, r.Property):
		counts[countExpected]++
	default:
		counts[countVerdict[checked.Verdict]]++
	}

	if Declares(r.Scenario, r.Property) {
		counts[countCaught]++
	} else if s, ok := scenario.Find(r.Scenario); ok && s.Breaks != "" {
		counts[countUnseen]++
	}

	for i, c := range counters {
		for _, p := range c.probes {
			counts[i] += hits.Hits(p)
		}
	}
}

// Add adds other to s. Addition is commutative and associative.
func (s *Summary) Add(other *Summary) {
	s.Scorecard.add(&other.Scorecard)
	for i, n := range &other.counts {
		s.counts[i] += n
	}
}

// Counts returns the counts of a section, including zeros, and their total.
func (s *Summary) Counts(section Section) (counts []Count, total uint64) {
	for i, c := range counters {
		if c.section == section {
			counts = append(counts, Count{Name: c.name, N: s.counts[i]})
			total += s.counts[i]
		}
	}
	return counts, total
}

const scorecardMember = "scorecard"

// MarshalJSON encodes s as described at [Summary].
func (s Summary) MarshalJSON() ([]byte, error) {
	sections := map[Section]map[string]uint64{}
	for i, c := range counters {
		if sections[c.section] == nil {
			sections[c.section] = map[string]uint64{}
		}
		if s.counts[i] > 0 {
			sections[c.section][c.name] = s.counts[i]
		}
	}

	members := map[Section]any{scorecardMember: s.Scorecard}
	for _, c := range counters {
		members[c.section] = sections[c.section]
	}
	return json.Marshal(members)
}

// UnmarshalJSON decodes the output of MarshalJSON. It ignores counts that only other builds have.
func (s *Summary) UnmarshalJSON(data []byte) error {
	var members map[Section]json.RawMessage
	err := json.Unmarshal(data, &members)
	decode := func(member Section, into any) {
		if err == nil && members[member] != nil {
			err = json.Unmarshal(members[member], into)
		}
	}

	decode(scorecardMember, &s.Scorecard)
	var counts map[string]uint64
	for i, c := range counters {
		if i == 0 || c.section != counters[i-1].section {
			clear(counts)
			decode(c.section, &counts)
		}
		s.counts[i] = counts[c.name]
	}
	return err
}
