// Package summary collects statistics on what simulations tested: operations, faults, histories and exercised rules.
// Summaries can be merged in any order.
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

// A Summary holds statistics on what one or more runs tested. The zero value is an empty summary.
//
// Its Counts fields are keyed by name and omit zero counts.
type Summary struct {
	// Operations counts the operations in the histories by outcome.
	Operations Counts `json:"operations"`
	// Effects counts reordered replies, lost messages, leader changes and expired leases.
	Effects Effects `json:"effects"`
	// Faults counts injected faults by group, whether or not they had any effect.
	Faults Counts `json:"faults"`
	// Histories counts histories by the verdict of the linearizability check.
	Histories Counts `json:"histories"`

	// Lengths is a histogram of operations per run, rounded down to two significant digits.
	Lengths map[int]uint64 `json:"lengths"`
	// Longest is the number of operations in the longest run.
	Longest int `json:"longest"`

	// FaultyServer counts the runs in which the server deliberately broke an assumption to test the checkers. Caught is
	// how many of these runs the invariants flagged, and Rejected is how many Porcupine rejected.
	FaultyServer uint64 `json:"faulty_server"`
	Caught       uint64 `json:"faulty_server_caught"`
	Rejected     uint64 `json:"faulty_server_rejected"`

	Scorecard Scorecard `json:"scorecard"`
	// Checkable counts the runs in which the client could have failed the linearizability check.
	Checkable uint64 `json:"checkable_histories"`
}

// Counts maps names to counts.
type Counts map[string]uint64

// These constants are keys of Summary.Histories. They classify the histories that passed the linearizability check. All
// other histories are counted under the name of the checker's verdict.
const (
	Linearizable = "linearizable"
	Vacuous      = "vacuous"   // the history contains no grant that could have exposed a violation
	FaultyServer = "self-test" // the history is linearizable up to a deliberate server fault
)

// The names used in a [Summary]'s counts, in display order. Callers must not modify these slices.
var (
	OperationNames = namesOf(model.Granted, model.NotFound)
	FaultNames     = append(namesOf(fault.Reordering, fault.Cancellations), fault.NoGroup.String())
	HistoryNames   = []string{
		Linearizable, Vacuous, FaultyServer,
		string(checker.Violation), string(checker.Unknown), string(checker.Invalid), string(checker.InternalError),
	}
)

// namesOf returns the names of the enum values from first to last, inclusive.
func namesOf[E ~uint8](first, last E) (names []string) {
	for e := first; e <= last; e++ {
		names = append(names, fmt.Sprint(e))
	}
	return names
}

// A Run holds the data [Of] needs to summarize one simulation.
type Run struct {
	Seed       uint64
	Invariants rule.Set // the invariants that were checked
	Score      invariant.Score
	History    *model.History
	Effects    Effects
	Probes     *probe.Counts

	// Checked is the checker's result for History, or nil if the checker did not run. If the server broke an
	// assumption, Checked covers only the history up to that point, and Damaged covers the whole history.
	Checked, Damaged *checker.Result

	FaultyServer bool // the run counts toward Summary.FaultyServer
	Caught       bool // the invariants detected that the server broke an assumption
}

// Of returns the summary of one run.
func Of(r *Run) Summary {
	ops := r.History.Ops
	s := Summary{
		Operations: Counts{}, Effects: r.Effects, Faults: Counts{}, Histories: Counts{},
		Lengths: map[int]uint64{twoDigits(len(ops)): 1}, Longest: len(ops),
		Scorecard: scorecardOf(r.Seed, r.Invariants, r.Score),
	}

	var outcomes [model.NotFound + 1]uint64
	for i := range ops {
		outcomes[ops[i].Outcome]++
	}
	for o := model.Granted; o <= model.NotFound; o++ {
		s.Operations.add(o.String(), outcomes[o])
	}
	for f := range fault.All {
		if !f.IsFamily() && f.Row().Breaks == "" { // Deliberate server faults are counted separately below.
			s.Faults.add(f.Row().Group.String(), r.Probes.Hits(f.Probe()))
		}
	}
	if r.Checked != nil {
		s.Histories[r.historyName()]++
		if r.Checked.Grants > 0 || r.Checked.Verdict == checker.Violation {
			s.Checkable = 1
		}
	}

	if r.FaultyServer {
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

// historyName returns the Summary.Histories category for r's history. r.Checked must not be nil.
func (r *Run) historyName() string {
	checked := r.Checked
	if r.Damaged != nil && checked.Verdict == checker.Pass {
		// The history was linearizable until the server misbehaved. After that, we expect violations, or even an
		// invalid history if the server granted a token twice. Ignore the verdict for the full history unless the
		// checker gave up or hit an internal error.
		checked = r.Damaged
		if checked.Verdict != checker.Unknown && checked.Verdict != checker.InternalError {
			return FaultyServer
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
	s.Checkable += other.Checkable
}

// Evaluated returns the checks that the client could have failed in at least one run. Zero means none.
func (s *Summary) Evaluated() (checks spec.Checks) {
	if s.Checkable > 0 {
		checks = spec.CheckLinearizability
	}
	for i := range rule.Every.All {
		if s.Scorecard[i].Exercised > 0 {
			checks |= spec.Checks(i.Set())
		}
	}
	return checks
}

// AddCounts adds the counts in src to dst and returns dst, allocating it if it is nil.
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

// Runs returns the number of completed runs. Runs that crash or hang produce no summary and are not counted.
func (s *Summary) Runs() (runs uint64) {
	//lint:sorted sums do not depend on the order
	for _, n := range s.Lengths {
		runs += n
	}
	return runs
}

// Median returns the median number of operations per run, rounded down to two significant digits.
func (s *Summary) Median() int {
	below, runs := uint64(0), s.Runs()
	for _, length := range slices.Sorted(maps.Keys(s.Lengths)) {
		if below += s.Lengths[length]; 2*below >= runs {
			return length
		}
	}
	return 0
}
