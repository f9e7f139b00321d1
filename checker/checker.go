package checker

import (
	"fmt"

	"github.com/anishathalye/porcupine"

	"ticketing/model"
	"ticketing/model/history"
)

// Verdict is the outcome of checking a history.
type Verdict string

// The possible verdicts.
const (
	Pass          Verdict = "pass"           // the history is linearizable
	Violation     Verdict = "violation"      // the history is not linearizable
	Unknown       Verdict = "unknown"        // the budget ran out before a violation was found
	InternalError Verdict = "internal-error" // the linear pass and Porcupine disagree: a bug in this package
	Invalid       Verdict = "invalid"        // the history is malformed and was not checked
)

// String returns the verdict as it appears in output.
func (v Verdict) String() string { return string(v) }

// A Result is a verdict with its explanation. It stays valid when its Checker is reused.
type Result struct {
	Verdict Verdict `json:"verdict"`

	// Property, Key, At and Witness are copied from Violations[0], if there is a violation.
	Property string `json:"property,omitempty"`
	Key      string `json:"key,omitempty"`
	At       int64  `json:"at_ns"`
	Witness  []int  `json:"-"`

	// Evidence is a human-readable explanation of any verdict other than Pass. For a violation, see
	// [Finding.Evidence].
	Evidence []string `json:"evidence,omitempty"`

	// Ops is the number of operations in the history.
	Ops int `json:"operations"`
	// Grants is the number of grants that could have exposed a violation. If it is 0, a Pass verdict proves nothing.
	//
	// The count excludes grants affected by a forged reply. If the declared clock drift is so large that a lease can
	// expire immediately, overlaps can go undetected. In that case, a grant counts only if it or an earlier grant on
	// the same key was successfully released.
	Grants int `json:"grants"`
	// PorcupineRejects reports whether Porcupine found a key that is not linearizable. It can be false even if the
	// verdict is Violation, because Porcupine may run out of budget and does not compare tokens across keys.
	PorcupineRejects bool `json:"-"`
	// Violations lists all violations, grouped by property and key, earliest first.
	Violations []Finding `json:"violations,omitempty"`
}

// defaultBudget is the initial value of Checker.Budget. A history typically needs one or two steps per operation.
const defaultBudget = 1_000_000_000

// Check decides whether h is linearizable, using the default budget. It does not modify h.
func Check(h *model.History) Result { return New().Check(h) }

// A Checker checks histories one after another, reusing its buffers. Create one with [New]. It is not safe for
// concurrent use.
type Checker struct {
	// Budget limits the model steps that Porcupine may take per history. Unlike a timeout, it is deterministic.
	Budget int64

	validator history.Validator
	analysis  analysis
	search    *search
}

// New returns a Checker with the default budget.
func New() *Checker {
	c := &Checker{Budget: defaultBudget}
	c.search = &search{analysis: &c.analysis, newLock: model.Lock, segmentOps: segmentOps}
	return c
}

// Check decides whether h is linearizable. It does not modify h.
func (c *Checker) Check(h *model.History) Result {
	if err := c.start(h); err != nil {
		return Result{Verdict: Invalid, Evidence: []string{err.Error()}, Ops: len(h.Ops)}
	}
	a := &c.analysis
	a.runLinearPass()
	r := Result{Verdict: Pass, Ops: len(h.Ops), Grants: a.countCheckable()}

	// Porcupine checks each key against the lock model and must agree with the linear pass.
	for key, entries := range c.search.keys() {
		result := c.search.checkKey(entries)
		r.PorcupineRejects = r.PorcupineRejects || result == porcupine.Illegal
		switch {
		case result == porcupine.Unknown && r.Verdict == Pass:
			r.Verdict = Unknown
			r.Evidence = []string{fmt.Sprintf("Porcupine ran out of its step budget of %d on key %s: raise the budget",
				c.Budget, h.Keys[key])}
		case result != porcupine.Unknown && (result == porcupine.Illegal) != a.failed[key]:
			r.Verdict = InternalError
			r.Evidence = []string{fmt.Sprintf("Porcupine's result for key %s is %s, but the linear pass disagrees",
				h.Keys[key], result)}
			return r
		}
	}

	// A violation stands even if Porcupine had no budget left to confirm it.
	a.checkAcrossKeys()
	if len(a.findings.list) > 0 {
		r.setViolations(a.earliestFirst())
	}
	return r
}

// start validates h, loads it, and resets the budget.
func (c *Checker) start(h *model.History) error {
	if err := c.validator.Validate(h); err != nil {
		return err
	}
	c.search.lock = c.search.newLock(h.Header)
	c.search.budget = c.Budget
	c.analysis.whole = h
	return c.analysis.load(h)
}

// setViolations turns r into a Violation with the given findings.
func (r *Result) setViolations(findings []Finding) {
	r.Verdict = Violation
	r.Violations = findings

	first := findings[0]
	r.Property = first.Property
	r.Key = first.Key
	r.At = first.At
	r.Witness = first.Witness
	r.Evidence = first.Evidence
}
