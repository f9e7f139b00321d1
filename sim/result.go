package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ticketing/checker/invariant"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
)

// A Result holds the verdict for one simulation and the evidence behind it.
type Result struct {
	Seed    uint64  `json:"seed"`
	Spec            // the run's settings, with the mix resolved to a specific scenario
	Verdict Verdict `json:"verdict"`

	// ShrunkFrom is set only by package replay, for a run that the shrinker moved to another scenario. Seed then does
	// not identify this run, but the original one, whose scenario was ShrunkFrom.
	ShrunkFrom string `json:"shrunk_from_scenario,omitempty"`

	// Property is the ID of the violated property (see package property). If the verdict is Unknown, it identifies the
	// limit the run reached.
	Property string `json:"property,omitempty"`
	// Symptom distinguishes different failures of the same property; see [trace.Failure.Symptom].
	Symptom string `json:"symptom,omitempty"`
	// Function names the Go function that panicked. It is empty for all other failures.
	Function string `json:"function,omitempty"`
	// OutOfMemory is true if the panic is that of a guest that reached its memory limit.
	OutOfMemory bool `json:"out_of_memory,omitempty"`
	// Evidence is a human-readable explanation of the verdict, split into lines. Programs should use Failure instead.
	Evidence []string `json:"evidence,omitempty"`
	// Failure is the reason for the verdict; see [Decisive]. It is nil if the run passed or if the failure was detected
	// from outside the run, as with a crash.
	Failure *trace.Failure `json:"-"`
	// Log is set only if the verdict is Violation and the client implements [adapter.Logger], as guests and drivers do.
	Log *Log `json:"log,omitempty"`
	// Violations lists the [trace.Failure.ID] of each violation that fails the run (see [Decide]) or matches
	// Config.Known. Violations found during the run come first, in chronological order, followed by the linearizability
	// checker's findings.
	Violations []string `json:"violations,omitempty"`
	// Known holds the entries of Config.Known that another run needs to reach the same verdict: those that accepted one
	// of Violations, or all of them if a crash left no record of the violations.
	Known spec.Known `json:"known,omitempty"`

	At    trace.Time `json:"at_ns"`      // simulated time of the failure, or of the end of the run
	Step  int64      `json:"step"`       // step of the failure, or the last step
	Hash  Hash       `json:"hash"`       // hash of the trace
	Steps int64      `json:"steps"`      // number of steps taken
	Ops   int64      `json:"operations"` // number of operations in the history

	// Score records which of the selected invariants the run exercised and which it violated.
	Score invariant.Score `json:"-"`
	// Injected is the set of faults injected during the run.
	Injected fault.Set `json:"-"`
	// Summary holds statistics on what the run tested.
	Summary summary.Summary `json:"summary,omitzero"`
}

// ID returns the failure ID (see [trace.Failure.ID]), or "pass" if the run passed. Findings, replay files and lists of
// known violations all identify failures by this ID.
func (r *Result) ID() string { return cmp.Or(trace.JoinID(r.Property, r.Symptom), r.Verdict.String()) }

// Title returns a sentence that says what went wrong, or "" if r violates no property. One rule covers one kind of
// mistake, but a property such as "panic" covers many, so its title goes on to say what was observed.
func (r *Result) Title() string {
	const observedMax = 200
	violated, _ := property.Find(r.Property)
	if violated.Title == "" || len(r.Evidence) == 0 || !property.OfSimulator(r.Property) {
		return violated.Title
	}
	title := strings.TrimSuffix(violated.Title, ".")
	if r.Function != "" {
		title += " in " + r.Function
	}
	return fmt.Sprintf("%s: %.*s.", title, observedMax, strings.TrimPrefix(r.Evidence[0], "panic: "))
}

// Length returns the number of steps that a report of r shows. A run is shown up to its failure, unless only the check
// of its complete history finds the failure.
func (r *Result) Length() int64 {
	if property.OfHistory(r.Property) {
		return r.Steps
	}
	return r.Step
}

// Fails reports whether r counts as a failure. Every verdict other than [Pass] is a failure, with one exception: if the
// scenario makes the server misbehave on purpose, detecting that misbehavior is the expected result.
func (r *Result) Fails() bool {
	return r.Verdict != Pass && Decide(&trace.Failure{Property: r.Property}, r.Spec, "") != Expected
}

// Crashed reports whether r is a crash or a hang, or ran out of memory. Repeating such a run can take seconds.
func (r *Result) Crashed() bool { return property.IsCrash(r.Property) || r.OutOfMemory }

// SameRun reports whether r and other have the same trace, and the same verdict for the same reasons.
func (r *Result) SameRun(other *Result) bool {
	// Quoted logs and driver errors can contain process IDs and addresses, which vary from run to run. So does the stack
	// at which a hang is stopped.
	mayVary := r.Driver != "" || r.Crashed() || r.Failure != nil && r.Failure.QuotesLog
	return r.ID() == other.ID() && r.Hash == other.Hash && r.Steps == other.Steps && r.Score == other.Score &&
		slices.Equal(r.Violations, other.Violations) && (mayVary || slices.Equal(r.Evidence, other.Evidence))
}

// clientAtFault reports whether r is a failure inside the client, which a simulator bug could not explain.
func (r *Result) clientAtFault() bool {
	return slices.Contains([]string{
		adapter.PropertySlotLeak, adapter.PropertyPanic, adapter.PropertyHang, adapter.PropertyInterface,
		adapter.PropertyDeterminism,
	}, r.Property)
}

// decide sets r's verdict, violations and broken rules from the run's complete list of failures.
func (r *Result) decide(failures []*trace.Failure, known spec.Known) {
	r.Verdict = Pass
	decisive := Decisive(failures, r.Spec, known)
	if decisive != nil {
		r.setFailure(decisive)
	}

	for _, f := range failures {
		switch decision := Decide(f, r.Spec, known); {
		case decision == Expected && decisive == nil:
			r.setFailure(f)
		case decision != Counts && decision != Accepted:
		case VerdictOf(f) == Violation:
			r.addViolation(f)
		case f != decisive && VerdictOf(f) != Unknown:
			r.Evidence = append(r.Evidence, fmt.Sprintf("the run also reported %v: %s", VerdictOf(f), f.ID()))
		}
	}
	if known != "" && r.Violations != nil {
		r.Known, _ = known.Split(r.Violations)
	}
}

// addViolation records a violation that either counts against the run or was accepted as known.
func (r *Result) addViolation(f *trace.Failure) {
	if id := f.ID(); !slices.Contains(r.Violations, id) {
		r.Violations = append(r.Violations, id)
	}
	broken := f.Rules & r.Checks.Invariants()
	r.Score.Exercised |= broken
	r.Score.Broken |= broken
}

// setFailure stores a copy of f in r and derives the verdict from it.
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
	r.OutOfMemory = f.OutOfMemory
	if f.Property == adapter.PropertyPanic && r.Driver == "" {
		r.Function = f.Site
	}
}

//go:generate go tool -modfile=../.ci/go.mod stringer -type=Verdict -linecomment

// Verdict classifies the result of a run. The zero value is invalid.
type Verdict uint8

// Possible verdicts.
const (
	// Pass means that all checks passed.
	Pass Verdict = iota + 1 // pass
	// Violation means that the client violated a property.
	Violation // violation
	// Assumption means that the server broke a protocol assumption. Some scenarios cause this deliberately.
	Assumption // assumption
	// Unknown means that a limit was reached before the checks were complete.
	Unknown // unknown
	// InternalError means that the simulator or a checker has a bug.
	InternalError // internal-error
)

// MarshalText returns the verdict's name.
func (v Verdict) MarshalText() ([]byte, error) { return []byte(v.String()), nil }

// UnmarshalText parses a verdict's name. It returns an error if the name is unknown.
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

// UnmarshalText parses a hash. It returns an error unless text is exactly 16 hexadecimal digits.
func (h *Hash) UnmarshalText(text []byte) error {
	n, err := strconv.ParseUint(string(text), 16, 64)
	if err != nil || len(text) != 16 {
		return fmt.Errorf("%.40q is not 16 hexadecimal digits", text)
	}
	*h = Hash(n)
	return nil
}
