package checker

import (
	"fmt"

	"ticketing/model"
	"ticketing/model/history"
	"ticketing/model/trace"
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
	// Evidence has one line for each operation in Witness, followed by at least one line that gives the reason.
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
	unrequested := a.unrequestedRelease(v)
	for _, i := range []opIndex{blamed, other, unrequested} {
		if i != none {
			f.Witness = append(f.Witness, int(i))
			f.Evidence = append(f.Evidence, a.describe(i))
		}
	}
	if unrequested != none {
		f.Evidence = append(f.Evidence, a.explainUnrequested(unrequested))
	}
	f.Evidence = append(f.Evidence, a.explain(v)...)

	if all.index == nil {
		all.index = map[findingID]int{}
	}
	all.index[id] = len(all.list)
	all.list = append(all.list, f)
}

// unrequestedRelease returns the index of an unrequested release that may have caused v by freeing a lock too early. It
// starts at v.holder and follows the delayedBy links. If there is no such release, it returns none.
func (a *analysis) unrequestedRelease(v violation) opIndex {
	if v.property != Overlap && v.property != NotFoundWhileHeld && v.property != TokenOrder {
		return none
	}
	for i, n := v.holder, 0; i != none && n <= delaysMax; i, n = a.grants[i].delayedBy, n+1 {
		if release := a.grants[i].unrequested; release != none && a.called(release).Before(a.returned(v.op)) {
			return release
		}
	}
	return none
}

func (a *analysis) explainUnrequested(release opIndex) string {
	op := &a.h.Ops[release]
	return fmt.Sprintf("%s sent an unrequested release of %s, which does not count because a caller relied on the lock",
		history.Caller(a.whole, op), a.grantName(release))
}

// explain returns the reason for v. The last line is the conclusion, and any earlier lines support it.
func (a *analysis) explain(v violation) []string {
	if v.property == TimedOutWhileFree {
		return []string{"the lock was free for the whole call, so the acquire should have been granted"}
	}

	g := &a.grants[v.holder]
	name := a.grantName(g.acquire)
	switch v.property {
	case TokenUnique:
		return []string{name + " was granted twice"}
	case DoubleRelease:
		return []string{name + " was released twice"}
	case NotFoundThenReleased:
		return []string{name + " had lost the lock when its release was called"}
	case StaleRelease:
		return []string{name + " had lost the lock to " + a.grantName(v.other) + " when its release was called"}
	case TokenOrder:
		if v.op == g.acquire {
			return append(a.explainStart(g), "that is too late for the results of "+name+
				", so either a grant ended early or tokens were granted out of order")
		}
		return append(a.explainStart(g), a.grantName(v.op)+" was granted before the lower "+name)
	default: // Overlap, NotFoundWhileHeld
		return a.explainEnd(g, v.other)
	}
}

// explainEnd explains why g cannot have ended earlier. It omits the operation at index quoted, which the report already
// describes.
func (a *analysis) explainEnd(g *grant, quoted opIndex) (lines []string) {
	endedBy := a.endedBy(g)
	if endedBy != g.acquire && endedBy != quoted {
		lines = append(lines, a.describe(endedBy))
	}

	// A delayed start is relevant only if it also delays the end.
	alone := *g
	a.scheduleAlone(&alone)
	if alone.end != g.end {
		lines = append(lines, a.explainStart(g)...)
	}

	var reason string
	switch by := &a.whole.Ops[endedBy]; {
	case by.Outcome == model.NotFound && by.Attempts > 1:
		reason = ": the first attempt of its release may have freed it then, which would explain the not-found"
	case by.Kind == model.Release && by.Outcome == model.Indeterminate:
		reason = ": its indeterminate release may have freed it then"
	case by.Kind == model.Release:
		reason = ", because of its release"
	case g.end == g.start.Later(g.maybeReleasedAt):
		reason = ": the client may have released this late grant then"
	default:
		reason = ": " + a.explainExpiry(g)
		if g.unrequested == none {
			reason += ", and nothing released it earlier"
		}
	}
	return append(lines,
		fmt.Sprintf("%s held the lock until %s or later%s", a.grantName(g.acquire), model.Seconds(g.end.At), reason))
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
		model.Seconds(began.At), why, model.Seconds(a.lease(g)))
}

// explainStart explains why g cannot have started earlier by tracing the grants that delayed it.
func (a *analysis) explainStart(g *grant) (lines []string) {
	for g.delayedBy != none && len(lines) < delaysMax {
		cause := &a.grants[g.delayedBy]
		event, op := "ended", a.endedBy(cause)
		if cause.key != g.key {
			event, op = "began", cause.acquire // a lower token on another key only has to start first
		}
		lines = append(lines, fmt.Sprintf("%s began at %s or later, because %s %s only then: %s",
			a.grantName(g.acquire), model.Seconds(g.start.At), a.grantName(cause.acquire), event, a.describe(op)))
		g = cause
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
	return "token " + trace.NumberText(a.h.Ops[op].Token)
}

func (a *analysis) describe(i opIndex) string { return history.Describe(a.whole, int(i)) }
