package invariant

import (
	"slices"

	"ticketing/model/trace"
)

// This file decides whether a client is full. That is a cause to fail a call (justified-failure), or to let it wait
// (prompt).
//
// A client may declare that it has room for only MaxAcquires acquires and MaxReleases releases at a time. Its load is
// the work that takes up that room. It may also declare that it reserves room for the releases of MaxHeld grants, so
// that a caller who holds a lock can always release it. The trace does not show the client's tables, so the checker
// errs in the client's favor: it overestimates the load, and relies on a reservation only if it surely stands.

// These name the values of a parameter "release", which says which of the two kinds of calls is meant.
const (
	ofAcquires = false
	ofReleases = true
)

// room is what is known of the free places in a client.
type room struct {
	held      int   // an upper bound on the number of grants that callers got and have not begun to release
	crowdedIn int64 // the latest step in which the client may have had more grants than MaxHeld

	acquires, releases fullness
}

// A fullness says whether a client may be full for one kind of call, or else since when it has had room.
type fullness struct {
	full      bool
	roomSince moment
}

// of returns the fullness for releases or for acquires.
func (r *room) of(release bool) *fullness {
	if release {
		return &r.releases
	}
	return &r.acquires
}

// noteReservation notes that a client with MaxHeld reserves room for the release of a grant, which has just been
// delivered for an open acquire. If that is one grant too many, the client may drop the reservation of any of its
// grants, so all reservations up to this step become uncertain.
//
// The reservation lasts until leaseEnds, the first reading at which the client may take the lease for over. That counts
// from the reading at the write, and not from the highest reading so far, because a client need not have seen what its
// clock showed just before it was set back.
func (c *client) noteReservation(release name, leaseEnds trace.Time) {
	limit := c.traits.MaxHeld
	if limit == 0 {
		return
	}
	c.room.held++
	// A grant keeps its place until the end of its release, so the releases in progress count too.
	if c.room.held+c.loadBound() > limit && c.room.held+c.load(ofReleases) > limit {
		c.room.crowdedIn = c.steps
	}
	c.grants.find(release).reservedUntil = moment{steps: c.steps, reading: leaseEnds}
}

// noteUnseenGrant notes that the client may hold a grant which noteReservation has not counted, because it has taken a
// stray for a reply. That grant may have displaced any reservation so far.
func (c *client) noteUnseenGrant() {
	c.room.held++
	c.room.crowdedIn = c.steps
}

// takeReservation uses up the reservation of a grant for a new call of Release, and reports whether that call surely
// has room reserved for it. Only the first release of a grant can. It must be called before the call is recorded.
func (c *client) takeReservation(release name) bool {
	g := c.grants.find(release)
	switch {
	case g == nil, c.traits.MaxHeld == 0:
		return false
	case g.releaseCalled: // Release was called for this grant before.
		c.noteReleasesOvertaken(release)
		return false
	case g.forged:
		return false // Several callers may hold a forged grant, so it goes on counting as held.
	}
	c.room.held--
	return c.isStillReserved(g)
}

// noteReleasesOvertaken takes the reservation away from the recent calls that release a grant, now that it is released
// again. A client with slack may get to the new call first, and give it the room.
func (c *client) noteReleasesOvertaken(release name) {
	if !c.hasSlack() {
		return
	}
	for i := range c.calls {
		if call := &c.calls[i]; call.name == release && !c.hasReacted(call.start) {
			call.reserved = false
		}
	}
}

// isStillReserved reports whether the reservation for g surely stands: the client has not had too many grants since it
// was made, and the lease is not over.
func (c *client) isStillReserved(g *grant) bool {
	madeIn := g.reservedUntil.steps
	return madeIn > c.room.crowdedIn && !c.mayHavePassed(g.reservedUntil, 0)
}

// hasOwnRoom reports whether call is a release that surely gets the room that was reserved for it.
func (c *client) hasOwnRoom(call *call) bool {
	if !call.reserved {
		return false
	}
	// A client with slack may handle a later grant before this call, and drop the reservation for that grant.
	return !c.hasSlack() || c.isStillReserved(c.grants.find(call.name))
}

// noteRoomForCall marks the newest call as atCapacity if the client may have no room for it. It also marks the calls of
// the same kind to which the client has yet to react, because the newest may overtake them and get their room.
func (c *client) noteRoomForCall(newest *call) {
	if !c.mayBeOverfull(newest.release) {
		return
	}
	c.room.of(newest.release).full = true
	for i := range c.calls {
		if call := &c.calls[i]; call.release == newest.release && !c.hasReacted(call.start) {
			call.atCapacity = true
		}
	}
}

// noteRoomRegained notes, at the end of a step, if a client that was full has room for all its calls again. The calls
// that have waited for room are due from then on (see exemptAtCapacity).
func (c *client) noteRoomRegained() {
	for _, release := range [...]bool{ofAcquires, ofReleases} {
		if f := c.room.of(release); f.full && !c.mayBeOverfull(release) {
			*f = fullness{roomSince: c.now()}
		}
	}
}

// mayBeOverfull reports whether the client may have more releases, or more acquires, than it takes at a time.
func (c *client) mayBeOverfull(release bool) bool {
	limit := c.traits.MaxAcquires
	if release {
		limit = c.traits.MaxReleases
	}
	if limit == 0 || c.loadBound() <= limit {
		return false
	}

	load := c.load(release)
	if release {
		load -= c.releasesInOwnRoom()
	}
	return load > limit
}

// releasesInOwnRoom returns how many open releases surely use reserved room, and so do not count toward MaxReleases.
func (c *client) releasesInOwnRoom() (count int) {
	for i := range c.calls {
		// A client with slack may still give the room away until it gets to the call.
		if call := &c.calls[i]; c.hasOwnRoom(call) && (!c.hasSlack() || c.hasReacted(call.start)) {
			count++
		}
	}
	return count
}

// loadBound returns an upper bound on load that takes no loop to compute.
func (c *client) loadBound() int { return len(c.calls) + len(c.requests) + len(c.leftovers) }

// load counts the releases, or the acquires, that may take up room: open calls, and work whose caller has left.
func (c *client) load(release bool) (count int) {
	for i := range c.calls {
		if call := &c.calls[i]; call.release == release && call.op != trace.CloseOp {
			count++
		}
	}
	for i := range c.requests {
		if req := &c.requests[i]; req.release == release && req.abandoned {
			count++
		}
	}
	for _, l := range c.leftovers {
		if l.release == release && c.exemptLeftover(l) {
			count++
		}
	}
	return count
}

// exemptFull lets a call fail if the client may have had no room for it, unless it is a release with room of its own.
//
// For example, a client with a MaxAcquires of 1 has an acquire under way, and answers a second one with NotSent at
// once. Without the exemption, justified-failure would find no cause for that. The exemption ends when the request of
// the call is written, which shows that it has found room (see recordRequestOfCall).
//
// Test trace: "passes by full" in testdata/causes.txt.
func (c *client) exemptFull(call *call) bool {
	return c.exempt("full", call.atCapacity && !c.hasOwnRoom(call))
}

// exemptAtCapacity lets a call for which the client may have had no room wait for a place, instead of failing as
// exemptFull allows.
//
// For example, a client with a MaxAcquires of 1 has an acquire under way, and holds a second one back although its
// connection is idle. Without the exemption, the guarantee "prompt" would require it to write that request. The
// exemption ends once the client has room for all its calls, and has had the time to react to that.
//
// Test trace: "passes by at-capacity" in testdata/requests.txt.
func (c *client) exemptAtCapacity(call *call) bool {
	f := c.room.of(call.release)
	return c.exempt("at-capacity", call.atCapacity && (f.full || !c.hasReacted(f.roomSince)))
}

// A leftover is work that the trace no longer shows, but that may still take up room in the client.
type leftover struct {
	release bool   // it takes the room of a release, and not of an acquire
	until   moment // when it ends, not counting the slack
}

// addLeftover adds a leftover that lasts for span and one slack, and forgets those that have ended.
func (c *client) addLeftover(release bool, span trace.Time) {
	c.leftovers = slices.DeleteFunc(c.leftovers, func(l leftover) bool { return c.hasPassed(l.until, 0) })
	c.leftovers = append(c.leftovers, leftover{release: release, until: c.now().add(span)})
}

// noteRequestEnded lets req, which has just been answered or lost, keep its room for one slack if its callers have
// left. A client with slack frees that room only when it gets to the reply or the loss.
func (c *client) noteRequestEnded(req *request) {
	if req.abandoned && c.hasSlack() {
		c.addLeftover(req.release, 0)
	}
}

// noteWaiterKept lets call, which returns in e, keep its room for one slack if the client may wrongly believe that its
// request is still under way. That happens when a client with slack and KeepsWaiters gives up a call just after its
// reply has come or its connection was lost. The trace shows no request any more, but the waiter is still there.
func (c *client) noteWaiterKept(e *trace.Event, call *call) {
	endUnnoticed := call.stage == answered || call.lost && c.mayGiveUp(call)
	mayKeepWaiter := c.hasSlack() && c.traits.KeepsWaiters
	if e.Outcome == trace.Indeterminate && endUnnoticed && mayKeepWaiter {
		c.addLeftover(call.release, 0)
	}
}

// exemptLeftover lets l count as work that the client still has, although no call or request stands for it.
//
// For example, a client with DetachedRelease and a MaxReleases of 1 goes on with a cancelled release, whose connection
// is then lost. It refuses another release while it tries again. Without the exemption, justified-failure would report
// that the client has room. The exemption ends one slack after l.until.
//
// Test trace: "passes by leftover" in testdata/causes.txt.
func (c *client) exemptLeftover(l leftover) bool {
	return c.exempt("leftover", !c.hasPassed(l.until, 0))
}
