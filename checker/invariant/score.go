package invariant

import (
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// A Set is a set of invariants, with room for 64. Bit i stands for rule.Invariant(i).
type Set uint64

// Every is the set of all invariants.
const Every Set = 1<<rule.NumInvariants - 1

// only returns the set whose only element is i.
func only(i rule.Invariant) Set { return 1 << i }

// SetOf returns the set with the invariant of the given ID. It is empty if there is no such invariant.
func SetOf(id string) Set {
	if i := slices.IndexFunc(rule.Invariants, func(r rule.Rule) bool { return r.ID == id }); i >= 0 {
		return 1 << i
	}
	return 0
}

// A Score says what one run showed about each invariant.
type Score struct {
	Exercised    Set // there was an occasion without an exemption, so the client could have broken the invariant
	Broken       Set // a subset of Exercised
	Unobservable Set // the client's traits rule out any occasion

	Occasions [rule.NumInvariants]uint32 // how often the invariant required something, exempt or not
	Exempt    [rule.NumInvariants]uint32 // how many of those occasions were exempt

	BrokenAt [rule.NumInvariants]trace.Time // the time of the latest violation, or 0 if there was none
}

// count adds an occasion of invariant i to the Score.
func (r *run) count(i rule.Invariant, exempt bool) {
	r.score.Occasions[i]++
	if exempt {
		r.score.Exempt[i]++
	} else {
		r.score.Exercised |= only(i)
	}
}

// countIfExempt returns exempt, and counts an exempt occasion of i if that is true. A check calls it when it has found
// something that i forbids:
//
//	if tooShort && !c.countIfExempt(rule.Terms, c.exemptCutByDeadline(call, wait)) {
//		c.fail(rule.Terms, ...)
//	}
//
// It counts nothing if exempt is false, because the report of the violation counts the occasion.
func (r *run) countIfExempt(i rule.Invariant, exempt bool) bool {
	if exempt {
		r.count(i, true)
	}
	return exempt
}

// countOnceIfExempt is like countIfExempt, but counts at most one occasion of i for a call or an orphan. An overdue
// call is checked again in every step, and would otherwise be counted each time. counted is the field of that name in
// the call or the orphan.
func (r *run) countOnceIfExempt(counted *Set, i rule.Invariant, exempt bool) bool {
	if exempt && *counted&only(i) == 0 {
		*counted |= only(i)
		r.count(i, true)
	}
	return exempt
}

// countUnlessCounted counts an occasion of i for a call that has done what i requires, unless countOnceIfExempt has
// counted one while the call was overdue.
func (r *run) countUnlessCounted(counted Set, i rule.Invariant, exempt bool) {
	if counted&only(i) == 0 {
		r.count(i, exempt)
	}
}

// judgeAndCount returns the answer of isLegal. If that is true, and an exemption has applied while isLegal ran, it
// counts an exempt occasion of i.
//
// It serves a question that can be true for two kinds of reasons. For example, a call may fail because it was
// cancelled. The rule justified-failure itself permits that, so it requires nothing and there is no occasion. A call
// may also fail because the client is full. That is an exemption, which the Score has to show.
func (r *run) judgeAndCount(i rule.Invariant, isLegal func() bool) bool {
	r.exemptionApplied = false
	legal := isLegal()
	r.countIfExempt(i, legal && r.exemptionApplied)
	return legal
}

// exempt reports whether the named exemption applies: its condition holds, and no test has disabled it. Every exemption
// ends in a call of exempt. If the exemption applies, exempt also sets exemptionApplied for judgeAndCount.
func (r *run) exempt(name string, condition bool) bool {
	if !condition || name == r.config.disabled {
		return false
	}
	r.exemptionApplied = true
	return true
}
