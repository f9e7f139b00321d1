package checker

import (
	"fmt"
	"slices"

	"ticketing/model"
	"ticketing/model/history"
)

// Verdict is what the judges say of a history.
type Verdict string

const (
	Pass          Verdict = "pass"
	Violation     Verdict = "violation"      // a property is violated
	Unknown       Verdict = "unknown"        // Porcupine ran out of steps, and the greedy judge found nothing
	InternalError Verdict = "internal-error" // one judge finds a violation and the other does not: this package is wrong
	Invalid       Verdict = "invalid"        // the recorder made a mistake, so nothing was judged
)

func (v Verdict) String() string { return string(v) }

// Result is a verdict with its reasons. Property, Key, At, Facts and Against are those of the first violation.
type Result struct {
	Verdict    Verdict   `json:"verdict"`
	Property   string    `json:"property,omitempty"` // its ID
	Key        string    `json:"key,omitempty"`
	At         int64     `json:"at_ns"`
	Evidence   []string  `json:"facts,omitempty"` // one line each; also if the history was not judged
	Witness    []int     `json:"-"`
	Ops        int       `json:"operations"`           // in the history
	Grants     int       `json:"grants"`               // that can be contradicted, whatever the clocks did
	Violations []Finding `json:"violations,omitempty"` // all, by property and key
}

// Checker judges one history after another and keeps its memory between them. Only one goroutine may use it at a
// time.
type Checker struct {
	Budget int64 // steps that Porcupine may take for a history
	grants grants
	search *search
}

// Check checks one history.
func Check(h *model.History) Result { return New().Check(h) }

func New() *Checker {
	j := &Checker{Budget: DefaultBudget}
	j.search = newSearch(&j.grants)
	return j
}

// Check asks both judges and compares them.
func (j *Checker) Check(h *model.History) Result { return j.check(h, true) }

// CheckFast asks the greedy judge, and Porcupine only if the greedy judge finds a violation. A history that passes
// costs no allocation once the judge is warm.
func (j *Checker) CheckFast(h *model.History) Result { return j.check(h, false) }

func (j *Checker) check(h *model.History, both bool) Result {
	r := Result{Verdict: Pass, Ops: len(h.Ops)}
	gs, segment, undecided := &j.grants, int32(-1), -1
	gs.source, gs.apart, gs.noOrder, gs.notHeld = h, nil, nil, nil
	h, err := gs.number(h)
	if err == nil {
		err = gs.load(h)
	}
	if err != nil {
		r.Verdict, r.Evidence = Invalid, []string{err.Error()}
		return r
	}
	gs.place()
	j.search.left = j.Budget
	if h != gs.source && len(gs.found.list) > 0 {
		undecided = j.search.order()
	}
	r.Grants = gs.judged()
	if both || len(gs.found.list) > 0 {
		r.Verdict, segment = j.search.run()
	}
	if len(h.Keys) > 1 && h.Header.Tokens == model.TokensGlobal {
		gs.placeAcrossKeys()
	}
	for _, op := range gs.notHeld {
		gs.report(violation{property: NotHolder, op: op, other: -1, holder: -1})
	}
	if r.Violations = gs.found.list; len(r.Violations) > 0 {
		first := &r.Violations[0]
		r.Property, r.Key, r.At, r.Evidence, r.Witness = first.Property, first.Key, first.At, first.Evidence, first.Witness
		if r.Verdict != InternalError {
			r.Verdict = Violation
		}
	}
	switch {
	case undecided >= 0 && len(r.Violations) == 0:
		r.Verdict, r.Evidence = Unknown, []string{fmt.Sprintf("Porcupine ran out of its budget of %d steps before "+
			"it found an order of the grants of key %s: set a greater one", j.Budget, h.Keys[undecided])}
	case r.Verdict == Unknown:
		r.Evidence = []string{
			fmt.Sprintf("Porcupine ran out of its budget of %d steps: set a greater one", j.Budget),
			"the greedy judge found no violation in the whole history",
			"Porcupine found none before " + j.describeSegment(segment)}
	case r.Verdict == InternalError:
		finds := map[bool]string{true: "a violation", false: "none"}
		illegal := gs.found.illegal[gs.list[segment].key]
		r.Evidence = append(slices.Clip(r.Evidence), fmt.Sprintf("the greedy judge finds %s, Porcupine finds %s in %s",
			finds[illegal], finds[!illegal], j.describeSegment(segment)))
	}
	return r
}

// describeSegment names the grants that Porcupine judged together, from grant i on.
func (j *Checker) describeSegment(i int32) string {
	first := history.Describe(j.grants.source, int(j.grants.list[i].op))
	return fmt.Sprintf("about %d grants of the key, from %s", j.search.segmentGrants, first)
}
