package checker

import (
	"fmt"
	"slices"

	"ticketing/model"
)

// Verdict is the outcome of checking a history.
type Verdict string

// The verdicts.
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

	// Evidence explains every verdict except Pass, in lines meant for people. The first len(Witness) lines describe
	// the operations in Witness, and the remaining lines, at least one, give the reason.
	Evidence []string `json:"evidence,omitempty"`

	// Ops is the number of operations in the history.
	Ops int `json:"operations"`
	// Grants is the number of grants that could have exposed a violation. It excludes tainted grants and those too
	// short to measure with the declared clock error. If it is 0, a Pass is vacuous.
	Grants int `json:"grants"`
	// Violations lists all violations, grouped by property and key.
	Violations []Finding `json:"violations,omitempty"`
}

// DefaultBudget is the initial value of Checker.Budget. Exhausting it takes up to about 10 s and 1 GB, and is possible
// only with unordered tokens.
const DefaultBudget = 1_000_000_000

// Check decides whether h is linearizable, using the default budget. It does not modify h.
func Check(h *model.History) Result { return New().Check(h) }

// A Checker checks histories one after another, reusing its buffers. Create one with [New]. It is not safe for
// concurrent use.
type Checker struct {
	// Budget limits the model steps that Porcupine may take per history. Unlike a timeout, it is deterministic.
	Budget int64

	analysis analysis
	search   *search
}

// New returns a Checker with the default budget.
func New() *Checker {
	c := &Checker{Budget: DefaultBudget}
	c.search = newSearch(&c.analysis)
	return c
}

// Check decides whether h is linearizable, with both the linear pass and Porcupine. It does not modify h.
func (c *Checker) Check(h *model.History) Result { return c.check(h, true) }

// CheckFast is like Check, but runs Porcupine only to confirm a violation. Once the buffers have grown, it does not
// allocate for a linearizable history with ordered tokens.
func (c *Checker) CheckFast(h *model.History) Result { return c.check(h, false) }

func (c *Checker) check(h *model.History, alwaysCrossCheck bool) Result {
	a := &c.analysis
	if err := a.load(h); err != nil {
		return Result{Verdict: Invalid, Evidence: []string{err.Error()}, Ops: len(h.Ops)}
	}
	c.search.budget = c.Budget

	// Check each key on its own.
	a.checkKeys()
	undecidedKey := none
	if a.unordered() && len(a.findings.list) > 0 {
		undecidedKey = c.search.reorder()
		a.checkKeys()
	}
	r := Result{Verdict: Pass, Ops: len(h.Ops), Grants: a.countCheckable()}
	agreed := true
	if alwaysCrossCheck || len(a.findings.list) > 0 {
		agreed = c.search.crossCheck()
	}

	// Check what the model of a single key does not cover.
	if len(h.Keys) > 1 && h.Header.Tokens == model.TokensGlobal {
		a.checkAcrossKeys()
	}
	for _, op := range a.notHeld {
		a.report(violation{property: NotHolder, op: op, other: none, holder: none})
	}
	r.setViolations(a.findings.list)

	switch {
	case !agreed && c.search.budget > 0:
		r.Verdict = InternalError
		r.Evidence = append(slices.Clip(r.Evidence), c.describeMismatch())
	case r.Verdict == Violation:
		// A violation stands even if Porcupine had no budget left to confirm it.
	case undecidedKey != none:
		r.Verdict = Unknown
		r.Evidence = []string{fmt.Sprintf("Porcupine ran out of its budget of %d steps before "+
			"it found a linearization of key %s: raise the budget", c.Budget, h.Keys[undecidedKey])}
	case !agreed:
		r.Verdict = Unknown
		r.Evidence = []string{
			fmt.Sprintf("Porcupine ran out of its budget of %d steps: raise the budget", c.Budget),
			"the linear pass found no violation in the whole history",
			"Porcupine found none before " + c.describeSegment(),
		}
	}
	return r
}

// setViolations turns r into a Violation, unless findings is empty.
func (r *Result) setViolations(findings []Finding) {
	if len(findings) == 0 {
		return
	}
	r.Verdict = Violation
	r.Violations = findings

	first := findings[0]
	r.Property = first.Property
	r.Key = first.Key
	r.At = first.At
	r.Witness = first.Witness
	r.Evidence = first.Evidence
}

// describeMismatch says how the linear pass and Porcupine disagree.
func (c *Checker) describeMismatch() string {
	if a := &c.analysis; a.failed[a.grants[c.search.segment].key] {
		return "the linear pass finds a violation, but Porcupine finds none up to " + c.describeSegment()
	}
	return "the linear pass finds no violation, but Porcupine finds one in " + c.describeSegment()
}

// describeSegment identifies the segment at which Porcupine stopped.
func (c *Checker) describeSegment() string {
	a := &c.analysis
	return fmt.Sprintf("the segment of up to %d grants that starts at %s",
		c.search.segmentGrants, a.describe(a.grants[c.search.segment].acquire))
}
