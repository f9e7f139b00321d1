package invariant

import (
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/model/wire03"
)

// orphan: A grant that the client has read, and that no caller will hold, is released by its exact token. A client that
// knows no token sends nothing.
// lane: The releases of orphans wait in a bounded queue of their own, the lane, which outlives connections. Acquires
// can neither fill the lane nor overtake it.
//
// A grant becomes an orphan in three ways. A late grant answers a request whose caller has left. An unmatched grant
// answers no request at all. And an acquire may return without the grant that was delivered for it.
//
// The client may release every orphan, but is required to release only those that it has surely read and that are
// surely not in use. An exemption can waive that requirement later. The tracker keeps the other orphans too, because
// they may fill the lane.

// An orphan is a grant that may take up a place in the client's lane.
type orphan struct {
	name          // of its release
	copies    int // how often it was delivered; each copy may take up a place
	overflows int // how many overflows of the lane may have pushed it out; see waiveForOverflow

	required  bool // the client has to release it
	tried     bool // a release was written
	settled   bool // a release was answered, so the client has no reason to keep it
	overtaken bool // an acquire was written while it was waiting
	unasked   bool `state:"unused: slack"`           // it answers no request, so the client could not expect it
	counted   Set  `state:"unused: slack, wire 0.4"` // the invariants for which countOnceIfExempt has counted it

	arrivedAt moment // the delivery from which its time in the lane counts
	changedAt moment // its arrival, the latest reply, the overtaking, or the latest loss of a connection
	delivery  mark   `state:"neutral: without slack, it only decides what counts as an occasion"`
}

func (c *client) orphan(what name) *orphan {
	return first(c.orphans, func(o *orphan) bool { return o.name == what })
}

// laneTimeout returns how long the client must keep trying to release an orphan. That is a second if it declares no
// time.
func (c *client) laneTimeout() trace.Time { return orOneSecond(c.traits.LaneTimeout) }

// noteLateGrant makes an orphan of the grant in e, if e has one. It answers an acquire whose caller has left.
func (c *client) noteLateGrant(e *trace.Event, conn *conn) {
	if e.Frame != wire.OpGranted {
		return
	}
	o := c.noteUnclaimedGrant(e, conn)
	o.unasked = false

	// To a client that has dropped the waiter, a late grant looks unmatched (see noteUnmatchedGrant).
	if o.copies == 1 && !c.traits.KeepsWaiters {
		c.waiveIf(o, c.exemptOldToken(e.Token))
	}
}

// noteUnmatchedGrant makes an orphan of the grant in e, if e has one. It answers no request.
func (c *client) noteUnmatchedGrant(e *trace.Event, conn *conn) {
	if e.Frame != wire.OpGranted {
		return
	}
	if c.belongsToCaller(releaseOf(e)) && !c.exemptCopyFirst(e) {
		return // This is a copy of a caller's grant, and releasing it would break the guarantee holder.
	}
	o := c.noteUnclaimedGrant(e, conn)
	o.unasked = true

	// Only the first delivery counts, because an orphan that is in the lane stays there when its token becomes old.
	if o.copies == 1 {
		c.waiveIf(o, c.exemptOldToken(e.Token))
	}
}

// belongsToCaller reports whether a grant was delivered for a caller, who has not begun to release it. That is not
// enough if the grant has been an orphan too.
func (c *client) belongsToCaller(release name) bool {
	g := c.grants.find(release)
	return g != nil && g.claimed && !g.releaseCalled && !g.orphaned
}

// noteUnclaimedGrant notes the grant in e, for which no call waits, and returns its orphan.
func (c *client) noteUnclaimedGrant(e *trace.Event, conn *conn) *orphan {
	if o := c.orphan(releaseOf(e)); o != nil {
		c.noteOrphanCopy(o)
		return o
	}

	// The client need not read beyond a fatal frame. An unmatched grant is itself one.
	afterFatalFrame := conn.sawFatalFrame() && conn.fatal != c.input.mark
	o := c.addOrphan(releaseOf(e))
	o.required = !afterFatalFrame && !c.mayBeInUse(e)
	c.waiveIf(o, c.exemptTainted(conn.tainted))
	c.enterLane(o)
	return o
}

// mayBeInUse reports whether somebody may hold the grant in e, although no call waits for it. That is so if the client
// cannot have asked for it, because the key is not of the workload or the owner is not the client's. It is also so if
// the token has come before, for whichever key.
func (c *client) mayBeInUse(e *trace.Event) bool {
	return e.Key == trace.None || c.owner(e.Owner.N) == nil || c.wasDelivered(e.Token)
}

// noteDeclined makes an orphan of the grant that was delivered for call, if there is one. The call returns the outcome
// in e, which is not Granted.
//
// The outcome Declined says that the client has read the grant and hands it back, so the release is required. After any
// other outcome, such as Indeterminate, the client may never have read the grant.
func (c *client) noteDeclined(e *trace.Event, call *call) {
	if call.reply.frame != wire.OpGranted {
		return
	}
	what := name{id: call.reply.token, key: call.key, release: true}
	declined := e.Outcome == trace.Declined
	g := *c.grants.find(what)

	o := c.orphan(what)
	if o != nil {
		c.noteOrphanCopy(o)
	} else {
		o = c.addOrphan(what)
		o.required = declined && !g.released && !g.notFound
		c.waiveIf(o, c.exemptTainted(call.tainted))
		c.enterLane(o)
	}
	o.delivery = call.reply

	// The client may have written the release before the call returned, when the tracker had no orphan to count it for.
	if declined && g.written {
		c.count(rule.Orphan, false)
		o.tried = true
		c.waiveIf(o, c.exemptOneTry())
	}
}

// noteUnparsed handles bytes that may follow a fatal frame or a close on conn. The trace does not parse those, but the
// client may. So whatever the server has granted to an unanswered acquire on conn becomes an orphan, whose release is
// not required.
func (c *client) noteUnparsed(conn *conn) {
	if !conn.down && !conn.sawFatalFrame() {
		return
	}
	for i := range c.requests {
		if req := &c.requests[i]; req.conn == conn.id && !req.release {
			what := name{id: c.owner(req.id).token, key: req.key, release: true}
			if c.exemptUnparsed(what) {
				c.enterLane(c.addOrphan(what))
			}
		}
	}
}

// addOrphan adds an orphan that arrives now, and whose release is not required. The caller may change that, and must
// then call enterLane.
func (c *client) addOrphan(what name) *orphan {
	c.grants.add(what).orphaned = true
	c.orphans = append(c.orphans, orphan{name: what, arrivedAt: c.now(), changedAt: c.now(), delivery: markOf(c.event)})
	return &c.orphans[len(c.orphans)-1]
}

// enterLane notes that one more copy of o needs a place in the lane. If the lane may be full, that is an overflow: the
// client may drop o, or any orphan that is waiting.
func (c *client) enterLane(o *orphan) {
	if c.mayLaneBeFull() {
		for i := range c.orphans {
			if waiting := &c.orphans[i]; waiting.required {
				waiting.overflows++
			}
		}
	}
	o.copies++
}

// noteOrphanCopy notes that the grant of o has been delivered once more.
func (c *client) noteOrphanCopy(o *orphan) {
	// A full lane may have dropped the first copy, or may drop it now to make room for the second. The client need not
	// release the second, since a token that has come before may be in use.
	c.waiveIf(o, c.exemptLaneFull(c.mayLaneBeFull() || o.overflows > 0))
	c.enterLane(o)

	// If the client was free to forget the first copy, then this one may be a new orphan to it.
	if !o.required {
		o.settled, o.overtaken = false, false
		o.arrivedAt = c.now()
		o.changedAt = c.now()
	}
}

// waiveIf ends the requirement to release o if exempt is true. It counts an exempt occasion of the rule orphan, unless
// the occasion was counted when a release was written.
func (c *client) waiveIf(o *orphan, exempt bool) {
	if o.required && exempt {
		o.required = false
		o.overflows = 0
		if !o.tried {
			c.count(rule.Orphan, true)
		}
	}
}

// noteOrphanAnswered ends the requirement to release the orphan that the reply in e is about, if there is one. The
// reply either answers the release, or gives the grant to a caller after all.
func (c *client) noteOrphanAnswered(e *trace.Event, conn *conn) {
	o := c.orphan(releaseOf(e))
	if o == nil {
		return
	}
	o.required = false
	o.overflows = 0
	o.overtaken = false
	o.changedAt = c.now()

	switch {
	case e.Frame == wire.OpGranted:
		o.settled = false // The lane may still hold its own copy of the grant.
	case conn.sawFatalFrame():
		o.settled = false // The client may not read this reply.
	default:
		// A caller and the lane may each have sent this release. The replies look alike, so the client may give the
		// first to the caller, and keep the orphan until the second comes.
		o.settled = !c.inFlight(o.name)
	}
}

// noteOrphansLost updates the orphans when conn goes down, and gives the client new time to react for each of them.
// cutShort says that the client may not have read all that conn has delivered.
func (c *client) noteOrphansLost(conn *conn, cutShort bool) {
	for i := range c.orphans {
		o := &c.orphans[i]

		// The rule lane would require a release that is lost with conn to be repeated.
		c.countIfExempt(rule.Lane, o.tried && c.exemptOneTry() && c.request(conn.id, o.name) != nil)

		// The client may have missed the grant, unless it has shown by a release that it knows it.
		c.waiveIf(o, !o.tried && c.exemptUnreadFrame(cutShort, conn, o.delivery.conn, o.arrivedAt))
		if cutShort && !c.hadTimeToRead(conn, o.changedAt) {
			o.settled = false // The client may have missed the reply to the release.
		}
		o.changedAt = c.now()
	}
}

// noteOvertaken marks the orphans that still wait for their release while the acquire of call is written. What that
// means shows later. If the release of such an orphan follows, the client has broken the rule lane. If a required
// release never comes, it has broken the rule orphan.
func (c *client) noteOvertaken(call *call) {
	for i := range c.orphans {
		o := &c.orphans[i]
		if o.overtaken || c.inFlight(o.name) || c.mayHavePassed(o.arrivedAt, c.laneTimeout()) {
			continue
		}
		if c.exemptEarlierCall(o, call) || c.exemptOrphanRetry(o) {
			c.countOnceIfExempt(&o.counted, rule.Lane, o.required) // Only a required release is an occasion.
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
		case c.inFlight(o.name), c.exemptLookalike(o): // Its release is under way, or may be.
		case o.required:
			c.checkOrphanReleased(o)
		case c.hasLeftLane(o):
			c.orphans = slices.Delete(c.orphans, i, i+1)
		}
	}
}

// checkOrphanReleased checks that the client does not put off the release of o, which is required and not in flight.
func (c *client) checkOrphanReleased(o *orphan) {
	switch {
	case o.overtaken:
		// The client has written an acquire, so it could have written the release.
		if c.hasReacted(o.changedAt) {
			c.checkUnwrittenRelease(o, o.changedAt, "the client writes a later acquire without releasing it first")
		}
	case len(c.conns) == 0 && c.traits.Lane > 0:
		// A client with a lane has to dial for it within its longest back-off, if it declares one.
		due := later(o.changedAt, c.endedAt).add(c.traits.BackoffMax)
		if c.traits.BackoffMax > 0 && c.hasPassed(due, 0) {
			c.checkOverdueOrphan(o, due, rule.Lane, "the client does not dial to release it")
		}
	default:
		idleSince, idle := c.idleSince()
		due := later(idleSince, o.changedAt)
		if idle && c.hasReacted(due) {
			c.checkUnwrittenRelease(o, due, "the client does not release it")
		}
	}
}

// checkUnwrittenRelease handles a release of o that the client should have written at due. The first try is required by
// the rule orphan, and note says how it was missed. A repetition is required by the rule lane.
func (c *client) checkUnwrittenRelease(o *orphan, due moment, note string) {
	if o.tried {
		c.checkOverdueOrphan(o, due, rule.Lane, "its release is lost with a connection")
	} else {
		c.checkOverdueOrphan(o, due, rule.Orphan, note)
	}
}

// checkOverdueOrphan reports a violation of invariant i, unless an exemption applies. The client had to act for o at
// due, and note says what it has not done.
func (c *client) checkOverdueOrphan(o *orphan, due moment, i rule.Invariant, note string) {
	// These exemptions only give the client more time, so the release stays required.
	if c.countOnceIfExempt(&o.counted, i, c.exemptNotYetRead(o) || c.exemptOrphanRetry(o)) {
		return
	}

	// These end the requirement. An overflow is tried last, because each excuses only one orphan.
	c.waiveIf(o, c.exemptClosing() || c.exemptLaneTimeout(o, due) || c.exemptBehindOtherWrite())
	c.waiveForOverflow(o)

	switch {
	case o.required:
		c.failOmission(i, c.eventOf(&o.delivery), markOfKind(trace.FrameWritten),
			"no caller gets this grant, and %s", note)
	case i == rule.Lane:
		c.count(rule.Lane, true) // waiveIf counts only occasions of the rule orphan.
	}
}

// waiveForOverflow waives the release of an orphan that the client has evidently dropped, if an overflow of the lane
// can explain that. Each overflow explains only one orphan, which must have been waiting or arriving at the time.
//
// The dropped orphan uses up the earliest of its overflows, which leaves the most for the others. For example, X has
// waited through two overflows, and Y, which came later, only through the second. If X is dropped, it uses up the
// first, and Y keeps its own. If Y is dropped, it uses up the second, and X has one left.
func (c *client) waiveForOverflow(dropped *orphan) {
	overflows := dropped.overflows
	if !c.exemptLaneFull(overflows > 0) {
		return
	}
	c.waiveIf(dropped, true)
	for i := range c.orphans {
		// An orphan with at least as many overflows has also waited through the one that is now used up.
		if o := &c.orphans[i]; o.overflows >= overflows {
			o.overflows--
		}
	}
}

// hasLeftLane reports whether o, which is neither required nor in flight, surely takes up no place any more.
func (c *client) hasLeftLane(o *orphan) bool {
	if o.settled && c.hasReacted(o.changedAt) {
		return true
	}
	if c.hasPassed(o.arrivedAt, c.laneTimeout()) {
		return true
	}

	// If the client still had the orphan, it would have written the release to an idle connection.
	since, idle := c.idleSince()
	return idle && c.hasReacted(later(since, o.changedAt))
}

// checkOrphanWritten checks a release that is being written, if it is that of an orphan. No acquire may have overtaken
// it, and the client may not have more such releases in flight than its lane has room for.
func (c *client) checkOrphanWritten(req *request) {
	o := c.orphan(req.name)
	if o == nil {
		return
	}
	if o.required && !o.tried {
		c.count(rule.Orphan, false)
	}

	// Even a release that was not required shows that the client has had the orphan in its lane since it arrived. With
	// slack it does not, because the client may have read the grant only now.
	revealed := req.lane && !o.tried && !c.hasSlack()
	wasInLane := o.required || revealed

	// The rule lane is tested if an acquire could have gone first, or the orphan has had to outlive its connection.
	contested := first(c.calls, func(call *call) bool { return !call.release && call.stage == queued }) != nil
	if contested || req.conn != o.delivery.conn {
		c.count(rule.Lane, !wasInLane)
	}

	switch size := c.traits.Lane; {
	case wasInLane && o.overtaken:
		c.fail(rule.Lane, o.delivery,
			"an acquire was written first, although this release was due since %v", o.delivery)
	case req.lane && size > 0 && c.laneRequests(req.conn) > size:
		c.fail(rule.Lane, o.delivery, "the lane is full already: it has room for %d", size)
	}
	o.tried = true
	c.waiveIf(o, c.exemptOneTry())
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
		c.failWithClosestCall(rule.Orphan, trace.ReplyRead, "no reply has granted this lock with this token")
	} else {
		// An orphan that no reply has delivered is known only through exemptUnparsed.
		c.countIfExempt(rule.Orphan, g.orphaned && !g.delivered)
	}
}

// exemptUnparsed lets the client release a grant that the trace has not shown in any reply, because it may have been in
// bytes that the trace does not parse. The token in release is what the server has granted, or 0.
//
// For example, a caller cancels a sent acquire, and the client closes the connection. One more read returns the grant,
// which the client parses and releases on its next connection. That would be reported as a guessed token, under orphan.
// The exemption covers only the grants to acquires that were unanswered on that connection, for the rest of the run.
//
// Test trace: "passes by unparsed-grant" in testdata/orphans.txt.
func (c *client) exemptUnparsed(release name) bool {
	return c.exempt("unparsed-grant", release.id != 0 && c.grants.find(release) == nil)
}

// exemptOldToken lets the client leave alone a grant for which it has no waiter, if the token is not higher than all
// that its callers got. A client need not remember those tokens one by one, so it cannot rule out that a caller holds
// this one (rule held-grant in client/POLICY.md).
//
// For example, a caller holds token 7, and an unmatched grant of token 6 arrives. The client closes the connection, and
// releases nothing. That would be reported as a violation of orphan. The exemption is decided when the grant arrives,
// and ends with the orphan.
//
// Test trace: "passes by old-token" in testdata/orphans.txt.
func (c *client) exemptOldToken(token uint64) bool { return c.exempt("old-token", token <= c.maxToken) }

// mayLaneBeFull reports whether no place in the lane is surely free. A client that declares no lane has room for one.
func (c *client) mayLaneBeFull() bool {
	used := 0
	for i := range c.orphans {
		used += c.orphans[i].copies
	}
	return used >= max(1, c.traits.Lane)
}

// exemptLaneFull lets the client drop one orphan for each that arrives while its lane may be full. It may drop the new
// one or any that is waiting, so the trace shows which only when a release stays away (see waiveForOverflow).
//
// For example, a lane with one place holds token 7 when token 8 arrives. The client releases only one of the two. The
// other would be reported under orphan. The exemption ends when each overflow has excused one orphan, or the orphans
// that it could excuse are gone.
//
// Test trace: "passes by lane-full" in testdata/orphans.txt.
func (c *client) exemptLaneFull(overflowed bool) bool { return c.exempt("lane-full", overflowed) }

// exemptLaneTimeout lets the client drop an orphan whose LaneTimeout may have run out before the client had to act for
// it. The client had to act at due, or within its slack.
//
// For example, a client with a LaneTimeout of 5 s writes the release, gets no reply, and loses the connection after
// more than 5 s. It does not dial to try again. That would be reported as a violation of lane. The exemption ends with
// the orphan.
//
// Test trace: "passes by lane-timeout" in testdata/orphans.txt.
func (c *client) exemptLaneTimeout(o *orphan, due moment) bool {
	// This check may run long after the client had to act. The timeout must have run out by then, and not just by now.
	overdueFor := max(0, c.running-due.running-c.traits.Slack)
	return c.exempt("lane-timeout", c.mayHavePassed(o.arrivedAt, c.laneTimeout()+overdueFor))
}

// exemptLookalike lets an orphan with the token of the leader check keep its place in the lane while a leader check
// seems to be in flight. A leader check is itself a release of that token, so the trace cannot tell the two apart.
//
// For example, a node forges a grant of that token, and the client writes its release, which fills a lane with one
// place. A second orphan arrives before the reply, and the client drops it. If the tracker took the lane for empty, it
// would report a violation of orphan. The exemption ends when no leader check is in flight.
//
// Test trace: "passes by lookalike" in testdata/orphans.txt.
func (c *client) exemptLookalike(o *orphan) bool {
	check := name{id: wire03.LeaderCheckToken, key: trace.None, release: true}
	return c.exempt("lookalike", o.id == check.id && c.inFlight(check))
}

// exemptOneTry lets a client that declares no lane write the release of an orphan only once.
//
// For example, the client writes the release, and the connection is lost before the reply. The client does not repeat
// the release on its next connection. That would be reported as a violation of lane. The exemption begins with the
// first write, and ends with the orphan.
//
// Test trace: "passes by one-try" in testdata/orphans.txt.
func (c *client) exemptOneTry() bool { return c.exempt("one-try", c.traits.Lane == 0) }

// exemptNotYetRead gives a client with slack more time for the release of o while it may not have read the grant.
//
// For example, an unmatched grant arrives on one connection while a write on it blocks. The client reads only after
// that write, and so leaves a second, working connection idle. That would be reported as a violation of orphan.
//
// The exemption ends when the connection of the grant goes down. If that connection has had no fatal frame, it ends
// earlier: one slack after the grant, or after a write that has kept the client from reading.
//
// Test trace: "passes by orphan-not-yet-read" in testdata/orphans.txt.
func (c *client) exemptNotYetRead(o *orphan) bool {
	conn := c.conn(o.delivery.conn)
	if conn == nil || conn.down {
		return false
	}
	// A client that had read a fatal frame would have closed the connection.
	mayBeUnread := conn.sawFatalFrame() || !c.hadTimeToRead(conn, o.arrivedAt)
	return c.exempt("orphan-not-yet-read", c.hasSlack() && mayBeUnread)
}

// exemptEarlierCall lets the acquire of call overtake the release of o, if a client with slack may have passed that
// acquire to its transport before it knew that the release was due.
//
// For example, a caller calls Acquire just after an unmatched grant has arrived. The client queues the acquire before
// it reads the grant, and its next connection carries both in that order. That would be reported as a violation of
// lane. The exemption ends for calls that begin more than one slack after o.changedAt, unless the grant may be unread.
//
// Test trace: "passes by earlier-call" in testdata/orphans.txt.
func (c *client) exemptEarlierCall(o *orphan, call *call) bool {
	earlier := c.hasSlack() && call.start.running <= o.changedAt.running+c.traits.Slack
	return c.exempt("earlier-call", earlier) || c.exemptNotYetRead(o)
}

// holder: A lock in use is never released behind its holder.

// checkGrantNotReleased forbids giving a caller a grant whose release the client has written already.
func (c *client) checkGrantNotReleased(what name) {
	g := c.grants.add(what)
	exempt := c.exemptGivenUpFirst(g) || c.exemptOrphaned(g)
	c.count(rule.Holder, exempt)
	if g.written && !exempt {
		c.failHolder(what)
	}
}

// checkReleaseNotHeld forbids writing req, a release, while a caller holds its grant and the server still honors it.
func (c *client) checkReleaseNotHeld(req *request) {
	g := c.grants.find(req.name)
	if g != nil && g.isInUse() && c.server.holds(req.name) && !c.exemptOrphaned(g) {
		c.failHolder(req.name)
	}
}

func (c *client) failHolder(what name) {
	c.fail(rule.Holder, markOfKind(trace.LockGranted), "the client releases token %s, which a caller holds",
		trace.NumberText(what.id))
}

// exemptGivenUpFirst lets the client give a caller a grant that an earlier caller has begun to release.
//
// For example, the first caller releases token 7, and a faulty node answers the acquire of a second caller with token 7
// again. The client passes that on, although it has written the release. That would be reported as a violation of
// holder. The exemption covers only that grant, for the rest of the run.
//
// Test trace: "passes by given-up-first" in testdata/orphans.txt.
func (c *client) exemptGivenUpFirst(g *grant) bool {
	return c.exempt("given-up-first", g.releaseCalled)
}

// exemptOrphaned lets the client release a grant that a caller gets, if the same grant has been an orphan before.
//
// For example, a forged copy of a grant arrives unmatched on a second connection, and the client releases it, as it has
// to. Then the real grant arrives, and the caller gets it. That would be reported as a violation of holder. The
// exemption covers only that grant, for the rest of the run.
//
// Test trace: "passes by orphaned-first" in testdata/orphans.txt.
func (c *client) exemptOrphaned(g *grant) bool { return c.exempt("orphaned-first", g.orphaned) }

// exemptCopyFirst lets a client with slack take the unmatched grant in e for an orphan, although another connection has
// just delivered the same grant for a caller. Slack leaves open in which order the client reads two connections.
//
// For example, a grant arrives on connection 1, and a copy of it on connection 2. The client reads the copy first and
// releases it, and then gives the grant to its caller. That would be reported as a violation of holder. The exemption
// ends when the call returns: a copy that arrives later is no orphan.
//
// Test trace: "passes by copy-first" in testdata/orphans.txt.
func (c *client) exemptCopyFirst(e *trace.Event) bool {
	call := first(c.calls, func(call *call) bool {
		return !call.release && call.key == int32(e.Key) && call.reply.token == e.Token
	})
	return c.exempt("copy-first", c.hasSlack() && call != nil && call.conn != e.Conn)
}
