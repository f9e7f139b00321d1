package invariant

import (
	"slices"

	"ticketing/model/trace"
)

// This file decides whether a client is full. That is a cause to fail a call (justified-failure), or to let it wait
// (prompt).

// room is what is known of the free places in a client.
type room struct {
	held      int   // at least the number of grants that callers got and have not begun to release
	crowdedIn int64 // the latest step in which the client may have had more grants than trace.Traits.MaxHeld

	acquires, releases vacancy
}

// A vacancy says since when a client that has been full has had room again.
type vacancy struct {
	full  bool
	since moment
}

func (r *room) of(release bool) *vacancy {
	if release {
		return &r.releases
	}
	return &r.acquires
}

// noteGrantRoom applies to a grant that is delivered for the open call of an acquire. A client that declares MaxHeld
// reserves room for its release. If that is one grant too many, it may take the room from any of them.
//
// leaseEnds is the first reading at which the client may take the lease for over. It does not count from the highest
// reading, because a client need not have seen what its clock showed just before it was set back.
func (c *client) noteGrantRoom(release name, leaseEnds trace.Time) {
	limit := c.traits.MaxHeld
	if limit == 0 {
		return
	}
	c.room.held++
	if c.room.held+c.workBound() > limit && c.room.held+c.load(true) > limit {
		c.room.crowdedIn = c.steps
	}
	c.grants.find(release).reservedUntil = moment{steps: c.steps, reading: leaseEnds}
}

// noteUnseenGrant applies when the client may hold a grant that the tracker has not counted.
func (c *client) noteUnseenGrant() {
	c.room.held++
	c.room.crowdedIn = c.steps
}

// takeReservation applies before a call of Release is recorded, and reports whether the client surely has room reserved
// for it.
func (c *client) takeReservation(release name) bool {
	g := c.grants.find(release)
	switch {
	case g == nil, c.traits.MaxHeld == 0:
		return false
	case g.givenUp:
		// With slack, this call may overtake the first one and get its room.
		for i := range c.calls {
			if call := &c.calls[i]; call.name == release && c.hasSlack() && !c.hasReacted(call.start) {
				call.reserved = false
			}
		}
		return false
	case g.forged:
		return false // several callers may hold it, so it goes on counting as held
	}
	c.room.held--
	return c.isReserved(g)
}

func (c *client) isReserved(g *grant) bool {
	return g.reservedUntil.steps > c.room.crowdedIn && !c.mayHavePassed(g.reservedUntil, 0)
}

// hasOwnRoom reports whether call is a release that surely gets the room that was reserved for it. A client with slack
// may have given that to a grant which it has handled first.
func (c *client) hasOwnRoom(call *call) bool {
	return call.reserved && (!c.hasSlack() || c.isReserved(c.grants.find(call.name)))
}

// noteLoad notes whether the client had room for a new call. With slack, that call may overtake other recent ones.
func (c *client) noteLoad(newest *call) {
	if !c.isOverfull(newest.release) {
		return
	}
	c.room.of(newest.release).full = true
	for i := range c.calls {
		if call := &c.calls[i]; call.release == newest.release && !c.hasReacted(call.start) {
			call.atCapacity = true
		}
	}
}

// noteRoom applies at the end of a step.
func (c *client) noteRoom() {
	for _, release := range [...]bool{false, true} {
		if v := c.room.of(release); v.full && !c.isOverfull(release) {
			*v = vacancy{since: c.now()}
		}
	}
}

// isOverfull reports whether the client may have more releases, or more acquires, than it takes at a time.
func (c *client) isOverfull(release bool) bool {
	limit := c.traits.MaxAcquires
	if release {
		limit = c.traits.MaxReleases
	}
	if limit == 0 || c.workBound() <= limit {
		return false
	}

	load := c.load(release)
	for i := range c.calls {
		// A client with slack may still give the room away until it gets to the call.
		if call := &c.calls[i]; release && c.hasOwnRoom(call) && (!c.hasSlack() || c.hasReacted(call.start)) {
			load--
		}
	}
	return load > limit
}

// workBound is a cheap upper bound on load.
func (c *client) workBound() int { return len(c.calls) + len(c.requests) + len(c.leftovers) }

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

// exemptFull lets a call fail for which the client had no room. It ends when the request of the call is written.
func (c *client) exemptFull(call *call) bool {
	return c.exempt("full", call.atCapacity && !c.hasOwnRoom(call))
}

// exemptAtCapacity lets a call for which the client had no room wait for a place instead of failing. It ends one slack
// after the client has room for all its calls.
func (c *client) exemptAtCapacity(call *call) bool {
	v := c.room.of(call.release)
	return c.exempt("at-capacity", call.atCapacity && (v.full || !c.hasReacted(v.since)))
}

// A leftover is work that the trace no longer shows, but that may still take up room in the client.
type leftover struct {
	release bool
	until   moment
}

func (c *client) addLeftover(release bool, span trace.Time) {
	c.leftovers = slices.DeleteFunc(c.leftovers, func(l leftover) bool { return c.hasPassed(l.until, 0) })
	c.leftovers = append(c.leftovers, leftover{release: release, until: c.now().add(span)})
}

// noteRequestEnded applies to a request that is answered or lost. A client with slack may not know that yet.
func (c *client) noteRequestEnded(req *request) {
	if req.abandoned && c.hasSlack() {
		c.addLeftover(req.release, 0)
	}
}

// noteReplyPassedOver applies to a call that returns. If it ends Indeterminate although its reply has come, a client
// with slack may not have read that reply yet, and still keep the waiter. The same holds if the call is given up just
// after its connection was lost.
func (c *client) noteReplyPassedOver(e *trace.Event, call *call) {
	unnoticed := call.stage == answered || call.lost && c.mayGiveUp(call)
	if e.Outcome == trace.Indeterminate && unnoticed && c.hasSlack() && c.traits.KeepsWaiters {
		c.addLeftover(call.release, 0)
	}
}

// exemptLeftover lets l count toward the load of the client. It ends one slack after the time of l.
func (c *client) exemptLeftover(l leftover) bool {
	return c.exempt("leftover", !c.hasPassed(l.until, 0))
}
