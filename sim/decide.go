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

// Possible decisions. Only Counts causes a run to fail.
const (
	Counts     Decision = "counts"
	Expected   Decision = "expected"   // the scenario deliberately makes the server break this assumption
	Unselected Decision = "unselected" // the failure violates none of the selected checks
	Exempt     Decision = "exempt"     // the failure may be a consequence of the server's broken assumption
	Accepted   Decision = "accepted"   // the failure is a known violation
)

// Decide determines whether f counts as a failure in a run configured by s, given a list of known violations. The
// checkers report everything they observe, and all commands rely on Decide to filter those reports.
func Decide(f *trace.Failure, s Spec, known spec.Known) Decision {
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
	case known.Accepts(f.ID()):
		return Accepted
	}
	return Counts
}

// livenessRules are the rules against hung calls and tight retry loops. They apply however the server behaves.
const livenessRules rule.Set = 1<<rule.Returns | 1<<rule.Closes | 1<<rule.Paced

// needsCorrectServer reports whether a misbehaving server could make even a correct client violate the given property.
// The checks argument is the set of enabled checks that failed.
func needsCorrectServer(propertyID string, checks spec.Checks) bool {
	if checks != 0 {
		return checks&spec.Checks(livenessRules) == 0
	}
	return propertyID == adapter.PropertyReports // The API's guarantees assume that tokens are unique.
}

// VerdictOf returns the verdict for a run whose only failure is f, assuming f counts (see [Decide]).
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

// Compare returns a negative number if v is more severe than other, a positive number if it is less severe, and zero if
// they are equal.
func (v Verdict) Compare(other Verdict) int {
	return slices.Index(severity, v) - slices.Index(severity, other)
}

// Decisive returns the failure that determines a run's verdict. It filters the failures with [Decide] and picks the
// most severe one, preferring the first in case of a tie. It returns nil if all failures are filtered out.
func Decisive(failures []*trace.Failure, s Spec, known spec.Known) (decisive *trace.Failure) {
	for _, f := range failures {
		if Decide(f, s, known) == Counts && (decisive == nil || VerdictOf(f).Compare(VerdictOf(decisive)) < 0) {
			decisive = f
		}
	}
	return decisive
}

// HistoryFailures converts the linearizability checker's result to failures. If there are violations, failures[i]
// corresponds to checked.Violations[i]. The Step fields are left unset.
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
