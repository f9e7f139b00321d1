// Package summary counts what simulations have tested: operations, faults, histories, and the rules that they have
// exercised. Summaries add up in any order.
package summary

import (
	"fmt"
	"maps"
	"slices"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/model"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/rule"
	"ticketing/sim/spec"
)

// A Summary says what one or more runs tested. The zero value is the summary of no runs.
//
// Its counts are by name, and omit zeros.
type Summary struct {
	// Operations counts the operations in the histories by outcome.
	Operations Counts `json:"operations"`
	// Effects counts what came of the faults that this project is about.
	Effects Effects `json:"effects"`
	// Faults counts the injected faults by group, whatever came of them.
	Faults Counts `json:"faults"`
	// Histories counts histories by the verdict of the linearizability check.
	Histories Counts `json:"histories"`

	// Lengths counts the runs by their number of operations, rounded down to two digits.
	Lengths map[int]uint64 `json:"lengths"`
	// Longest is the most operations in a run.
	Longest int `json:"longest"`

	// FaultyServer counts the runs in which the server broke an assumption on purpose, as a self-test of both checks.
	// Caught counts those in which the invariants reported it, and Rejected those whose history Porcupine rejected.
	FaultyServer uint64 `json:"faulty_server"`
	Caught       uint64 `json:"faulty_server_caught"`
	Rejected     uint64 `json:"faulty_server_rejected"`

	Scorecard Scorecard `json:"scorecard"`
	// Exercised counts the runs in which the client could have failed each check that is not on the Scorecard:
	// linearizability, and the policy's invariants.
	Exercised Counts `json:"exercised"`
}

// Counts maps names to counts.
type Counts map[string]uint64

// The names in Summary.Histories that are no verdicts of package checker. The first two stand for its Pass.
const (
	Linearizable = "linearizable"
	Vacuous      = "vacuous"   // it has no grant that could have exposed a violation
	SelfTest     = "self-test" // it is linearizable up to a fault of the server, whatever callers saw afterwards
)

// The names of the counts of a [Summary], in the order of presentation. Callers must not modify them.
var (
	OperationNames = namesOf(model.Granted, model.NotFound)
	FaultNames     = append(namesOf(fault.Reordering, fault.Cancellations), fault.NoGroup.String())
	HistoryNames   = []string{
		Linearizable, Vacuous, SelfTest,
		string(checker.Violation), string(checker.Unknown), string(checker.Invalid), string(checker.InternalError),
	}
)

// linearizability is the name of that check in Summary.Exercised.
const linearizability = "linearizability"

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
	Invariants rule.Set // those that were checked
	Score      invariant.Score
	History    *model.History
	Effects    Effects
	Probes     *probe.Counts

	// Checked is the verdict on History, or nil if that was not checked. If the server has broken an assumption, it is
	// the verdict on the part before that, and Damaged is the verdict on the whole.
	Checked, Damaged *checker.Result

	SelfTest bool // the run counts in Summary.FaultyServer
	Caught   bool // the invariants have found that the server broke an assumption
}

// Of returns the summary of one run.
func Of(r *Run) Summary {
	ops := r.History.Ops
	s := Summary{
		Operations: Counts{}, Effects: r.Effects, Faults: Counts{}, Histories: Counts{},
		Lengths: map[int]uint64{twoDigits(len(ops)): 1}, Longest: len(ops),
		Scorecard: scorecardOf(r.Seed, r.Invariants, r.Score), Exercised: Counts{},
	}

	var outcomes [model.NotFound + 1]uint64
	for i := range ops {
		outcomes[ops[i].Outcome]++
	}
	for o := model.Granted; o <= model.NotFound; o++ {
		s.Operations.add(o.String(), outcomes[o])
	}
	for f := range fault.All {
		if !f.IsFamily() && f.Row().Breaks == "" { // The self-test has counts of its own.
			s.Faults.add(f.Row().Group.String(), r.Probes.Hits(f.Probe()))
		}
	}
	if r.Checked != nil {
		s.Histories[r.historyName()]++
		if r.Checked.Grants > 0 || r.Checked.Verdict == checker.Violation {
			s.Exercised[linearizability]++
		}
	}
	for i := range (r.Score.Exercised & rule.OfPolicy).All {
		s.Exercised[i.String()]++
	}

	if r.SelfTest {
		s.FaultyServer = 1
		if r.Caught {
			s.Caught = 1
		}
		if r.Damaged != nil && r.Damaged.PorcupineRejects {
			s.Rejected = 1
		}
	}
	return s
}

// historyName returns the name under which Summary.Histories counts the history of r, which must have been checked.
func (r *Run) historyName() string {
	checked := r.Checked
	if r.Damaged != nil && checked.Verdict == checker.Pass {
		// Any verdict on a damaged history is to be expected, even Invalid: a server may grant one token twice. Only
		// the failure to reach a verdict is news.
		checked = r.Damaged
		if checked.Verdict != checker.Unknown && checked.Verdict != checker.InternalError {
			return SelfTest
		}
	}

	switch {
	case checked.Verdict != checker.Pass:
		return string(checked.Verdict)
	case checked.Grants == 0:
		return Vacuous
	}
	return Linearizable
}

// twoDigits rounds n down to two significant digits.
func twoDigits(n int) int {
	if n < 100 {
		return n
	}
	return 10 * twoDigits(n/10)
}

func (c Counts) add(name string, n uint64) {
	if n > 0 {
		c[name] += n
	}
}

// Total returns the sum of the counts.
func (c Counts) Total() (total uint64) {
	//lint:sorted sums do not depend on the order
	for _, n := range c {
		total += n
	}
	return total
}

// Add adds other to s. Addition is commutative and associative.
func (s *Summary) Add(other *Summary) {
	s.Operations = AddCounts(s.Operations, other.Operations)
	s.Effects.add(other.Effects)
	s.Faults = AddCounts(s.Faults, other.Faults)
	s.Histories = AddCounts(s.Histories, other.Histories)
	s.Lengths = AddCounts(s.Lengths, other.Lengths)
	s.Longest = max(s.Longest, other.Longest)
	s.FaultyServer += other.FaultyServer
	s.Caught += other.Caught
	s.Rejected += other.Rejected
	s.Scorecard.add(&other.Scorecard)
	s.Exercised = AddCounts(s.Exercised, other.Exercised)
}

// Evaluated returns the checks that the client could have failed in at least one run. Zero means none.
func (s *Summary) Evaluated() (checks spec.Checks) {
	if s.Exercised[linearizability] > 0 {
		checks = spec.CheckLinearizability
	}
	for i := range rule.Every.All {
		if s.Exercised[i.String()] > 0 || rule.OfContract.Has(i) && s.Scorecard[i].Exercised > 0 {
			checks |= spec.Checks(i.Set())
		}
	}
	return checks
}

// AddCounts adds the counts of src to those of dst, which may be nil, and returns the sum.
func AddCounts[K comparable](dst, src map[K]uint64) map[K]uint64 {
	if dst == nil {
		dst = make(map[K]uint64, len(src))
	}
	//lint:sorted sums do not depend on the order
	for k, n := range src {
		dst[k] += n
	}
	return dst
}

// Runs returns the number of runs that have come to an end. One that crashes or hangs has no summary.
func (s *Summary) Runs() (runs uint64) {
	//lint:sorted sums do not depend on the order
	for _, n := range s.Lengths {
		runs += n
	}
	return runs
}

// Median returns the median number of operations in a run, rounded down to two digits.
func (s *Summary) Median() int {
	below, runs := uint64(0), s.Runs()
	for _, length := range slices.Sorted(maps.Keys(s.Lengths)) {
		if below += s.Lengths[length]; 2*below >= runs {
			return length
		}
	}
	return 0
}
