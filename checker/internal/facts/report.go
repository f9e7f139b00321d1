package facts

import (
	"fmt"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// This file has the facts that no check reads. They only serve the report of a violation, and its reader, who has to
// find the cause. So each sentence says what the trace has shown, and none says why.

// triesMax is how many connections that are down a client remembers.
const triesMax = 64

// A try is what has become of one dial.
type try struct {
	conn     trace.ConnID
	dialedAt trace.Time // on the simulator's clock, like downAt
	downAt   trace.Time // Never while the connection is up
	fate

	cutReply bool // it has delivered the start of a frame, and not its end
	cutWrite bool // its latest write was pending, short, or ended inside a frame
}

// A fate is where a try has gone, how far it has got, and how it has ended. A report groups the tries by their fate.
type fate struct {
	node    int16
	reached milestone
	end     trace.Kind // ConnClosed or ConnEnded, whichever came first, or Nothing

	// These describe its first fatal frame.
	sawFatal bool
	frame    wire.Op
	code     string // see ErrorCode
	named    int16  // the node that an M names, or trace.None
}

// A milestone is the furthest point that a connection has reached.
type milestone uint8

const (
	dialed milestone = iota
	opened
	challenged
	admitted // it has answered the leader check, and no other request was written
	used     // it has had a reply, and a request was written
	proven
)

var milestoneTexts = [...]string{
	dialed:     "before it opened",
	opened:     "before the challenge came",
	challenged: "after the challenge, with no reply",
	admitted:   "after the reply to the leader check, with no request written",
	used:       "after a request was written, with no result for any",
	proven:     "after the result of a request",
}

// tryOf returns the try of conn so far.
func (c *Client) tryOf(conn *Conn) try {
	t := try{
		conn: conn.ID, dialedAt: conn.Dial.at, downAt: trace.Never, fate: fate{node: conn.Node},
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
		t.reached = max(t.reached, challenged) // The frame may have come in place of the challenge.
	}
	return t
}

// recordTry remembers conn, which goes down in e.
func (c *Client) recordTry(e *trace.Event, conn *Conn) {
	t := c.tryOf(conn)
	t.end, t.downAt = e.Kind, e.At
	if len(c.tries) == triesMax {
		c.tries = slices.Delete(c.tries, 0, 1)
	}
	c.tries = append(c.tries, t)
}

// String says how a try has ended, or how far it has got.
func (f fate) String() string {
	var when string
	switch {
	case !f.sawFatal:
		when = milestoneTexts[f.reached]
	case f.code != "":
		when = fmt.Sprintf("after %q", "error "+f.code)
	case f.frame == wire.OpMoved && f.named != trace.None:
		when = fmt.Sprintf("after %q, which named node %d", f.frame, f.named)
	case f.frame == wire.OpMoved:
		when = fmt.Sprintf("after %q, which named no configured address", f.frame)
	case f.frame == wire.OpNone:
		when = "after a malformed frame"
	default:
		when = fmt.Sprintf("after an unexpected %q", f.frame)
	}
	if f.sawFatal && f.reached >= admitted {
		when += "; that frame came " + milestoneTexts[f.reached]
	}

	switch {
	case f.end == trace.ConnClosed:
		return "closed by the client " + when
	case f.end == trace.ConnEnded && f.reached == dialed:
		return "refused"
	case f.end == trace.ConnEnded:
		return "ended by the node or the network " + when
	case f.reached == dialed:
		return "not open yet"
	case f.reached == opened:
		return "still up, and no challenge has come"
	}
	return "still up " + when
}

// DescribeDials returns the lines for a report of a lack of progress: which node leads, which nodes the client has
// dialed since the leader or the health of the cluster last changed, and how each try has ended. e is the current
// event, whose connection counts as down if e ends it. It may be nil.
func (c *Client) DescribeDials(e *trace.Event) []string {
	leader, since := c.Server.Leader(), c.Health.changedAt
	if len(c.tries) == triesMax { // Earlier ones may be forgotten.
		since = max(since, c.tries[0].dialedAt)
	}
	tries := c.triesSince(since, e)

	heading := fmt.Sprintf("node %d leads", leader)
	if leader == trace.None {
		heading = "no node leads"
	}
	heading += fmt.Sprintf("; the connections of client %d since %s s:", c.Index, trace.Seconds(since))
	lines := append([]string{heading}, c.describeTries(tries)...)

	// A client may have given up for good, long before, on all nodes or on the one that leads now. So the report has
	// the end of the connections that may have made it do so.
	toLeader := func(t try) bool { return t.node == leader }
	earlier := []*try{c.latestTry(func(t try) bool { return t.code != "" })}
	switch {
	case len(tries) == 0:
		lines = append(lines, "  none")
		earlier = append(earlier, c.latestTry(func(try) bool { return true }))
	case leader != trace.None && !slices.ContainsFunc(tries, toLeader):
		lines = append(lines, "  none to "+c.targetText(leader))
		earlier = append(earlier, c.latestTry(toLeader))
	}
	for _, t := range slices.Compact(earlier) {
		if t != nil && t.downAt < since {
			lines = append(lines, fmt.Sprintf("earlier, at %s s, %s to %s was %v",
				trace.Seconds(t.downAt), ConnText(t.conn), nodeText(t.node), t.fate))
		}
	}

	leftEarly := func(t try) bool { return toLeader(t) && t.end == trace.ConnClosed && t.reached == opened }
	if slices.ContainsFunc(tries, leftEarly) {
		lines = append(lines, fmt.Sprintf("the client must get through to a leader that takes up to %s to send its "+
			"challenge (its bound slow-leader)", trace.Span(c.Traits.SlowLeader)))
	}
	return lines
}

// latestTry returns the latest connection that is down and for which matches is true, or nil.
func (c *Client) latestTry(matches func(try) bool) *try {
	for i, t := range slices.Backward(c.tries) {
		if matches(t) {
			return &c.tries[i]
		}
	}
	return nil
}

// triesSince returns the tries that were not over before the given time, including the connections that are still up.
func (c *Client) triesSince(since trace.Time, e *trace.Event) []try {
	tries := slices.DeleteFunc(slices.Clone(c.tries), func(t try) bool { return t.downAt < since })
	for i := range c.Conns {
		conn := &c.Conns[i]
		if conn.Down {
			continue
		}
		t := c.tryOf(conn)
		if e != nil && e.Conn == conn.ID && c.GoesDown(e) {
			t.end, t.downAt = e.Kind, e.At
		}
		tries = append(tries, t)
	}
	return tries
}

// describeTries returns a line for each fate among tries, ordered by node.
func (c *Client) describeTries(tries []try) (lines []string) {
	type group struct {
		fate
		count   int
		longest trace.Time
	}
	var groups []group
	for _, t := range tries {
		i := slices.IndexFunc(groups, func(g group) bool { return g.fate == t.fate })
		if i < 0 {
			i = len(groups)
			groups = append(groups, group{fate: t.fate})
		}
		groups[i].count++
		groups[i].longest = max(groups[i].longest, t.downAt-t.dialedAt)
	}

	slices.SortStableFunc(groups, func(a, b group) int { return int(a.node - b.node) })
	for _, g := range groups {
		line := fmt.Sprintf("  %d to %s: %v", g.count, c.targetText(g.node), g.fate)
		if g.end == trace.ConnClosed && !g.sawFatal { // The time shows which limit of the client has passed.
			line += ", at most " + trace.Span(g.longest) + " after the dial"
		}
		lines = append(lines, line)
	}
	return lines
}

// targetText is like nodeText, and says if the node leads at present.
func (c *Client) targetText(node int16) string {
	if node != trace.None && node == c.Server.Leader() {
		return nodeText(node) + " (the leader)"
	}
	return nodeText(node)
}

// nodeText names the target of a dial.
func nodeText(node int16) string {
	if node == trace.None {
		return "an address that is not configured"
	}
	return fmt.Sprint("node ", node)
}

// ConnText names a connection as traces do.
func ConnText(id trace.ConnID) string { return "connection " + trace.NumberText(uint64(id)) }

// DescribeClose returns a line on the times that a client's limits count from, if e, the current event, closes a
// connection. Otherwise it returns nothing. request is the write of the request that the line names, or nil.
func (c *Client) DescribeClose(e *trace.Event) (lines []string, request *trace.Event) {
	if e.Kind != trace.ConnClosed || c.Conn == nil {
		return nil, nil
	}
	line := fmt.Sprintf("the connection was dialed %s ago", trace.Span(e.At-c.Conn.Dial.at))
	if oldest := First(c.Requests, func(req *Request) bool { return req.Conn == e.Conn }); oldest != nil {
		request = c.EventOf(&oldest.Frame)
		line += fmt.Sprintf("; its oldest request without a reply, %q, was written %s ago, in step %d",
			request.Label(), trace.Span(e.At-request.At), request.Step)
	}
	return []string{line}, request
}

// DescribeSplit returns a line if e, the current event, writes a frame that began in an earlier write. Otherwise it
// returns nothing.
func (c *Client) DescribeSplit(e *trace.Event) []string {
	conn := c.FindConn(e.Conn)
	if e.Kind != trace.FrameWritten || conn == nil || e.Offset >= conn.accepted {
		return nil
	}
	return []string{fmt.Sprintf("this frame is not all from one write: the transport had accepted the first %d of its "+
		"bytes by step %d", conn.accepted-e.Offset, conn.acceptedIn)}
}

// DescribeCutOff returns lines on the latest earlier connections that were cut off in the middle of a frame or a write,
// if the one with the given ID is in its handshake. Bytes that are left over from those would spoil the handshake.
func (c *Client) DescribeCutOff(id trace.ConnID) (lines []string) {
	if conn := c.FindConn(id); conn == nil || !conn.Open || conn.Greeted {
		return nil
	}
	describe := func(t *try, what string) {
		if t != nil && t.conn != id {
			lines = append(lines, fmt.Sprintf("earlier, at %s s, %s went down in the middle of %s",
				trace.Seconds(t.downAt), ConnText(t.conn), what))
		}
	}
	describe(c.latestTry(func(t try) bool { return t.cutReply }), "a frame from the node")
	describe(c.latestTry(func(t try) bool { return t.cutWrite }), "a write")
	return lines
}

// LastAdmitted returns the latest connection that has had a reply and is down, or 0 if the client remembers none.
func (c *Client) LastAdmitted() trace.ConnID {
	if t := c.latestTry(func(t try) bool { return t.reached >= admitted }); t != nil {
		return t.conn
	}
	return 0
}
