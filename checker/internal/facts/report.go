package facts

import (
	"fmt"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// This file tracks facts that are used only in violation reports, to help the reader find the cause. The text it
// produces states what the trace shows and never speculates about why.

// maxAttempts is the number of past connections remembered for each client.
const maxAttempts = 64

// An attempt records the outcome of one dial.
type attempt struct {
	conn     trace.ConnID
	dialedAt trace.Time // on the simulator's clock, like downAt
	downAt   trace.Time // Never while the connection is up
	lasted   trace.Time // from the dial to downAt or the current event, on the client's clock
	dialResult

	cutReply bool // the connection delivered only part of its last frame
	cutWrite bool // the last write was pending, short, or ended partway through a frame
}

// A dialResult records which node was dialed, how far the dial got and how it ended. Reports group attempts by it.
type dialResult struct {
	node    int16
	reached milestone
	end     trace.Kind // ConnClosed or ConnEnded, whichever came first, or Nothing

	// These fields describe the connection's first fatal frame.
	sawFatal bool
	frame    wire.Op
	code     string // see ErrorCode
	named    int16  // the node named by a "moved" frame, or trace.None
}

// A milestone is the furthest point that a connection has reached.
type milestone uint8

const (
	dialed milestone = iota
	opened
	challenged
	admitted // the node answered the leader check, but no other request was written
	used     // the node replied, and a request other than a leader check was written
	proven
)

var milestoneTexts = [...]string{
	dialed:     "before it opened",
	opened:     "before the challenge arrived",
	challenged: "after the challenge, with no reply",
	admitted:   "after the leader check was answered, with no request written",
	used:       "after a request was written, with no result received",
	proven:     "after it had served at least one request",
}

// attemptOf summarizes conn's progress so far.
func (c *Client) attemptOf(conn *Conn) attempt {
	t := attempt{
		conn: conn.ID, dialedAt: conn.Dial.at, downAt: trace.Never, node: conn.Node,
		lasted:   c.Highest - conn.Dial.local,
		cutReply: conn.unparsed > 0 && !conn.SawFatal(), cutWrite: conn.MidFrame || conn.Writing || conn.short,
	}
	switch {
	case conn.Proven:
		t.reached = proven
	case conn.Admitted && conn.Used:
		t.reached = used
	case conn.Admitted:
		t.reached = admitted
	case conn.Challenged:
		t.reached = challenged
	case conn.Open:
		t.reached = opened
	}

	if conn.SawFatal() {
		e := trace.Event{Frame: conn.Fatal.Frame, Word: c.words[conn.fatalWord[0]:conn.fatalWord[1]]}
		t.sawFatal, t.frame, t.code, t.named = true, e.Frame, ErrorCode(&e), c.NodeNamedBy(&e)
		t.reached = max(t.reached, challenged) // The fatal frame may have arrived instead of the challenge.
	}
	return t
}

// recordAttempt adds conn, which goes down in e, to the list of past connections.
func (c *Client) recordAttempt(e *trace.Event, conn *Conn) {
	t := c.attemptOf(conn)
	t.end, t.downAt = e.Kind, e.At
	if len(c.attempts) == maxAttempts {
		c.attempts = slices.Delete(c.attempts, 0, 1)
	}
	c.attempts = append(c.attempts, t)
}

// String describes how the attempt ended, or its progress if the connection is still up.
func (r dialResult) String() string {
	var when string
	switch {
	case !r.sawFatal:
		when = milestoneTexts[r.reached]
	case r.code != "":
		when = fmt.Sprintf("after %q", "error "+r.code)
	case r.frame == wire.OpMoved && r.named != trace.None:
		when = fmt.Sprintf("after %q, which named node %d", r.frame, r.named)
	case r.frame == wire.OpMoved:
		when = fmt.Sprintf("after %q, which named an unconfigured address", r.frame)
	case r.frame == wire.OpNone:
		when = "after a malformed frame"
	default:
		when = fmt.Sprintf("after an unexpected %q", r.frame)
	}
	if r.sawFatal && r.reached >= admitted {
		when += "; that frame arrived " + milestoneTexts[r.reached]
	}

	switch {
	case r.end == trace.ConnClosed:
		return "closed by the client " + when
	case r.end == trace.ConnEnded && r.reached == dialed:
		return "refused"
	case r.end == trace.ConnEnded:
		return "ended by the node or the network " + when
	case r.reached == dialed:
		return "not open yet"
	case r.reached == opened:
		return "still up, waiting for the challenge"
	}
	return "still up " + when
}

// DescribeDials returns report lines that help explain a lack of progress. They name the leader and list the client's
// connection attempts since the last change in leader or cluster health.
//
// e is the current event, or nil. If e closes or ends a connection, that connection is reported as down.
func (c *Client) DescribeDials(e *trace.Event) []string {
	leader, since := c.Server.Leader(), c.Health.changedAt
	if len(c.attempts) == maxAttempts { // Older attempts may have been discarded.
		since = max(since, c.attempts[0].dialedAt)
	}
	attempts := c.attemptsSince(since, e)

	heading := fmt.Sprintf("node %d is the leader", leader)
	if leader == trace.None {
		heading = "there is no leader"
	}
	heading += fmt.Sprintf("; client %d's connections that were up at %s s or later:", c.Index, trace.Seconds(since))
	lines := append([]string{heading}, c.describeAttempts(attempts)...)

	// An earlier failure may have made the client stop dialing the leader, or stop dialing altogether. To help the
	// reader spot this, also list the older connections most likely to be responsible.
	toLeader := func(t attempt) bool { return t.node == leader }
	earlier := []*attempt{c.latestAttempt(func(t attempt) bool { return t.code != "" })}
	switch {
	case len(attempts) == 0:
		lines = append(lines, "  none")
		earlier = append(earlier, c.latestAttempt(func(attempt) bool { return true }))
	case leader != trace.None && !slices.ContainsFunc(attempts, toLeader):
		lines = append(lines, "  none to "+c.targetText(leader))
		earlier = append(earlier, c.latestAttempt(toLeader))
	}
	for _, t := range slices.Compact(earlier) {
		if t != nil && t.downAt < since {
			lines = append(lines, fmt.Sprintf("earlier, at %s s, %s to %s was %v",
				trace.Seconds(t.downAt), ConnText(t.conn), nodeText(t.node), t.dialResult))
		}
	}

	leftEarly := func(t attempt) bool { return toLeader(t) && t.end == trace.ConnClosed && t.reached == opened }
	if slices.ContainsFunc(attempts, leftEarly) {
		lines = append(lines, fmt.Sprintf("the client must tolerate a leader that takes up to %s to send its "+
			"challenge (the slow-leader bound)", trace.Span(c.Traits.SlowLeader)))
	}
	return lines
}

// latestAttempt returns the most recent finished attempt that satisfies matches, or nil.
func (c *Client) latestAttempt(matches func(attempt) bool) *attempt {
	for i, t := range slices.Backward(c.attempts) {
		if matches(t) {
			return &c.attempts[i]
		}
	}
	return nil
}

// attemptsSince returns the attempts that ended at or after since, plus the connections that are still up.
func (c *Client) attemptsSince(since trace.Time, e *trace.Event) []attempt {
	attempts := slices.DeleteFunc(slices.Clone(c.attempts), func(t attempt) bool { return t.downAt < since })
	for i := range c.Conns {
		conn := &c.Conns[i]
		if conn.Down {
			continue
		}
		t := c.attemptOf(conn)
		if e != nil && e.Conn == conn.ID && c.GoesDown(e) {
			t.end, t.downAt = e.Kind, e.At
		}
		attempts = append(attempts, t)
	}
	return attempts
}

// describeAttempts groups attempts that ended the same way and returns one line per group, sorted by node.
func (c *Client) describeAttempts(attempts []attempt) (lines []string) {
	type group struct {
		dialResult
		count   int
		longest trace.Time
	}
	var groups []group
	for _, t := range attempts {
		i := slices.IndexFunc(groups, func(g group) bool { return g.dialResult == t.dialResult })
		if i < 0 {
			i = len(groups)
			groups = append(groups, group{dialResult: t.dialResult})
		}
		groups[i].count++
		groups[i].longest = max(groups[i].longest, t.lasted)
	}

	slices.SortStableFunc(groups, func(a, b group) int { return int(a.node - b.node) })
	for _, g := range groups {
		count := "once"
		if g.count > 1 {
			count = fmt.Sprint(g.count, " times")
		}
		line := fmt.Sprintf("  %s to %s: %v", count, c.targetText(g.node), g.dialResult)
		if g.end == trace.ConnClosed && !g.sawFatal { // The duration helps identify which client timeout fired.
			line += ", at most " + trace.Span(g.longest) + " after the dial" + c.ClockText()
		}
		lines = append(lines, line)
	}
	return lines
}

// targetText is like nodeText, but also marks the current leader.
func (c *Client) targetText(node int16) string {
	if node != trace.None && node == c.Server.Leader() {
		return nodeText(node) + " (the leader)"
	}
	return nodeText(node)
}

// nodeText names the target of a dial.
func nodeText(node int16) string {
	if node == trace.None {
		return "an unconfigured address"
	}
	return fmt.Sprint("node ", node)
}

// ConnText returns a connection's name as it appears in traces.
func ConnText(id trace.ConnID) string { return fmt.Sprint("connection ", id) }

// DescribeClose helps the reader work out which timeout made the client close a connection. It returns a report line
// stating how long ago the connection was dialed and how long its oldest unanswered request has waited. It also returns
// the event that wrote that request, if any.
//
// e must be the current event. If it does not close a connection, both results are nil.
func (c *Client) DescribeClose(e *trace.Event) (lines []string, request *trace.Event) {
	if e.Kind != trace.ConnClosed || c.Conn == nil {
		return nil, nil
	}
	line := "the connection was dialed " + c.Ago(Moment{Reading: c.Conn.Dial.local})
	if oldest := First(c.Requests, func(req *Request) bool { return req.Conn == e.Conn }); oldest != nil {
		request = c.EventOf(&oldest.Frame)
		line += fmt.Sprintf("; its oldest unanswered request, %q, was written %s, in step %d",
			request.Label(), c.Ago(Moment{Reading: oldest.Frame.local}), request.Step)
	}
	return []string{line}, request
}

// DescribeAttribution returns a report line if the current event e is about an acquire frame that may be another call's
// request with the wrong lease. Otherwise it returns nil.
func (c *Client) DescribeAttribution(e *trace.Event) []string {
	if !c.ByLease || e.Frame != wire.OpAcquire {
		return nil
	}
	for _, call := range c.Calls {
		if call != c.Call && !call.Release && call.Key == int32(e.Key) && call.NeedsRequest() {
			return []string{fmt.Sprintf("frames are attributed to calls by their key and lease: if this frame was "+
				"meant for the %s, which has no request yet, then its lease is wrong and should be %s",
				trace.OperationText(c.Index, call.Op), trace.Span(call.Lease))}
		}
	}
	return nil
}

// DescribeSplit returns a report line if the current event e completes a frame that began in an earlier write.
// Otherwise it returns nil.
func (c *Client) DescribeSplit(e *trace.Event) []string {
	conn := c.FindConn(e.Conn)
	if e.Kind != trace.FrameWritten || conn == nil || e.Offset >= conn.accepted {
		return nil
	}
	return []string{fmt.Sprintf("this frame spans several writes: the transport had accepted the first %d of its "+
		"bytes by step %d", conn.accepted-e.Offset, conn.acceptedIn)}
}

// DescribeCutOff returns report lines about recent connections that went down partway through a frame or write. These
// can explain a failed handshake, because a buggy client may carry leftover bytes over to its next connection. The
// result is nil unless the given connection is in its handshake.
func (c *Client) DescribeCutOff(id trace.ConnID) (lines []string) {
	if conn := c.FindConn(id); conn == nil || !conn.Open || conn.Greeted {
		return nil
	}
	describe := func(t *attempt, what string) {
		if t != nil && t.conn != id {
			lines = append(lines, fmt.Sprintf("earlier, at %s s, %s went down in the middle of %s",
				trace.Seconds(t.downAt), ConnText(t.conn), what))
		}
	}
	describe(c.latestAttempt(func(t attempt) bool { return t.cutReply }), "a frame from the node")
	describe(c.latestAttempt(func(t attempt) bool { return t.cutWrite }), "a write")
	return lines
}

// LastAdmitted returns the most recent past connection that received a reply, or 0 if none is on record.
func (c *Client) LastAdmitted() trace.ConnID {
	if t := c.latestAttempt(func(t attempt) bool { return t.reached >= admitted }); t != nil {
		return t.conn
	}
	return 0
}
