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

// tryLimit returns how long a try may take: one heartbeat, and every other timeout twice, since a leader check may be
// repeated.
func (c *client) tryLimit() trace.Time {
	t := c.traits
	timeouts := t.DialTimeout + t.HandshakeTimeout + t.WriteTimeout + t.ReplyTimeout + t.ReplyStall + t.Slack
	limit := cmp.Or(t.Heartbeat, defaultHeartbeat) + 2*timeouts
	if t.EveryNode { // its turns at nodes that take no request do not show as tries, nor do its pauses
		return trace.Time(c.config.Nodes) * (limit + t.BackoffMax)
	}
	return limit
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
	if conn.node != c.server.leader {
		return
	}
	if c.search.tries > 0 {
		c.count(rule.Progress, false) // the number of tries
		c.count(rule.Progress, c.isUntimed())
	}
	c.search = search{}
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
	call := c.starvedCall()
	if call == nil {
		return
	}

	// A part of this time may lie in the latest burst. No client's clock runs at less than half speed.
	sinceBurst := (c.event.At - c.health.healedAt) / 2
	c.search.waited += min(sinceBurst, max(0, c.running-max(from, c.blindUntil())))

	if c.search.waited > c.tryLimit() && !c.isUntimed() {
		c.omit(rule.Progress, c.eventOf(&call.called), some(trace.LeaderChanged),
			"node %d leads and is reachable, but calls have waited for at least %s without a request to it; "+
				"the client's timeouts allow %s",
			c.server.leader, trace.Span(c.search.waited), trace.Span(c.tryLimit()))
		c.search = search{}
	}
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
	return c.exempt("caller-left", conn.callerLeft || first(c.calls, func(call *call) bool {
		return c.leaves(call, conn)
	}) != nil)
}

// leaves reports whether the caller of call gives the client a cause to close conn.
func (c *client) leaves(call *call, conn *conn) bool {
	return (call.cancelled || c.mayHavePassed(call.deadline, 0)) && c.givesCause(call, conn)
}
