package checker

import (
	"slices"

	"ticketing/model"
)

// runLinearPass checks each key in isolation. It visits the grants in token order and computes the earliest time at
// which each could have started and ended. It then reports operations that contradict those times, such as an acquire
// that succeeded before the previous grant could have ended.
//
// After reporting a violation, it drops the violated constraint so that one bug does not cause a cascade of reports.
func (a *analysis) runLinearPass() {
	a.findings = findings{}
	a.failed = slices.Grow(a.failed[:0], len(a.tails))[:len(a.tails)]
	clear(a.failed)

	for i := range grantIndex(len(a.grants)) {
		g := &a.grants[i]
		a.scheduleAfterPrevious(g)
		g.checkable = g.start.Before(g.end) || g.previous != none && a.grants[g.previous].checkable

		if v := a.checkHandover(g); v.found() {
			a.report(v)
			a.failed[g.key] = true
			a.scheduleAlone(g)
		}
		if v := a.checkReleases(i); v.found() {
			a.report(v)
			a.failed[g.key] = true
			g.end = g.start
		}
	}
	a.unschedulable = append(a.unschedulable[:0], a.failed...)
	a.checkTimeouts()
}

// checkAcrossKeys verifies that tokens increase across all keys. It repeats the linear pass, this time requiring grants
// to start in token order even if their keys differ. Keys whose grants already conflict are skipped, so any new
// violation must come from the order across keys.
func (a *analysis) checkAcrossKeys() {
	if len(a.h.Keys) == 1 {
		return
	}

	lower := grantIndex(none)
	for i := range grantIndex(len(a.grants)) {
		g := &a.grants[i]
		if a.unschedulable[g.key] {
			continue
		}

		a.scheduleAfterPrevious(g)
		if v := a.checkTokenOrder(lower, i); v.found() {
			a.report(v)
			a.scheduleAlone(g)
		}
		lower = i
	}
}

// checkTokenOrder delays grant i until the grant with the next lower token has started, and checks that it still fits.
func (a *analysis) checkTokenOrder(lower, i grantIndex) violation {
	if lower == none {
		return violation{}
	}
	prev, g := &a.grants[lower], &a.grants[i]
	if g.start.Before(prev.start) {
		g.delayedBy = lower
		a.schedule(g, prev.start)
	}

	v := violation{op: g.acquire, other: prev.acquire, holder: lower}
	switch {
	case g.token == prev.token:
		v.property = TokenUnique
	case a.returned(g.acquire).Before(prev.start):
		v.property = TokenOrder
	case !a.fits(i):
		// These two grants are in order, but ordering the earlier grants pushes this one's start too late.
		v.property = TokenOrder
		v.other, v.holder = a.grants[g.delayedBy].acquire, i
	}
	return v
}

// checkHandover checks that the previous grant on g's key could have ended before g's acquire returned.
func (a *analysis) checkHandover(g *grant) violation {
	if g.previous == none {
		return violation{}
	}
	prev := &a.grants[g.previous]
	returned := a.returned(g.acquire)

	v := violation{op: g.acquire, other: prev.acquire, holder: g.previous}
	switch {
	case prev.token == g.token:
		v.property = TokenUnique
	case returned.Before(prev.start):
		v.property = TokenOrder
	case !returned.Before(prev.end):
		// The lock was free in time.
	case prev.released != none && !returned.Before(a.expiry(prev)):
		// Lease expiry would explain the new grant, so blame the release that succeeded afterward.
		v.property = StaleRelease
		v.op, v.other = prev.released, g.acquire
	default:
		v.property = Overlap
	}
	return v
}

// checkReleases checks the releases of grant i against its schedule and against each other.
func (a *analysis) checkReleases(i grantIndex) violation {
	g := &a.grants[i]
	v := violation{other: g.released, holder: i}
	switch {
	case g.next != none && a.grants[g.next].token == g.token:
		// The releases may belong to either grant of this token. checkHandover reports the duplicate.
	case g.releasedAgain != none:
		v.property = DoubleRelease
		v.op = g.releasedAgain
	case g.notFound == none || !a.returned(g.notFound).Before(g.end):
		// No release returned NotFound too early.
	case g.released != none && !a.returned(g.notFound).Before(a.expiry(g)):
		// Lease expiry would explain the NotFound, so blame the release that succeeded afterward.
		v.property = NotFoundThenReleased
		v.op, v.other = g.released, g.notFound
	default:
		v.property = NotFoundWhileHeld
		v.op = g.notFound
	}
	return v
}

// fits reports whether the schedule of grant i is consistent with the grant's own operations.
func (a *analysis) fits(i grantIndex) bool {
	g := &a.grants[i]
	return !a.returned(g.acquire).Before(g.start) && !a.checkReleases(i).found()
}

// scheduleAlone schedules g to start when its acquire is called, ignoring all other grants.
func (a *analysis) scheduleAlone(g *grant) {
	g.delayedBy = none
	a.schedule(g, a.called(g.acquire))
}

// scheduleAfterPrevious schedules g to start when its acquire is called or when the previous grant on its key ends,
// whichever is later.
func (a *analysis) scheduleAfterPrevious(g *grant) {
	if g.previous == none || !a.called(g.acquire).Before(a.grants[g.previous].end) {
		a.scheduleAlone(g)
		return
	}
	g.delayedBy = g.previous
	a.schedule(g, a.grants[g.previous].end)
}

// schedule starts g at start and ends it as early as possible.
func (a *analysis) schedule(g *grant, start model.Stamp) {
	g.start = start
	if g.released != none {
		g.end = start.Later(a.called(g.released)) // the release succeeded, so nothing else ended the grant
	} else {
		g.end = a.expiry(g).Earlier(start.Later(g.maybeReleasedAt))
	}
}

// expiry returns the earliest expiry of g's lease. The lease begins neither before g.start nor before its request is
// written, and lasts at least as long as the client reported.
func (a *analysis) expiry(g *grant) model.Stamp {
	return g.start.Later(a.written(g)).After(a.lease(g)).Later(a.validUntil(g))
}

// countCheckable computes Result.Grants.
func (a *analysis) countCheckable() (n int) {
	for i := range a.grants {
		if a.grants[i].checkable {
			n++
		}
	}
	return n
}
