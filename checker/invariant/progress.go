package invariant

import (
	"cmp"
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// progress: Between two bursts of faults the leader is reachable, although other nodes may be broken for good. The
// client then gets to it within a bounded number of tries, each of which takes a bounded time. The guarantee "prompt"
// limits the pauses between them.
//
// In this file, a try is a connection to a node that does not lead. A call is starved while it waits during a try,
// either for a reply from that node or for its request to be written. A node is frozen if it keeps its connections open
// but answers nothing.

// health is what the trace has shown of the faults.
type health struct {
	faulty   bool       // a burst is under way
	healedAt trace.Time // when the latest burst ended, on the simulator's clock
	posing   uint8      // one bit for each broken node that still passes the leader check
}

// observe updates h for an event of the environment.
func (h *health) observe(e *trace.Event) {
	switch {
	case e.Kind == trace.FaultsBegan:
		h.faulty = true
	case e.Kind == trace.FaultsEnded:
		h.faulty = false
		h.healedAt = e.At
	case e.Fault.Row().Poses:
		h.posing |= 1 << e.Node
	}
}

// A search is what a client has spent since it last got to the leader, or since the latest burst.
type search struct {
	tries  int                 // how many tries have ended
	byNode [trace.MaxNodes]int // how many of them went to each node, for the report
	waited trace.Time          // for how long calls have been starved during the current try
}

// defaultHeartbeat is the time that a client which declares no Heartbeat gets to notice a frozen node.
const defaultHeartbeat = 60 * trace.Second

// triesMax returns how many tries a search may take: one for each address, one for the hint that each may give, and a
// few for nodes that worked before. A client that keeps several connections to a node gets as many for each of them.
func (c *client) triesMax() int { return (2*len(c.config.Addrs) + 4) * c.pool }

// TryLimit returns for how long the guarantee "progress" lets the calls of a client wait at one node that does not
// lead. That is one heartbeat, and twice the sum of its other timeouts, since a leader check may be repeated. Only a
// call that would wait for longer than that shows whether the client leaves such a node.
func TryLimit(t *trace.Traits) trace.Time {
	timeouts := t.LongestDial() + t.HandshakeTimeout + t.WriteTimeout + t.ReplyTimeout + t.ReplyStall + t.Slack
	return cmp.Or(t.Heartbeat, defaultHeartbeat) + 2*timeouts
}

// searchLimit returns how long calls may be starved until the trace shows the end of a try. A client that connects to
// every node may take a turn at each of them, and pause after it, without any sign of that.
func (c *client) searchLimit() trace.Time {
	if c.traits.EveryNode {
		return trace.Time(c.config.Nodes) * (TryLimit(c.traits) + c.traits.BackoffMax)
	}
	return TryLimit(c.traits)
}

// mayTryBeUntimed reports whether a try may take any time, because the client does not declare its timeout for a dial,
// a write or a reply.
func (c *client) mayTryBeUntimed() bool {
	return c.exemptUndeclared(min(c.traits.DialTimeout, c.traits.WriteTimeout, c.traits.ReplyTimeout))
}

// mustProgress reports whether the guarantee applies at present: no burst is under way, there is a leader to get to,
// and the client is not being closed.
func (c *client) mustProgress() bool {
	return !c.health.faulty && c.server.leader != trace.None && !c.closing
}

// endSearchAtLeader ends the search if conn goes to the leader. It is called when a request is written on conn, and
// when conn goes down. What the client does at the leader is subject to the other guarantees.
func (c *client) endSearchAtLeader(conn *conn) {
	if conn.node == c.server.leader {
		c.search = search{}
	}
}

// noteBurst forgets the tries and the time that the client has spent, because a burst of faults begins. The leader may
// change during it, so the client may have to start its search again.
func (c *client) noteBurst() {
	c.search = search{}
	for i := range c.conns {
		c.conns[i].waited = 0
	}
}

// countProgress counts an occasion if conn, which goes down, shows that the client notices a frozen node: it closes
// conn of its own accord, and a call would otherwise have waited there for longer than the TryLimit.
func (c *client) countProgress(conn *conn) {
	if !c.mustProgress() || conn.node == c.server.leader {
		return
	}
	if !conn.used || !c.isClosedByTimer(conn) || c.callAt(conn) == nil {
		return
	}

	// If an ordinary timer would have ended the wait in time, then even a client that never notices a frozen node would
	// have passed.
	remaining := c.firstTimerOn(conn) - c.running
	if conn.waited+remaining > TryLimit(c.traits) {
		exempt := c.exemptTainted(conn.tainted) || c.mayTryBeUntimed() || c.blindUntil() != 0
		c.count(rule.Progress, exempt)
	}
}

// firstTimerOn returns the running time from which a client that never tests its connections would give up conn: when
// the first reply on it is due, or the first deadline passes at which the client may close it. If there is neither, it
// returns the running time of never.
func (c *client) firstTimerOn(conn *conn) trace.Time {
	earliest := never.running
	for i := range c.requests {
		if req := &c.requests[i]; req.conn == conn.id && !req.isConnectionTest() && !c.exemptWaiterGone(req) {
			earliest = min(earliest, req.due.running)
		}
	}
	if c.traits.KeepsWaiters {
		return earliest // Such a client keeps the connection after a deadline.
	}
	for i := range c.calls {
		if call := &c.calls[i]; call.conn == conn.id {
			earliest = min(earliest, call.deadline.running)
		}
	}
	return earliest
}

// checkTries adds conn, which goes down, to the tries of the search, and reports a search that has taken too many.
func (c *client) checkTries(conn *conn) {
	c.endSearchAtLeader(conn)
	atOtherNode := conn.node != c.server.leader && conn.node != trace.None
	if !c.mustProgress() || !atOtherNode || c.exemptSideConnection(conn) {
		return
	}

	// The next try has a time limit of its own, even if this one is not held against the client.
	c.search.waited = 0
	if c.exemptTainted(conn.tainted) || c.exemptCallerLeft(conn) {
		return
	}
	c.search.tries++
	c.search.byNode[conn.node]++
	if c.search.tries > c.triesMax() {
		c.fail(rule.Progress, conn.dial, "node %d leads and is reachable, but the last %d connections all went to "+
			"other nodes; by node, from 0: %v", c.server.leader, c.search.tries,
			slices.Clone(c.search.byNode[:c.config.Nodes]))
		c.search = search{}
	}
}

// checkTryTime reports a try that takes too long. It is called whenever the client's running time advances, and from
// is the running time before that.
//
// It adds the time for which calls were starved to two sums. The sum of each connection catches a call that is stuck at
// a frozen node, even while other calls get to the leader. The sum of the search also catches calls that are never
// written at all.
func (c *client) checkTryTime(from trace.Time) {
	if !c.mustProgress() {
		return
	}
	starved := c.starvedCall()
	if starved == nil {
		return
	}
	passed := c.chargeableTime(from)

	for i := range c.conns {
		conn := &c.conns[i]
		if conn.down || conn.node == c.server.leader {
			continue
		}
		if call := c.callAt(conn); call != nil {
			c.chargeWait(&conn.waited, passed, TryLimit(c.traits), call)
		}
	}

	// A blind wait is not charged, so the sums never show that its exemption has let a call outlast the limit.
	if c.blindUntil() > from && c.hasPassed(starved.changedAt, TryLimit(c.traits)) {
		c.countOnceIfExempt(&starved.counted, rule.Progress, true)
	}

	// If the loop has reported a violation, that has tainted the call, which must not be reported a second time.
	if !c.exemptTainted(starved.tainted) {
		c.chargeWait(&c.search.waited, passed, c.searchLimit(), starved)
	}
}

// chargeableTime returns how much of the running time since from is held against the client. That leaves out what lies
// in the latest burst, or in a blind wait (see exemptBlindWait).
func (c *client) chargeableTime(from trace.Time) trace.Time {
	// The end of the burst is known on the simulator's clock, and the client's may be slower than that.
	sinceBurst := c.event.At - c.health.healedAt
	sinceBurst -= sinceBurst / 1_000_000 * trace.Time(c.config.ClientPPM)

	start := max(from, c.blindUntil())
	return min(sinceBurst, max(0, c.running-start))
}

// chargeWait adds the time that has passed to *waited, a sum of the time for which calls were starved. If that exceeds
// limit, it reports call, unless the client is exempt, and starts the sum again.
func (c *client) chargeWait(waited *trace.Time, passed, limit trace.Time, call *call) {
	*waited += passed
	if *waited <= limit {
		return
	}

	if !c.countOnceIfExempt(&call.counted, rule.Progress, c.mayTryBeUntimed()) {
		c.failStarved(call, *waited, limit)
		c.search = search{}
	}
	*waited = 0
}

// failStarved reports the request of call if that waits at another node than the leader, and otherwise the call itself.
// The two have different causes, and so get different IDs.
func (c *client) failStarved(call *call, waited, limit trace.Time) {
	stuck, advice := &call.called, ""
	if req := c.request(call.conn, call.name); req != nil && !call.needsRequest() {
		stuck = &req.frame
		if c.traits.Heartbeat == 0 {
			advice = ". It declares no heartbeat, and so has a minute to notice that a node has frozen"
		}
	}
	c.failOmission(rule.Progress, c.eventOf(stuck), markOfKind(trace.LeaderChanged),
		"node %d leads and is reachable, but calls have waited for at least %s without a request to it; "+
			"the client's timeouts allow %s%s", c.server.leader, trace.Span(waited), trace.Span(limit), advice)
}

// callAt returns a call that waits for a reply on conn and is not tainted, or nil.
func (c *client) callAt(conn *conn) *call {
	return first(c.calls, func(call *call) bool {
		return call.conn == conn.id && !call.needsRequest() && !c.exemptTainted(call.tainted)
	})
}

// starvedCall returns a call that is starved and not tainted, or nil.
func (c *client) starvedCall() *call {
	working := c.conn(c.route.working)
	atLeader := working != nil && working.node == c.server.leader
	trying := first(c.conns, func(conn *conn) bool { return !conn.down }) != nil
	return first(c.calls, func(call *call) bool {
		if c.exemptTainted(call.tainted) {
			return false
		}
		if call.needsRequest() {
			// Between two tries, and at the leader, the guarantee "prompt" limits the wait instead.
			return trying && !atLeader
		}
		conn := c.conn(call.conn)
		return conn != nil && !conn.down && conn.node != c.server.leader
	})
}

// exemptBlindWait keeps the wait of req from counting toward the time of a try, if req is at a broken node that still
// passes the leader check. Such a wait is blind: no client can tell it from the wait for a lock that is held. A request
// whose waiter the client may have dropped does not count, because the client is not waiting for it.
//
// For example, an acquire with a wait of an hour goes to a node that answers leader checks and nothing else. The client
// stays there for that hour. Without the exemption, the guarantee "progress" would require it to leave after the
// TryLimit. The exemption ends when the first reply of that node is due, and fails to come (see blindUntil).
//
// Test trace: "passes by blind-wait" in testdata/progress.txt.
func (c *client) exemptBlindWait(req *request) bool {
	conn := c.conn(req.conn)
	if conn.down || c.health.posing&(1<<conn.node) == 0 {
		return false
	}
	return c.exempt("blind-wait", !req.isLeaderCheck() && !c.exemptWaiterGone(req))
}

// blindUntil returns the running time until which the client cannot know that it waits at a broken node, or 0 if
// exemptBlindWait applies to no request. That is when the first of those requests is due, with an allowance for drift.
func (c *client) blindUntil() (until trace.Time) {
	for i := range c.requests {
		req := &c.requests[i]
		if !c.exemptBlindWait(req) {
			continue
		}
		if until == 0 || req.due.running < until {
			until = req.due.running + req.drift
		}
	}
	return until
}

// exemptSideConnection keeps a connection that goes down from counting as a try, if the client connects to every node.
// It covers a connection that carried no request but leader checks, and any other while the client is still
// reconnecting to the leader and may try the other nodes meanwhile.
//
// For example, node 0 is down for good, and a client with EveryNode dials it again and again. Without the exemption,
// the guarantee "progress" would report that all its latest connections went to other nodes than the leader. The
// exemption is decided once for each connection. The current try goes on, so its time limit still applies.
//
// Test trace: "passes by side-connection" in testdata/progress.txt.
func (c *client) exemptSideConnection(ended *conn) bool {
	toLeader := first(c.conns, func(conn *conn) bool {
		return conn.node == c.server.leader && conn.greeted && !conn.down
	})
	return c.exempt("side-connection", c.traits.EveryNode && (!ended.used || toLeader == nil))
}

// exemptCallerLeft keeps conn, which goes down, from counting as a try or against the pace of dials, if the client may
// have closed it because a caller gave up its request. That says nothing about the node.
//
// For example, a caller cancels a sent acquire, so the client closes the connection, and later dials the same node
// again. Without the exemption, the guarantee "progress" would report a client whose callers do that too often. The
// exemption is decided once for each connection.
//
// Test trace: "passes by caller-left" in testdata/progress.txt.
func (c *client) exemptCallerLeft(conn *conn) bool {
	return c.exempt("caller-left", c.hasCallerLeft(conn))
}

// hasCallerLeft reports whether isGivenUpByCaller holds for conn and an open call, or held for one that has returned.
func (c *client) hasCallerLeft(conn *conn) bool {
	return conn.callerLeft || first(c.calls, func(call *call) bool { return c.isGivenUpByCaller(call, conn) }) != nil
}

// isGivenUpByCaller reports whether the caller has given up call, by a cancel or by its deadline, and the client may
// close conn to be rid of its request. The client's own timeouts do not count, because those do say something about the
// node.
func (c *client) isGivenUpByCaller(call *call, conn *conn) bool {
	callerLeft := call.cancelled || c.mayHavePassed(call.deadline, 0)
	return callerLeft && c.givesCauseToClose(call, conn)
}
