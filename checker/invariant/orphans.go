package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// orphan: A parsed token that nobody will hold is released by its exact token. With no token known, nothing is sent.
// lane: Releases of orphans have bounded capacity of their own. Acquires can neither fill it nor stand before it, and
// it survives the connection.

// An orphan is a grant that may take up a place in the client's lane.
type orphan struct {
	name             // of its release
	copies    int    // how often it was delivered; each copy may take up a place
	overflows int    // how many orphans the client may have dropped since this one came, and has not been seen to
	required  bool   // the client has to release it
	tried     bool   // a release was written
	settled   bool   // a release was answered
	overtaken bool   // an acquire was written while it was waiting
	unasked   bool   `state:"unused: slack"`           // it answers no request, so the client could not expect it
	excused   Set    `state:"unused: slack, wire 0.4"` // see excuseOnce
	arrivedAt moment // its latest delivery
	changedAt moment // its arrival, the latest reply, the overtaking, or the latest loss of a connection
	delivery  mark   `state:"neutral: without slack, it only decides what counts as an occasion"`
}

func (c *client) orphan(what name) *orphan {
	return first(c.orphans, func(o *orphan) bool { return o.name == what })
}

// laneTimeout returns how long the client tries to release an orphan.
func (c *client) laneTimeout() trace.Time { return atLeast(c.traits.LaneTimeout) }

// noteUnclaimedGrant applies to a reply for no caller. late says that it answers a request whose caller has left.
func (c *client) noteUnclaimedGrant(e *trace.Event, conn *conn, late bool) {
	if e.Frame != wire.OpGranted {
		return
	}
	g := c.grants.find(releaseOf(e))
	inUse := g != nil && g.claimed && !g.givenUp && !g.orphaned
	if inUse && !late && !c.exemptCopyFirst(e) {
		return // releasing it breaks the guarantee holder
	}

	// A grant may be in use if its owner is another client's, or if its token has come before, for whichever key.
	unused := e.Key != trace.None && c.owner(e.Owner.N) != nil && !c.wasDelivered(e.Token)
	// If conn has delivered a fatal frame before this one, nothing counts.
	counts := !conn.sawFatalFrame() || conn.fatal == c.input.mark
	c.addOrphan(releaseOf(e), unused && counts, c.exemptTainted(conn.tainted) || c.exemptOldToken(e.Token, late))
	c.orphan(releaseOf(e)).unasked = !late
}

// noteDeclined applies to an acquire that returns without the grant that was delivered for it.
func (c *client) noteDeclined(e *trace.Event, call *call) {
	if call.reply.frame != wire.OpGranted {
		return
	}
	what := name{id: call.reply.token, key: call.key, release: true}
	declined := e.Outcome == trace.Declined
	g := *c.grants.find(what)
	c.addOrphan(what, declined && !g.released && !g.notFound, c.exemptTainted(call.tainted))
	o := c.orphan(what)
	o.delivery = call.reply
	if declined && g.written {
		c.count(rule.Orphan, false) // it was handed back before the call returned
		o.tried = true
		c.dropRequirement(o, c.exemptOneTry())
	}
}

// noteUnparsed applies to bytes that may follow a fatal frame or a close. The trace does not parse those.
func (c *client) noteUnparsed(conn *conn) {
	if !conn.down && !conn.sawFatalFrame() {
		return
	}
	for i := range c.requests {
		if req := &c.requests[i]; req.conn == conn.id && !req.release {
			what := name{id: c.owner(req.id).token, key: req.key, release: true}
			if c.exemptUnparsed(what) {
				c.addOrphan(what, false, false)
			}
		}
	}
}

// addOrphan notes a grant that the client may release. It has to if that is due, unless it is exempt.
func (c *client) addOrphan(what name, due, exempt bool) {
	c.grants.add(what).orphaned = true
	full := c.mayLaneBeFull()

	o := c.orphan(what)
	if o == nil {
		c.orphans = append(c.orphans, orphan{name: what, required: due, delivery: markOf(c.event)})
		o = &c.orphans[len(c.orphans)-1]
		c.dropRequirement(o, exempt)
	} else {
		// The client may have dropped the first copy, or may drop it for this one, which it need not release.
		c.dropRequirement(o, c.exemptLaneFull(full || o.overflows > 0))
	}
	for i := range c.orphans {
		if waiting := &c.orphans[i]; full && waiting.required {
			waiting.overflows++
		}
	}

	o.copies++
	if !o.required { // the client may take it only now
		o.settled, o.overtaken = false, false
	}
	if !o.required || o.copies == 1 {
		o.arrivedAt = c.now()
		o.changedAt = c.now()
	}
}

// dropRequirement lets the client leave o alone if an exemption applies.
func (c *client) dropRequirement(o *orphan, exempt bool) {
	if o.required && exempt {
		o.required = false
		o.overflows = 0
		if !o.tried {
			c.count(rule.Orphan, true)
		}
	}
}

// noteOrphanSettled applies to the reply to a release, or to an acquire whose caller will get the grant after all.
func (c *client) noteOrphanSettled(e *trace.Event, conn *conn) {
	if o := c.orphan(releaseOf(e)); o != nil {
		o.required = false
		o.overflows = 0
		o.overtaken = false
		// A caller and the lane may each have sent this release. The replies look alike, so the client may give the
		// first to the caller, and keep the orphan until the second comes.
		o.settled = e.Frame != wire.OpGranted && !conn.sawFatalFrame() && !c.inFlight(o.name)
		o.changedAt = c.now()
	}
}

// noteOrphansLost applies when conn goes down. cutShort says that the client may not have read all of it.
func (c *client) noteOrphansLost(conn *conn, cutShort bool) {
	for i := range c.orphans {
		o := &c.orphans[i]
		c.excuse(rule.Lane, o.tried && c.exemptOneTry() && c.request(conn.id, o.name) != nil)
		c.dropRequirement(o, !o.tried && c.exemptUnreadFrame(cutShort, conn, o.delivery.conn, o.arrivedAt))
		if cutShort && !c.hasRead(conn, o.changedAt) {
			o.settled = false // the client may have missed the answer
		}
		o.changedAt = c.now()
	}
}

// noteOvertaken notes the orphans that the acquire of call overtakes. Which rule that breaks depends on whether their
// release follows.
func (c *client) noteOvertaken(call *call) {
	for i := range c.orphans {
		o := &c.orphans[i]
		waiting := !o.overtaken && !c.inFlight(o.name) && !c.mayHavePassed(o.arrivedAt, c.laneTimeout())
		if !waiting || call == nil {
			continue
		}
		if c.exemptEarlierCall(o, call) || c.exemptOrphanRetry(o) {
			c.excuseOnce(&o.excused, rule.Lane, o.required)
		} else {
			o.overtaken = true
			o.changedAt = c.now()
		}
	}
}

// checkOrphans requires the release of each orphan in time, and forgets those that surely have left the lane.
func (c *client) checkOrphans() {
	for i := len(c.orphans) - 1; i >= 0; i-- {
		switch o := &c.orphans[i]; {
		case c.inFlight(o.name), c.exemptLookalike(o):
		case o.required:
			c.checkOrphanReleased(o)
		case c.hasLeftLane(o):
			c.orphans = slices.Delete(c.orphans, i, i+1)
		}
	}
}

// checkOrphanReleased requires the release of o once a working connection is idle, and a dial if there is no
// connection.
func (c *client) checkOrphanReleased(o *orphan) {
	broken, note := rule.Orphan, "the client does not release it"
	since, idle := c.idleSince()
	since = later(since, o.changedAt)
	overdue := idle && c.hasReacted(since)
	switch {
	case o.overtaken:
		note = "the client writes a later acquire without releasing it first"
		since = o.changedAt
		overdue = c.hasReacted(since)
	case len(c.conns) == 0 && c.traits.Lane > 0:
		broken, note = rule.Lane, "the client does not dial to release it"
		since = later(o.changedAt, c.endedAt).add(c.traits.BackoffMax)
		overdue = c.traits.BackoffMax > 0 && c.hasPassed(since, 0)
	}
	if o.tried && broken == rule.Orphan {
		broken, note = rule.Lane, "its release is lost with a connection"
	}
	if !overdue || c.excuseOnce(&o.excused, broken, c.exemptNotYetRead(o) || c.exemptOrphanRetry(o)) {
		return
	}

	c.dropRequirement(o, c.exemptClosing() || c.exemptLaneTimeout(o, since) || c.exemptBehindOtherWrite())
	c.blameOverflow(o)
	if o.required {
		c.omit(broken, c.eventOf(&o.delivery), some(trace.FrameWritten), "no caller gets this grant, and %s", note)
	} else if broken == rule.Lane { // dropRequirement counts for rule orphan
		c.count(rule.Lane, true)
	}
}

// blameOverflow applies to an orphan that the client has evidently dropped. An overflow of the lane explains one such
// orphan. This one takes the earliest that came during its wait, which leaves the most for the others.
func (c *client) blameOverflow(dropped *orphan) {
	overflows := dropped.overflows
	if !c.exemptLaneFull(overflows > 0) {
		return
	}
	c.dropRequirement(dropped, true)
	for i := range c.orphans {
		if o := &c.orphans[i]; o.overflows >= overflows {
			o.overflows--
		}
	}
}

// hasLeftLane reports whether an orphan that is neither required nor in flight no longer takes up a place: its release
// was answered, its time is up, or the client has let a chance to write it pass.
func (c *client) hasLeftLane(o *orphan) bool {
	since, idle := c.idleSince()
	return o.settled && c.hasReacted(o.changedAt) ||
		c.hasPassed(o.arrivedAt, c.laneTimeout()) ||
		idle && c.hasReacted(later(since, o.changedAt))
}

// checkOrphanWritten applies to a release that is being written.
func (c *client) checkOrphanWritten(req *request) {
	o := c.orphan(req.name)
	if o == nil {
		return
	}
	if o.required && !o.tried {
		c.count(rule.Orphan, false)
	}
	contested := first(c.calls, func(call *call) bool { return !call.release && call.stage == queued }) != nil
	// A release that the client could have omitted shows that it had taken the orphan, unless slack hides when.
	taken := o.required || req.lane && !o.tried && !c.hasSlack()
	if contested || req.conn != o.delivery.conn {
		c.count(rule.Lane, !taken)
	}

	switch size := c.traits.Lane; {
	case taken && o.overtaken:
		c.fail(rule.Lane, o.delivery,
			"an acquire was written first, although this release was due since %v", o.delivery)
	case req.lane && size > 0 && c.laneRequests(req.conn) > size:
		c.fail(rule.Lane, o.delivery, "the lane is full already: it has room for %d", size)
	}
	o.tried = true
	c.dropRequirement(o, c.exemptOneTry())
}

// laneRequests counts the unanswered releases of orphans on a connection whose replies the client has to read.
func (c *client) laneRequests(id trace.ConnID) (count int) {
	for i := range c.requests {
		if req := &c.requests[i]; req.lane && req.conn == id && c.mustRead(c.conn(id)) {
			count++
		}
	}
	return count
}

// checkTokenKnown forbids guessing a token. Keys that the workload does not use are the client's own business.
func (c *client) checkTokenKnown(release name) {
	if release.key < 0 {
		return
	}
	if g := c.grants.find(release); g == nil {
		c.failUnmatched(rule.Orphan, trace.ReplyRead, "no reply has granted this lock with this token")
	} else {
		c.excuse(rule.Orphan, g.orphaned && !g.delivered) // The grant is known only through exemptUnparsed.
	}
}

// exemptUnparsed applies to what the server has granted to an unanswered acquire, if its connection delivers bytes that
// the trace does not parse. A client may parse them, to release that grant.
func (c *client) exemptUnparsed(release name) bool {
	return c.exempt("unparsed-grant", release.id != 0 && c.grants.find(release) == nil)
}

// exemptOldToken applies to a grant that is unmatched for the client, and not newer than all grants of its callers. A
// client need not remember those one by one (rule held-grant).
func (c *client) exemptOldToken(token uint64, late bool) bool {
	matched := late && c.traits.KeepsWaiters
	return c.exempt("old-token", token <= c.maxToken && !matched)
}

// mayLaneBeFull reports whether no place in the lane is surely free. A client that declares no lane has room for one.
func (c *client) mayLaneBeFull() bool {
	used := 0
	for i := range c.orphans {
		used += c.orphans[i].copies
	}
	return used >= max(1, c.traits.Lane)
}

// exemptLaneFull applies to one orphan for each that arrives while the lane may be full. The client may drop the new
// one or any that is waiting, so which it is shows only when a release stays away (see blameOverflow).
func (c *client) exemptLaneFull(overflowed bool) bool { return c.exempt("lane-full", overflowed) }

// exemptLaneTimeout applies to an orphan whose time may have been up before its release was overdue.
func (c *client) exemptLaneTimeout(o *orphan, since moment) bool {
	overdueFor := c.running - since.running - c.traits.Slack
	return c.exempt("lane-timeout", c.mayHavePassed(o.arrivedAt, c.laneTimeout()+max(0, overdueFor)))
}

// exemptLookalike applies to a forged grant of the leader check's own token while a leader check is in flight. That
// may be its release, so it keeps its place in the lane.
func (c *client) exemptLookalike(o *orphan) bool {
	check := name{id: wire03.LeaderCheckToken, key: trace.None, release: true}
	return c.exempt("lookalike", o.id == check.id && c.inFlight(check))
}

// exemptOneTry applies to an orphan whose release was written once, if the client promises no more.
func (c *client) exemptOneTry() bool { return c.exempt("one-try", c.traits.Lane == 0) }

// exemptNotYetRead applies to an orphan that a client with slack may not have got to. It ends when that client has
// closed the connection on which the grant came unmatched, or has finished a write on it.
func (c *client) exemptNotYetRead(o *orphan) bool {
	conn := c.conn(o.delivery.conn)
	if conn == nil || conn.down {
		return false
	}
	return c.exempt("orphan-not-yet-read", c.hasSlack() && (conn.sawFatalFrame() || !c.hasRead(conn, o.arrivedAt)))
}

// exemptEarlierCall applies to an acquire that a client with slack may have passed to its transport before it knew
// that the release of o was due.
func (c *client) exemptEarlierCall(o *orphan, call *call) bool {
	earlier := c.hasSlack() && call.start.running <= o.changedAt.running+c.traits.Slack
	return c.exempt("earlier-call", earlier) || c.exemptNotYetRead(o)
}

// holder: A lock in use is never released behind its holder.

// checkHolder applies when a caller gets a grant.
func (c *client) checkHolder(what name) {
	g := c.grants.add(what)
	exempt := c.exemptGivenUpFirst(g) || c.exemptOrphaned(g)
	c.count(rule.Holder, exempt)
	if g.written && !exempt {
		c.failHolder(what)
	}
}

// checkNotHeld applies to a release that is being written.
func (c *client) checkNotHeld(req *request) {
	g := c.grants.find(req.name)
	inUse := g != nil && g.held && !g.givenUp
	if inUse && c.server.holds(req.name) && !c.exemptOrphaned(g) {
		c.failHolder(req.name)
	}
}

func (c *client) failHolder(what name) {
	c.fail(rule.Holder, some(trace.LockGranted), "the client releases token %s, which a caller holds",
		trace.NumberText(what.id))
}

// exemptGivenUpFirst applies to a grant that a node gives to a second caller after the first has begun to release it.
func (c *client) exemptGivenUpFirst(g *grant) bool { return c.exempt("given-up-first", g.givenUp) }

// exemptOrphaned applies to a grant of which a forged copy came for no caller first. The client had to release that.
func (c *client) exemptOrphaned(g *grant) bool { return c.exempt("orphaned-first", g.orphaned) }

// exemptCopyFirst applies to a copy of a grant whose call has not returned yet. Slack leaves open the order of frames
// on different connections, so the client may see the copy first.
func (c *client) exemptCopyFirst(e *trace.Event) bool {
	call := first(c.calls, func(call *call) bool {
		return !call.release && call.key == int32(e.Key) && call.reply.token == e.Token
	})
	return c.exempt("copy-first", c.hasSlack() && call != nil && call.conn != e.Conn)
}
