package checker

import (
	"ticketing/model"
)

// place is the greedy judge for each key alone. It takes grants in the order of their tokens and lets each begin and
// end as early as it can: what is possible after a later instant is possible after an earlier one too.
//
// After a violation it goes on as if nothing were known of the time before. So each violation that is found later is
// one of its own.
func (gs *grants) place() {
	gs.found.reset(len(gs.lastOf))
	for i := range gs.list {
		g := &gs.list[i]
		gs.begin(g)
		if v := gs.compareBefore(g); v.property != "" {
			gs.report(v)
			gs.found.illegal[g.key] = true
			gs.restart(g)
		}
		if v := gs.compareReleases(int32(i)); v.property != "" {
			gs.report(v)
			gs.found.illegal[g.key] = true
			g.end = g.start
		}
	}
}

// placeAcrossKeys is the greedy judge for all keys together: no grant begins before that of a lower token. Keys that
// are illegal by themselves are left out.
func (gs *grants) placeAcrossKeys() {
	before := int32(-1)
	for i := range gs.list {
		g := &gs.list[i]
		if gs.found.illegal[g.key] {
			continue
		}
		gs.begin(g)
		if before >= 0 {
			b, v := &gs.list[before], violation{property: TokenOrder, op: g.op, holder: before}
			v.other = b.op
			if g.start.Before(b.start) {
				g.cause = before
				gs.endAfter(g, b.start)
			}
			if g.token == b.token {
				v.property = TokenUnique
			} else if !gs.returned(g.op).Before(g.start) && gs.compareReleases(int32(i)).property == "" {
				v.property = ""
			}
			if v.property != "" {
				gs.report(v)
				gs.restart(g)
			}
		}
		before = int32(i)
	}
}

// begin lets g begin as early as the grant before it on its key allows.
func (gs *grants) begin(g *grant) {
	start := gs.called(g.op)
	g.cause, g.held = -1, 0
	if g.previous >= 0 {
		p := &gs.list[g.previous]
		g.held = p.held
		if start.Before(p.end) {
			start, g.cause = p.end, g.previous
		}
	}
	gs.endAfter(g, start)
	if g.start.Before(g.end) {
		// The difference is right even if it does not fit into an int64. Within a nanosecond, positions order events.
		held := max(1, uint64(g.end.At-g.start.At))
		g.held = min(g.held+min(held, heldMax), heldMax)
	}
}

// heldMax bounds the sum of times that grants hold a lock. It is above twice the greatest uncertainty.
const heldMax = 1 << 62

// endAfter lets g begin at start, and end as early as it can after that.
func (gs *grants) endAfter(g *grant, start model.Stamp) {
	g.start = start
	held, until := start, start
	if g.renewal >= 0 {
		r := &gs.renewals[g.renewal]
		held, until = start.Later(r.last), r.until
	}
	if g.released >= 0 {
		g.end = held.Later(gs.called(g.released)) // nothing else ended it
		return
	}
	g.end = until.Later(start.After(gs.lease(g)))
	if mayEnd := held.Later(g.mayEnd); mayEnd.Before(g.end) {
		g.end = mayEnd
	}
}

// restart lets g begin as if there were no other grant.
func (gs *grants) restart(g *grant) {
	g.cause = -1
	gs.endAfter(g, gs.called(g.op))
}

// judged counts the grants that can be contradicted. Clocks that are wrong explain everything as long as the grants of
// a key hold the lock for no longer than twice the uncertainty, all together.
func (gs *grants) judged() (n int) {
	wrong := 2 * uint64(gs.h.Header.UncertaintyNanos)
	for i := range gs.list {
		if gs.list[i].held > wrong {
			n++
		}
	}
	return n
}

// compareBefore compares g with the grant before it on its key. Without a property there is no violation.
func (gs *grants) compareBefore(g *grant) (v violation) {
	if g.previous < 0 {
		return v
	}
	p, returned := &gs.list[g.previous], gs.returned(g.op)
	v = violation{op: g.op, other: p.op, holder: g.previous}
	switch {
	case p.token == g.token:
		v.property = TokenUnique
	case returned.Before(p.start):
		v.property = TokenOrder
	case returned.Before(p.end) && p.released >= 0 && !returned.Before(p.start.After(gs.lease(p))):
		v.property, v.op, v.other = StaleRelease, p.released, g.op
	case returned.Before(p.end):
		v.property = Overlap
	}
	return v
}

// compareReleases compares the releases of grant i with it and with each other.
func (gs *grants) compareReleases(i int32) violation {
	g := &gs.list[i]
	v := violation{op: g.notFound, other: g.released, holder: i}
	switch {
	case g.next >= 0 && gs.list[g.next].token == g.token:
		// Its releases may belong to the next grant, which is the violation.
	case g.releasedAgain >= 0:
		v.property, v.op = DoubleRelease, g.releasedAgain
	case g.released >= 0 && gs.returned(g.released).Before(g.end):
		v.property, v.op = NotHolder, gs.renewals[g.renewal].op
	case g.notFound < 0 || !gs.returned(g.notFound).Before(g.end):
	case g.released >= 0 && !gs.returned(g.notFound).Before(g.start.After(gs.lease(g))):
		v.property, v.op, v.other = NotFoundThenReleased, g.released, g.notFound
	default:
		v.property = NotFoundWhileHeld
	}
	return v
}
