package checker

import (
	"fmt"

	"ticketing/model"
	"ticketing/model/history"
)

const (
	findingsMax = 100 // violations beyond are counted by property alone
	causesMax   = 8   // grants that delay each other, in one explanation
)

// Finding is one property that is violated on one key, with the facts of the first violation.
type Finding struct {
	Property string   `json:"property"`      // its ID
	Key      string   `json:"key,omitempty"` // empty: all keys that have no Finding of their own
	Count    int      `json:"count"`
	At       int64    `json:"at_ns"`           // when the refuted operation returned, on the recorder's clock
	Evidence []string `json:"facts,omitempty"` // one line each: the operations that contradict each other, and why
	Witness  []int    `json:"-"`               // these operations, as indices
}

// violation is two operations that cannot both be true, and the property that they violate.
type violation struct {
	property string // its ID
	op       int32  // the operation that is refuted
	other    int32  // the operation that refutes it, -1 if none does by itself
	holder   int32  // the grant that holds the lock then
}

type findings struct {
	list    []Finding
	index   map[findingOf]int // in list
	illegal []bool            // by key, whether it is illegal by itself
}

type findingOf struct {
	property string
	key      int32
}

func (f *findings) reset(keys int) {
	f.list = nil // the last result has it
	clear(f.index)
	f.illegal = f.illegal[:0]
	for range keys {
		f.illegal = append(f.illegal, false)
	}
}

// report counts a violation. It explains the first one of each property and key.
func (gs *grants) report(v violation) {
	f, op := &gs.found, &gs.h.Ops[v.op]
	id := findingOf{v.property, op.Key}
	i, ok := f.index[id]
	if !ok && len(f.list) >= findingsMax {
		id.key = -1
		i, ok = f.index[id]
	}
	if ok {
		f.list[i].Count++
		return
	}
	if f.index == nil {
		f.index = map[findingOf]int{}
	}
	f.index[id] = len(f.list)
	found := Finding{Property: v.property, Count: 1, At: op.Return.At, Witness: []int{int(v.op)}}
	if v.other >= 0 {
		found.Witness = append(found.Witness, int(v.other))
	}
	if id.key >= 0 {
		found.Key = gs.h.Keys[id.key]
	}
	found.Evidence = gs.explain(v, found.Witness)
	if gs.noOrder != nil && gs.noOrder[op.Key] {
		found.Evidence = append(found.Evidence, "so it is in the order of returns, and no other order is possible")
	}
	f.list = append(f.list, found)
}

// explain returns the operations that contradict each other, then what delayed the grant that held the lock, and last
// why this is impossible.
func (gs *grants) explain(v violation, against []int) (facts []string) {
	for _, i := range against {
		facts = append(facts, history.Describe(gs.source, i))
	}
	if v.holder < 0 {
		return append(facts, "its process had not got the lock")
	}
	g := &gs.list[v.holder]
	name := gs.name(g.op)
	switch v.property {
	case TokenUnique:
		return append(facts, name+" was granted twice")
	case DoubleRelease:
		return append(facts, name+" was released twice")
	case NotHolder:
		return append(facts, name+" was released before it was renewed")
	case NotFoundThenReleased:
		return append(facts, name+" had lost the lock when its release was called")
	case StaleRelease:
		return append(facts, fmt.Sprintf("%s had lost the lock to %s when its release was called",
			name, gs.name(v.other)))
	case TokenOrder:
		return append(append(facts, gs.causes(v.holder)...),
			fmt.Sprintf("%s was granted before the lower %s", gs.name(v.op), name))
	}
	why := fmt.Sprintf("until %d ns or later: its lease began at %d ns or later, for at least %d ns, and nothing "+
		"released it before", g.end.At, g.start.At, gs.lease(g))
	end := gs.endedBy(g)
	if g.renewal >= 0 && gs.renewals[g.renewal].op != end {
		facts = append(facts, history.Describe(gs.source, int(gs.renewals[g.renewal].op)))
	}
	if end != g.op {
		why = fmt.Sprintf("until %d ns or later, because of its %v", g.end.At, gs.h.Ops[end].Kind)
		if end != v.other {
			facts = append(facts, history.Describe(gs.source, int(end)))
		}
	} else if g.end == model.Never {
		why = "without end: it has no lease, and nothing released it"
	}
	alone := *g
	if gs.endAfter(&alone, gs.called(g.op)); alone.end != g.end { // else it does not matter when it began
		facts = append(facts, gs.causes(v.holder)...)
	}
	return append(facts, fmt.Sprintf("%s held the lock %s", name, why))
}

// name names the grant of an acquire. Tokens without an order are numbers here that no caller has seen.
func (gs *grants) name(acquire int32) string {
	if gs.source != gs.h {
		return "the grant of " + history.Location(gs.source, int(acquire))
	}
	return fmt.Sprintf("token %d", gs.h.Ops[acquire].Token)
}

// endedBy returns the operation that tells when g can have ended: a release, or the acquire, whose lease ended.
func (gs *grants) endedBy(g *grant) int32 {
	switch {
	case g.renewal >= 0 && (g.end == gs.renewals[g.renewal].last || g.end == gs.renewals[g.renewal].until):
		return gs.renewals[g.renewal].op
	case g.released >= 0:
		return g.released
	case g.end == g.start.Later(g.mayEnd):
		return g.unanswered
	}
	return g.op
}

// causes explains why grant i cannot have begun earlier.
func (gs *grants) causes(i int32) (facts []string) {
	for g := &gs.list[i]; g.cause >= 0 && len(facts) < causesMax; g = &gs.list[g.cause] {
		c := &gs.list[g.cause]
		why, op := "ended", gs.endedBy(c)
		if c.key != g.key {
			why, op = "began", c.op // the lower token, on another key
		}
		facts = append(facts, fmt.Sprintf("%s began at %d ns or later, because %s %s only then: %s",
			gs.name(g.op), g.start.At, gs.name(c.op), why, history.Describe(gs.source, int(op))))
	}
	return facts
}
