package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
	"ticketing/sim/summary"
)

// Result is the verdict on one simulation, with its reasons.
type Result struct {
	Seed    uint64  `json:"seed"`
	Spec            // what ran; the scenario is never the mix
	Verdict Verdict `json:"verdict"`

	// Property is the ID of the violated property (see package property) or, if the verdict is Unknown, of the
	// limit that was reached.
	Property string `json:"property,omitempty"`
	// Symptom tells apart failures of one property; see [trace.Failure.Symptom].
	Symptom string `json:"symptom,omitempty"`
	// Evidence explains the verdict to people, line by line. Programs use Failure.
	Evidence []string `json:"evidence,omitempty"`
	// Failure is the reason for the verdict; see [Decisive]. It is nil for a pass, and for a failure that was detected
	// from outside the run, such as a crash.
	Failure *trace.Failure `json:"-"`
	// Log is nil unless the verdict is Violation and the client is an [adapter.Logger], as guests and drivers are.
	Log *Log `json:"log,omitempty"`
	// Violations has the [trace.Failure.ID] of each violation that counts or is known: first from the trace, earliest
	// first, and then from the history.
	Violations []string `json:"violations,omitempty"`
	// Incomplete is true if the run ended early, or failed for a reason other than a violation. Accepting all its
	// Violations afterwards then does not make it a pass.
	Incomplete bool `json:"incomplete,omitempty"`

	At    trace.Time `json:"at_ns"`      // simulated time of the failure, or of the end of the run
	Step  int64      `json:"step"`       // step of the failure, or the last step
	Hash  Hash       `json:"hash"`       // hash of the trace
	Steps int64      `json:"steps"`      // number of steps taken
	Ops   int64      `json:"operations"` // number of operations in the history

	// FailFast says that the run had [Config.FailFast] set.
	FailFast bool `json:"-"`
	// Score says which of the selected invariants the run exercised and broke.
	Score invariant.Score `json:"-"`
	// Injected has the kinds of faults that were injected.
	Injected fault.Set `json:"-"`
	// Summary says what the run tested.
	Summary summary.Summary `json:"summary,omitzero"`
}

// ID returns the identity of a failure, as [trace.Failure.ID] does, or "pass". Findings, replay files and lists of
// known violations all use it.
func (r *Result) ID() string { return cmp.Or(trace.JoinID(r.Property, r.Symptom), r.Verdict.String()) }

// Fails reports whether r counts as a failure. Every verdict but [Pass] does, except for the violation of an assumption
// that the scenario breaks on purpose.
func (r *Result) Fails() bool {
	return r.Verdict != Pass && Decide(&trace.Failure{Property: r.Property}, r.Spec) != Expected
}

// Crashed reports whether r is a crash or a hang. Repeating such a run can take seconds.
func (r *Result) Crashed() bool { return property.IsCrash(r.Property) }

// SameRun reports whether r and other have the same trace, and the same verdict for the same reasons.
func (r *Result) SameRun(other *Result) bool {
	// A log may have process IDs and addresses. So may the other errors of a driver.
	mayVary := r.Driver != "" || r.Failure != nil && r.Failure.QuotesLog
	return r.ID() == other.ID() && r.Hash == other.Hash && r.Steps == other.Steps && r.Score == other.Score &&
		slices.Equal(r.Violations, other.Violations) && (mayVary || slices.Equal(r.Evidence, other.Evidence))
}

// clientAtFault reports whether r is a failure within the client, which holds even if the simulator has a bug.
func (r *Result) clientAtFault() bool {
	return slices.Contains([]string{
		adapter.PropertySlotLeak, adapter.PropertyPanic, adapter.PropertyHang, adapter.PropertyInterface,
		adapter.PropertyDeterminism,
	}, r.Property)
}

// decide sets the verdict, the violations and the broken rules of r, given all the failures of its run.
func (r *Result) decide(failures []*trace.Failure) {
	r.Verdict = Pass
	decisive := Decisive(failures, r.Spec)
	if decisive != nil {
		r.setFailure(decisive)
	}

	for _, f := range failures {
		switch decision := Decide(f, r.Spec); {
		case decision == Expected && decisive == nil:
			r.setFailure(f)
		case decision != Counts && decision != Accepted:
		case VerdictOf(f) == Violation:
			r.addViolation(f)
		default:
			r.Incomplete = true
			if f != decisive && VerdictOf(f) != Unknown {
				r.Evidence = append(r.Evidence, fmt.Sprintf("the run also has the result %v: %s", VerdictOf(f), f.ID()))
			}
		}
	}
}

// addViolation records a violation that counts or is known.
func (r *Result) addViolation(f *trace.Failure) {
	if id := f.ID(); !slices.Contains(r.Violations, id) {
		r.Violations = append(r.Violations, id)
	}
	broken := f.Rules & r.Checks.Invariants()
	r.Score.Exercised |= broken
	r.Score.Broken |= broken
}

// setFailure makes a copy of f the reason for the verdict.
func (r *Result) setFailure(f *trace.Failure) {
	f = new(*f)
	// If the failure is named after a rule that is not selected, explain why it counts.
	if selected := f.Rules & r.Checks.Invariants(); selected&rule.SetOf(f.Property) == 0 {
		for i := range selected.All {
			f.Notes = append(slices.Clip(f.Notes), fmt.Sprint("this is also a violation of ", i))
		}
	}

	r.Verdict = VerdictOf(f)
	f.At = cmp.Or(f.At, r.At)
	f.Step = cmp.Or(f.Step, r.Step)
	r.At = f.At
	r.Step = f.Step
	r.Failure = f
	r.Property = f.Property
	r.Symptom = f.Symptom()
	r.Evidence = f.Evidence()
}

//go:generate go tool -modfile=../.ci/go.mod stringer -type=Verdict -linecomment

// Verdict classifies the result of a run. The zero value is not a verdict.
type Verdict uint8

// The verdicts.
const (
	// Pass means that all checks passed.
	Pass Verdict = iota + 1 // pass
	// Violation means that the client violated a property.
	Violation // violation
	// Assumption means that the server broke an assumption of the protocol, as some scenarios make it do.
	Assumption // assumption
	// Unknown means that a limit was reached before the checks were complete.
	Unknown // unknown
	// InternalError means that the simulator or a checker has a bug.
	InternalError // internal-error
)

// MarshalText returns the verdict's name.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText parses a verdict's name, and returns an error for any other text.
func (v *Verdict) UnmarshalText(text []byte) error {
	for known := Pass; known <= InternalError; known++ {
		if known.String() == string(text) {
			*v = known
			return nil
		}
	}
	return fmt.Errorf("%.40q is not a verdict", text)
}

// Hash identifies a trace or a set of traces. It is the same on every platform.
type Hash uint64

// String returns h as 16 hexadecimal digits.
func (h Hash) String() string { return fmt.Sprintf("%016x", uint64(h)) }

// MarshalText returns h as 16 hexadecimal digits.
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText parses exactly 16 hexadecimal digits, and returns an error for any other text.
func (h *Hash) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || len(text) != 16 {
		return fmt.Errorf("%.40q is not 16 hexadecimal digits", text)
	}
	*h = Hash(n)
	return nil
}
