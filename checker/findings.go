package checker

import (
	"fmt"
	"slices"

	"ticketing/model"
	"ticketing/model/history"
)

const (
	findingsMax = 100 // beyond this many findings, violations on further keys are grouped by property only
	delaysMax   = 8   // maximum number of delaying grants that an explanation traces back through
)

// A Finding counts the violations of one property on one key and explains the first of them.
type Finding struct {
	// Property is the ID of the violated property.
	Property string `json:"property"`
	// Key is the name of the lock. After the first 100 findings it is empty and stands for all remaining keys.
	Key string `json:"key,omitempty"`
	// Count is the number of violations.
	Count int `json:"count"`
	// At is when the violation became evident, in nanoseconds on the recorder's clock.
	At int64 `json:"at_ns"`
	// Witness lists the operations that demonstrate the violation, as indices into History.Ops. In order, they are:
	//
	//   - the operation that cannot be linearized
	//   - the operation that contradicts it, if a single operation is responsible
	//   - a release that the client sent on its own while a caller still relied on the lock, if there is one
	Witness []int `json:"-"`
	// Evidence starts with a line that gives the reason. One line for each operation in Witness follows, and then any
	// lines that support the reason.
	Evidence []string `json:"evidence,omitempty"`

	position int64 // sequence number of Witness[0]'s return
}

// A violation is the result of one check in the linear pass.
type violation struct {
	property string     // ID of the violated property, or "" if the check passed
	op       opIndex    // the operation that cannot be linearized
	other    opIndex    // the operation that contradicts op, or none if no single one does
	holder   grantIndex // the grant that op conflicts with, if any, or op's own grant if it starts too late
}

func (v violation) found() bool { return v.property != "" }

// findings groups violations by property and key.
type findings struct {
	list  []Finding
	index map[findingID]int // position in list
}

type findingID struct{ property, key string }

// report records v, with an explanation if it is the first of its group.
func (a *analysis) report(v violation) {
	// When two operations conflict, blame the one that returned last, because the history was linearizable until then.
	blamed, other := v.op, v.other
	if other != none && a.h.Ops[blamed].Return.Before(a.h.Ops[other].Return) {
		blamed, other = other, blamed
	}

	all := &a.findings
	op := &a.h.Ops[blamed]
	id := findingID{property: v.property, key: a.h.Keys[op.Key]}
	if _, ok := all.index[id]; !ok && len(all.list) >= findingsMax {
		id.key = ""
	}
	if i, ok := all.index[id]; ok {
		all.list[i].Count++
		return
	}

	f := Finding{Property: v.property, Key: id.key, Count: 1, At: op.Return.At, position: op.Return.Seq}
	chain := a.shortestChain(v)
	unrequested := a.unrequestedRelease(v, chain)
	witness := []opIndex{blamed, other, unrequested}
	a.cite(witness, chain)
	reason, support := a.explain(v, chain)
	f.Evidence = []string{reason}
	for _, i := range witness {
		if i != none {
			f.Witness = append(f.Witness, int(i))
			f.Evidence = append(f.Evidence, a.describe(i))
		}
	}
	if unrequested != none {
		f.Evidence = append(f.Evidence, a.explainUnrequested(unrequested))
	}
	f.Evidence = append(f.Evidence, support...)

	if all.index == nil {
		all.index = map[findingID]int{}
	}
	all.index[id] = len(all.list)
	all.list = append(all.list, f)
}

// shortestChain returns the grants that have a bearing on v: v.holder, then the grant that delayed it, and so on. They
// are scheduled as if there were no others, and there are as few as it takes for v to remain a violation. The result is
// nil if v does not depend on when a grant started.
func (a *analysis) shortestChain(v violation) (chain []grant) {
	if v.property != Overlap && v.property != NotFoundWhileHeld && v.property != TokenOrder {
		return nil
	}

	var actual []grant
	for i := v.holder; i != none && len(actual) <= delaysMax; i = a.grants[i].delayedBy {
		actual = append(actual, a.grants[i])
		chain = slices.Clone(actual)
		a.scheduleAlone(&chain[len(chain)-1])
		for j := len(chain) - 2; j >= 0; j-- {
			g, cause := &chain[j], &chain[j+1]
			start := cause.end
			if cause.key != g.key { // A lower token on another key only has to start first.
				start = cause.start
			}
			a.schedule(g, start.Later(a.called(g.acquire)))
		}
		if a.isTooLate(&chain[0], v) {
			return chain
		}
	}
	return actual // The chain is too long to explain in full.
}

// isTooLate reports whether g, which is a schedule for v.holder, causes v.
func (a *analysis) isTooLate(g *grant, v violation) bool {
	if v.property != TokenOrder {
		return a.returned(v.op).Before(g.end)
	}
	endsTooLate := v.op == g.acquire && g.notFound != none && a.returned(g.notFound).Before(g.end)
	return endsTooLate || a.returned(v.op).Before(g.start)
}

// unrequestedRelease returns the index of an unrequested release that may have caused v by freeing one of the grants in
// chain too early. If there is no such release, it returns none.
func (a *analysis) unrequestedRelease(v violation, chain []grant) opIndex {
	for _, g := range chain {
		if g.unrequested != none && a.called(g.unrequested).Before(a.returned(v.op)) {
			return g.unrequested
		}
	}
	return none
}

// cite sets a.cited for an explanation that is about the given operations and grants.
func (a *analysis) cite(ops []opIndex, chain []grant) {
	for _, g := range chain {
		ops = append(ops, g.acquire, a.endedBy(&g))
	}
	a.cited = a.cited[:0]
	for _, i := range ops {
		if i != none {
			a.cited = append(a.cited, a.called(i), a.returned(i))
		}
	}
}

func (a *analysis) explainUnrequested(release opIndex) string {
	op := &a.h.Ops[release]
	return fmt.Sprintf("%s sent an unrequested release of %s, which does not count because a caller relied on the lock",
		history.Caller(a.whole, op), a.grantName(release))
}

// explain returns the reason for v, and the lines that support it. For chain, see shortestChain.
func (a *analysis) explain(v violation, chain []grant) (reason string, support []string) {
	if v.property == TimedOutWhileFree {
		return "according to the history, the lock was free for the whole call", nil
	}

	holder := a.grants[v.holder].acquire
	name := a.grantName(holder)
	switch v.property {
	case TokenUnique:
		return name + " was granted twice", nil
	case DoubleRelease:
		return name + " was released twice", nil
	case NotFoundThenReleased:
		return name + " had lost the lock when its release was called", nil
	case StaleRelease:
		return name + " had lost the lock to " + a.grantName(v.other) + " when its release was called", nil
	case TokenOrder:
		reason = a.grantName(v.op) + " was granted before the lower " + name
		if v.op == holder {
			reason = name + " began too late for its own results, so either a grant ended early or tokens were " +
				"granted out of order"
		}
		return reason, a.explainStart(chain)
	case Overlap:
		reason = a.grantName(v.op) + " was granted"
	default: // NotFoundWhileHeld
		reason = "a release returned not-found"
	}

	g := &chain[0]
	if endedBy := a.endedBy(g); endedBy != v.op && endedBy != v.other { // The report already describes those two.
		support = []string{a.describe(endedBy)}
	}
	reason += fmt.Sprintf(" by %s, but %s held the lock until %s or later%s",
		a.returned(v.op).Among(a.cited), name, g.end.Among(a.cited), a.explainEnd(g))
	return reason, append(support, a.explainStart(chain)...)
}

// explainEnd returns a clause that says why g cannot have ended earlier.
func (a *analysis) explainEnd(g *grant) string {
	switch by := &a.whole.Ops[a.endedBy(g)]; {
	case by.Outcome == model.NotFound && by.Attempts > 1:
		return ": the first attempt of its release may have freed it then, which would explain the not-found"
	case by.Kind == model.Release && by.Outcome == model.Indeterminate:
		return ": its indeterminate release may have freed it then"
	case by.Kind == model.Release:
		return ", because of its release"
	case g.end == g.start.Later(g.maybeReleasedAt):
		return ": the client may have released this late grant then"
	case g.unrequested != none:
		return ": " + a.explainExpiry(g)
	}
	return ": " + a.explainExpiry(g) + ", and nothing released it earlier"
}

// explainExpiry explains why g's lease cannot have expired earlier.
func (a *analysis) explainExpiry(g *grant) string {
	began, why := g.start, ""
	if written := a.written(g); began.Before(written) {
		began, why = written, ", when its request was written,"
	}
	if began.After(a.lease(g)).Before(a.validUntil(g)) {
		return "the client reported it as valid until then"
	}
	return fmt.Sprintf("its lease began at %s%s or later, for at least %s",
		began.Among(a.cited), why, model.Seconds(a.lease(g)))
}

// explainStart explains why each grant in chain, except the last, cannot have started earlier.
func (a *analysis) explainStart(chain []grant) (lines []string) {
	for i := range len(chain) - 1 {
		g, cause := &chain[i], &chain[i+1]
		event, op := "ended", a.endedBy(cause)
		if cause.key != g.key {
			event, op = "began", cause.acquire
		}
		lines = append(lines, fmt.Sprintf("%s began at %s or later, because %s %s only then: %s",
			a.grantName(g.acquire), g.start.Among(a.cited), a.grantName(cause.acquire), event, a.describe(op)))
	}
	return lines
}

// endedBy returns the operation that determines g.end: a release, or the acquire if its lease expired.
func (a *analysis) endedBy(g *grant) opIndex {
	switch {
	case g.released != none:
		return g.released
	case g.end == g.start.Later(g.maybeReleasedAt):
		return g.maybeReleased
	}
	return g.acquire
}

// grantName returns a name such as "token 7" for the grant that op acquires or releases.
func (a *analysis) grantName(op opIndex) string {
	return fmt.Sprint("token ", a.h.Ops[op].Token)
}

func (a *analysis) describe(i opIndex) string { return history.Describe(a.whole, int(i), a.cited...) }
