package invariant

import (
	"cmp"
	"slices"

	"ticketing/model/rule"
	"ticketing/model/trace"
)

// progress: Between bursts the leader is reachable, although other nodes may be broken for good. The client then gets
// to it within a bounded number of tries, each of which takes a bounded time. The guarantee prompt limits the pauses
// between them.

// health is what the trace has shown of the faults.
type health struct {
	faulty   bool       // a burst is under way
	healedAt trace.Time // when the latest one ended, on the simulator's clock
	posing   uint8      // one bit for each broken node that still passes the leader check
}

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
	tries  int                 // connections that have ended at other nodes
	byNode [trace.MaxNodes]int // the same for each node
	waited trace.Time          // for how long calls have waited in vain during the current try
}

const defaultHeartbeat = 60 * trace.Second

// triesMax allows a try for each address, one for the hint that it may give, and a few for nodes that worked before.
func (c *client) triesMax() int { return (2*len(c.config.Addrs) + 4) * c.pool }

// TryLimit returns for how long the guarantee progress lets the calls of a client wait at one node that does not lead:
// one heartbeat, and every other timeout twice, since a leader check may be repeated. Only a call that would wait for
// longer than that shows whether the client leaves such a node.
func TryLimit(t *trace.Traits) trace.Time {
	timeouts := t.LongestDial() + t.HandshakeTimeout + t.WriteTimeout + t.ReplyTimeout + t.ReplyStall + t.Slack
	return cmp.Or(t.Heartbeat, defaultHeartbeat) + 2*timeouts
}

// searchLimit returns how long calls may wait until the trace shows the end of a try. A client that connects to every
// node may take a turn at each of them, and pause after it, without any sign of that.
func (c *client) searchLimit() trace.Time {
	if c.traits.EveryNode {
		return trace.Time(c.config.Nodes) * (TryLimit(c.traits) + c.traits.BackoffMax)
	}
	return TryLimit(c.traits)
}

// isUntimed reports whether a try may take any time, because the client leaves one of its timeouts open.
func (c *client) isUntimed() bool {
	return c.exemptUndeclared(min(c.traits.DialTimeout, c.traits.WriteTimeout, c.traits.ReplyTimeout))
}

func (c *client) mustProgress() bool {
	return !c.health.faulty && c.server.leader != trace.None && !c.closing
}

// noteLeaderReached applies when a request is written on conn, and when conn goes down. What the client does at the
// leader is subject to the other guarantees.
func (c *client) noteLeaderReached(conn *conn) {
	if conn.node == c.server.leader {
		c.search = search{}
	}
}

// noteBurst applies when a burst begins. What the client has spent before does not count after it.
func (c *client) noteBurst() {
	c.search = search{}
	for i := range c.conns {
		c.conns[i].waited = 0
	}
}

// countTry applies when conn goes down. That is an occasion if the client leaves a node that does not lead, and its
// calls would otherwise have waited there for longer than the limit. If one of them would have ended the connection in
// time, by its reply timeout or its deadline, then even a client that never notices a frozen node would have passed.
func (c *client) countTry(conn *conn) {
	if !c.mustProgress() || conn.node == c.server.leader || !conn.used || !c.isLeftUnprompted(conn) {
		return
	}

	ends := never.running
	exempt := c.exemptTainted(conn.tainted) || c.isUntimed() || c.blindUntil() != 0
	for i := range c.requests {
		if req := &c.requests[i]; req.conn == conn.id && req.key >= 0 && !c.exemptWaiterGone(req) {
			ends = min(ends, req.due.running)
		}
	}
	for i := range c.calls {
		if call := &c.calls[i]; call.conn == conn.id && !c.traits.KeepsWaiters {
			ends = min(ends, call.deadline.running)
		}
	}
	if c.callAt(conn) != nil && conn.waited+(ends-c.running) > TryLimit(c.traits) {
		c.count(rule.Progress, exempt)
	}
}

// checkTries applies when conn goes down.
func (c *client) checkTries(conn *conn) {
	c.noteLeaderReached(conn)
	if !c.mustProgress() || conn.node == c.server.leader || conn.node == trace.None || c.exemptSideConnection(conn) {
		return
	}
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

// checkTryTime applies when the client's running time has advanced from the given value.
func (c *client) checkTryTime(from trace.Time) {
	if !c.mustProgress() {
		return
	}
	starved := c.starvedCall()
	if starved == nil {
		return
	}

	// A part of this time may lie in the latest burst. The simulator's clock tells how much does not, and the client's
	// may be slower than that.
	sinceBurst := c.event.At - c.health.healedAt
	sinceBurst -= sinceBurst / 1_000_000 * trace.Time(c.config.ClientPPM)
	passed := min(sinceBurst, max(0, c.running-max(from, c.blindUntil())))

	for i := range c.conns {
		conn := &c.conns[i]
		if conn.down || conn.node == c.server.leader {
			continue
		}
		if call := c.callAt(conn); call != nil {
			c.addWait(&conn.waited, passed, TryLimit(c.traits), call)
		}
	}
	if c.blindUntil() > from && c.hasPassed(starved.changedAt, TryLimit(c.traits)) {
		c.excuseOnce(&starved.excused, rule.Progress, true)
	}
	if !c.exemptTainted(starved.tainted) { // or else the loop has just reported it
		c.addWait(&c.search.waited, passed, c.searchLimit(), starved)
	}
}

// addWait adds the time that has passed to that for which calls have waited in vain, and holds the sum to a limit.
func (c *client) addWait(waited *trace.Time, passed, limit trace.Time, call *call) {
	*waited += passed
	if *waited <= limit {
		return
	}

	if !c.excuseOnce(&call.excused, rule.Progress, c.isUntimed()) {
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
	c.omit(rule.Progress, c.eventOf(stuck), some(trace.LeaderChanged),
		"node %d leads and is reachable, but calls have waited for at least %s without a request to it; "+
			"the client's timeouts allow %s%s", c.server.leader, trace.Span(waited), trace.Span(limit), advice)
}

// callAt returns a call that waits for a reply on conn, or nil.
func (c *client) callAt(conn *conn) *call {
	return first(c.calls, func(call *call) bool {
		return call.conn == conn.id && !call.needsRequest() && !c.exemptTainted(call.tainted)
	})
}

// starvedCall returns a call that waits during a try, either for its request or at a node that does not lead, or nil.
func (c *client) starvedCall() *call {
	working := c.conn(c.route.working)
	atLeader := working != nil && working.node == c.server.leader
	trying := first(c.conns, func(conn *conn) bool { return !conn.down }) != nil
	return first(c.calls, func(call *call) bool {
		if c.exemptTainted(call.tainted) {
			return false
		}
		if call.needsRequest() {
			return trying && !atLeader
		}
		conn := c.conn(call.conn)
		return conn != nil && !conn.down && conn.node != c.server.leader
	})
}

// exemptBlindWait applies to the wait of a request at a broken node that passes the leader check. No client can tell it
// from the wait for a lock that is held. It ends with the first such wait whose reply the client misses.
func (c *client) exemptBlindWait(req *request) bool {
	conn := c.conn(req.conn)
	if conn.down || c.health.posing&(1<<conn.node) == 0 {
		return false
	}
	return c.exempt("blind-wait", !req.isLeaderCheck() && !c.exemptWaiterGone(req))
}

// blindUntil returns the running time at which the first such wait ends, or 0.
func (c *client) blindUntil() (until trace.Time) {
	for i := range c.requests {
		if req := &c.requests[i]; c.exemptBlindWait(req) && (until == 0 || req.due.running < until) {
			until = req.due.running + req.drift
		}
	}
	return until
}

// exemptSideConnection applies to a connection of a client that connects to every node, if it was idle, or if the
// client is still reconnecting to the leader and may try the others meanwhile. The current try goes on, and its time
// runs.
func (c *client) exemptSideConnection(ended *conn) bool {
	toLeader := first(c.conns, func(conn *conn) bool {
		return conn.node == c.server.leader && conn.greeted && !conn.down
	})
	return c.exempt("side-connection", c.traits.EveryNode && (!ended.used || toLeader == nil))
}

// exemptCallerLeft applies to a connection that the client may have closed because a caller gave up its request. That
// says nothing about the node.
func (c *client) exemptCallerLeft(conn *conn) bool {
	return c.exempt("caller-left", c.hasCallerLeft(conn))
}

// hasCallerLeft reports whether a caller has given the client a cause to close conn.
func (c *client) hasCallerLeft(conn *conn) bool {
	return conn.callerLeft || first(c.calls, func(call *call) bool { return c.leaves(call, conn) }) != nil
}

// leaves reports whether the caller of call gives the client a cause to close conn.
func (c *client) leaves(call *call, conn *conn) bool {
	return (call.cancelled || c.mayHavePassed(call.deadline, 0)) && c.givesCause(call, conn)
}
