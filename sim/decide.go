package sim

import (
	"slices"

	"ticketing/checker"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/spec"
)

// A Decision states whether a failure counts against a run, and if not, why.
type Decision string

// The decisions. Only Counts fails a run.
const (
	Counts     Decision = "counts"
	Expected   Decision = "expected"   // the server broke the assumption that the scenario breaks on purpose
	Unselected Decision = "unselected" // the failure violates none of the selected checks
	Exempt     Decision = "exempt"     // the failure may be a consequence of the server's broken assumption
	Accepted   Decision = "accepted"   // the failure is a known violation
)

// Decide decides whether f counts in a run of s. The checkers report everything they observe, and every command leaves
// this decision to Decide.
func Decide(f *trace.Failure, s Spec) Decision {
	violated := spec.Checks(f.Rules)
	if property.OfHistory(f.Property) {
		violated = spec.CheckLinearizability
	}
	selected := s.Checks.Intersect(violated)

	switch {
	case scenario.Declares(s.Scenario, f.Property):
		return Expected
	case VerdictOf(f) != Violation:
		return Counts
	case violated != 0 && selected == 0:
		return Unselected
	case f.AfterServerFault && needsCorrectServer(f.Property, selected):
		return Exempt
	case s.Known.Accepts(f.ID()):
		return Accepted
	}
	return Counts
}

// livenessRules forbid calls that hang and retries that spin. No behavior of the server justifies breaking them.
const livenessRules rule.Set = 1<<rule.Returns | 1<<rule.Closes | 1<<rule.Paced

// needsCorrectServer reports whether a failure proves a client bug only as long as the server keeps its assumptions.
// checks contains the selected checks that the failure violates.
func needsCorrectServer(propertyID string, checks spec.Checks) bool {
	if checks != 0 {
		return checks&spec.Checks(livenessRules) == 0
	}
	return propertyID == adapter.PropertyReports // The API's promises about a grant assume that its token is unique.
}

// VerdictOf returns the verdict on a run whose only failure is f, provided that f counts.
func VerdictOf(f *trace.Failure) Verdict {
	switch f.Property {
	case property.StepLimit, property.HistoryLimit:
		return Unknown
	case property.Clone, property.Nondeterminism, property.SelfTest, property.CheckersDisagree:
		return InternalError
	}
	if rule.KindOf(f.Property) == rule.Assumption {
		return Assumption
	}
	return Violation
}

// severity lists the verdicts, most severe first.
var severity = []Verdict{Violation, InternalError, Assumption, Unknown, Pass}

// Compare returns a negative number if v is more severe than other, a positive one if it is less severe, and else 0.
func (v Verdict) Compare(other Verdict) int {
	return slices.Index(severity, v) - slices.Index(severity, other)
}

// Decisive returns the failure that determines the verdict on a run of s: the first of the most severe failures that
// count. It returns nil if none counts.
func Decisive(failures []*trace.Failure, s Spec) (decisive *trace.Failure) {
	for _, f := range failures {
		if Decide(f, s) == Counts && (decisive == nil || VerdictOf(f).Compare(VerdictOf(decisive)) < 0) {
			decisive = f
		}
	}
	return decisive
}

// HistoryFailures converts the linearizability checker's result to failures. If there are violations, failure i is
// checked.Violations[i]. The failures have no Step.
func HistoryFailures(checked *checker.Result) (failures []*trace.Failure) {
	switch checked.Verdict {
	case checker.Invalid:
		return []*trace.Failure{{Property: property.ValidHistory, Notes: checked.Evidence}}
	case checker.Unknown:
		return []*trace.Failure{{Property: property.HistoryLimit, Notes: checked.Evidence}}
	case checker.InternalError:
		return []*trace.Failure{{Property: property.CheckersDisagree, Notes: checked.Evidence}}
	}
	for _, v := range checked.Violations {
		failures = append(failures, &trace.Failure{Property: v.Property, At: trace.Time(v.At), Notes: v.Evidence})
	}
	return failures
}
