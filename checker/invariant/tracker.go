package invariant

import (
	"hash/crc32"
	"math"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file has the tracker, which records what the trace has shown of a client. It decides nothing.
//
// A request is written once the client has started a write that completes its frame. It is sent once the transport has
// accepted a byte of it, which the trace shows when the write ends, or earlier if the reply comes first.
//
// A fatal frame is one after which the client must close the connection, and need not read on: a malformed frame, a
// reply that matches no request, a refusal of the secret, or an M or E that is about the whole connection.

// A client tracks one incarnation of a client. It forgets a call, a connection or a request once that has ended.
type client struct {
	*run  `state:"own"`
	index int16 `state:"own"`
	clock `state:"unused: slack and delays of a client" only:"steps reading delay delayedAt"`

	calls    []call // in the order of their IDs
	conns    []conn
	requests []request // in the order in which they were written

	// What the rules remember for the whole run.
	owners   table[owner] // every owner that the client has written
	grants   table[grant] // every grant that the client may know, by the name of its release
	maxToken uint64       // the highest token delivered for a caller

	input         input  `state:"scratch"`
	closing       bool   // Close was called
	refusedBy     uint8  // one bit for each node that has refused the secret since any has accepted it
	lostAt        moment `state:"unused: slack"` // when an open connection last went down
	carrierLostAt moment `state:"unused: slack"` // when a connection that could carry requests last went down or ended
	endedAt       moment // when a connection last ended
	pool          int    // the size of the client's pool: the most connections that it has had to one node at once

	everRefused bool `state:"unused: slack"` // a node has refused the secret at some time

	// What one group of rules keeps for itself.
	obligations []obligation `state:"unused: slack"`
	words       []byte       `state:"report"` // the Words of the events that imposed the obligations
	strays      []stray      `state:"unused: slack"`
	unwritten   []unwritten
	forgotten   int        `state:"unused: slack"` // calls dropped from unwritten whose frames may still appear
	doubts      []doubt    `state:"unused: slack"`
	detached    []detached `state:"unused: slack"`
	room        room       `state:"unused: MaxHeld, calls that wait for room"`
	orphans     []orphan
	leftovers   []leftover  `state:"unused: slack, DetachedRelease"`
	pastCauses  []pastCause `state:"unused: slack"`
	owed        []call      `state:"unused: DetachedRelease"` // returned releases that are still to be written
	usedIDs     table[bool] `state:"unused: wire 0.4"`        // the request IDs sent, with their connection as the key
	route       route
	search      search `state:"unused: healthy periods"`

	closeCalledAt moment
	closeBy       moment // when Close must be done
	closeCall     mark   `state:"report"`
}

// A name is what a reply has in common with its request (rule match). A grant goes by the name of its release.
type name struct {
	id      uint64 // the owner of an acquire, or the token of a release
	key     int32  // negative if no caller uses the key; see keyOf
	release bool
}

// nameOf returns the name of the request or reply in e.
func nameOf(e *trace.Event) name {
	if e.Frame == wire.OpRelease || e.Frame == wire.OpReleased || e.Frame == wire.OpNotFound {
		return releaseOf(e)
	}
	return name{id: e.Owner.N, key: keyOf(e)}
}

// releaseOf returns the name of a release of the key and token in e.
func releaseOf(e *trace.Event) name { return name{id: e.Token, key: keyOf(e), release: true} }

// keyOf returns the key of the frame in e as a number. A key of the workload has its index, and the key of the leader
// check has trace.None, which is -1. Any other key has a hash of its bytes that is -2 or less.
func keyOf(e *trace.Event) int32 {
	if e.Key != trace.None || e.LeaderCheck {
		return int32(e.Key)
	}
	return -2 - int32(crc32.ChecksumIEEE(e.Word)>>2)
}

// isLeaderCheck reports whether n names the leader check: the release of a token that is never granted, with which a
// client tests whether a node leads.
func (n name) isLeaderCheck() bool { return n.key == trace.None }

// A call is an operation that has not returned.
type call struct {
	name     // an acquire has its id once it is written
	op       trace.OpID
	stage    stage
	wait     uint32 // milliseconds
	lease    uint32 // milliseconds
	recovery uint8  // the attempts left to get a free lock after the faults, this one included; 0 in other calls

	conn      trace.ConnID // where its request was last written, or 0
	start     moment
	deadline  moment // the caller's own, or never
	replyDue  moment // when the wait in its latest request ends
	changedAt moment `state:"unused: slack"` // when it reached its stage

	// For a release, the start of the oldest release of its grant that it may have joined, or else its own start.
	firstStart moment `state:"unused: slack"`

	sent       bool // the transport has accepted a byte of a request, which may have been executed
	sentBefore bool // a request before its latest one was sent, or was still being written
	lost       bool // the connection of its latest request has gone down without a reply
	cancelled  bool
	doneBefore bool `state:"unused: guests"` // it was cancelled before it began
	shared     bool // it is a release, and a second caller or the client itself releases the same grant
	atCapacity bool // it was made when the client had no room for it, and may not have been taken since
	unread     bool // its reply was delivered, but the client may have closed the connection without reading it
	forged     bool // its reply came over a connection on which a node has forged one
	tainted    bool // it was open during a violation

	afterClose bool  // it was made when the client had surely seen Close
	tries      uint8 // how many requests it has had, apart from those that are known to be unsent

	repliedAfterClose bool `state:"unused: slack"` // its result came when the client had surely seen Close

	written  bool `state:"unused: separate releases"` // a request for it was written while it was open
	reserved bool `state:"unused: MaxHeld"`           // it is a release that surely has room of its own

	counted   Set            // the invariants for which countOnceIfExempt has counted it
	replyRule rule.Invariant // the rule that is broken if the call ignores its reply
	retries   uint8          `state:"unused: wire 0.4"` // how often in a row it was sent again without a pause

	called   mark   `state:"report"`
	nearMiss string `state:"report"` // how a release that seems to be meant for it differs from it
	// What was delivered for its latest request, if anything.
	reply mark `state:"neutral: its frame and token are encoded"`
}

// A stage is how far the latest request of a call has got.
type stage uint8

const (
	queued   stage = iota // the call has no request yet, or its request has ended without a result
	writing               // the request is in a write that has not ended
	awaiting              // the request was sent, and its connection is up
	answered              // the reply with the result was delivered
)

// A conn is a connection from its dial to its end.
type conn struct {
	id   trace.ConnID
	node int16

	open    bool // its dial has succeeded
	greeted bool // its handshake is over
	proven  bool // it has delivered a matching reply, other than that to a leader check
	writing bool
	torn    bool // a write has failed or was short, or the TLS handshake has failed
	forged  bool // its node has forged a reply on it
	tainted bool // it was up during a violation
	down    bool // it was closed, by either side
	hinted  bool // its dial may have followed a hint

	admitted   bool // its node has accepted the secret, or answered a request
	used       bool // a request other than a leader check was written on it
	callerLeft bool // a call has returned whose cancel or deadline was a cause to close it

	challenged bool   `state:"unused: slack"` // it has delivered the challenge of the handshake
	cleared    uint8  `state:"unused: slack"` // what client.refusedBy was when a frame on it last cleared that
	clearedAt  moment `state:"unused: slack"`

	rejecting bool `state:"unused: wire 0.4"` // it has delivered an M, E or I for one request, and not worked since
	midFrame  bool `state:"report"`           // its latest write ends inside a frame

	dialedAt moment
	openedAt moment `state:"unused: HandshakeTimeout"`
	writeAt  moment // when its latest write began
	idleAt   moment `state:"unused: slack"` // when a write on it last ended
	busyAt   moment `state:"unused: slack"` // when its latest series of writes without a break began
	heardAt  moment // when it last delivered a matching reply

	waited trace.Time `state:"unused: healthy periods"` // for how long calls have waited on it while another node led

	dial      mark           `state:"report"`
	write     mark           `state:"derived: the write"`               // the start of its latest write
	fatal     mark           `state:"neutral: its presence is encoded"` // its first fatal frame
	fatalRule rule.Invariant // the rule by which that frame is fatal
}

// A request is a written frame that has no reply yet.
type request struct {
	name
	conn      trace.ConnID
	wireID    uint64 // its ID on wire 0.4
	due       moment // when its wait ends
	sent      bool
	withdrawn bool // its caller was told that it was not sent
	lane      bool // it releases an orphan
	abandoned bool // its callers have returned

	drift     trace.Time // what the client may add to the wait for the drift of the server's clock
	writtenAt moment
	frame     mark `state:"report"`
}

// An owner records what happened to the acquire with one owner ID.
type owner struct {
	token uint64 // what the server granted to it, or 0
	sent  bool

	leaseEnds trace.Time `state:"unused: validity of a grant"` // the first reading at which its lease may be over
}

// A grant is a token that the client may know.
type grant struct {
	delivered     bool // the trace shows a reply with it
	claimed       bool // it was delivered for an open call
	held          bool // a caller got it
	releaseCalled bool // a caller has called Release
	orphaned      bool // it was delivered for nobody, so the client may release it
	written       bool // a release was written
	released      bool // R was delivered for a release
	notFound      bool // N was delivered for a release
	forged        bool // a reply about it came over a connection on which a node has forged one

	sent      bool `state:"unused: CauseExpired"` // the transport has accepted a byte of a release
	sentTwice bool `state:"unused: CauseExpired"` // it has accepted a byte of a second release, too
	freed     bool `state:"unused: CauseExpired"` // a release has ended the grant at the server

	releaseCalledAt trace.Time // the reading of the client's clock at the first Release

	// A release has returned, and not as NotSent. A request that was sent may have been that call's, so another release
	// of the grant can still be NotSent (see exemptOthersRequest).
	concluded bool `state:"unused: separate releases"`

	reservedUntil moment `state:"unused: MaxHeld"` // the step of its delivery, and the end of its lease
}

// isInUse reports whether a caller has got g, and has not begun to release it.
func (g *grant) isInUse() bool { return g.held && !g.releaseCalled }

// An input summarizes what the client is reacting to in the current step. If the client then does something wrong, the
// input tells which frame and which rule to blame.
type input struct {
	mark                       // the latest frame of a read, or else the read itself; zero for other inputs
	rule        rule.Invariant // the rule that says how to handle the frame
	answered    bool           // the frame is a reply that matches a request
	late        bool           // the caller of the matched request has left
	afterAnswer bool           // an earlier frame of the same read has matched a request
}

func (c *client) call(op trace.OpID) *call {
	return first(c.calls, func(call *call) bool { return call.op == op })
}

func (c *client) conn(id trace.ConnID) *conn {
	return first(c.conns, func(conn *conn) bool { return conn.id == id })
}

// request returns the oldest request with a name on a connection, or nil.
func (c *client) request(conn trace.ConnID, what name) *request {
	return first(c.requests, func(req *request) bool { return req.name == what && req.conn == conn })
}

// inFlight reports whether a request with a name awaits its reply on a connection that is still up.
func (c *client) inFlight(what name) bool {
	return first(c.requests, func(req *request) bool { return req.name == what && !c.conn(req.conn).down }) != nil
}

// awaited reports whether a call waits for the reply to req.
func (c *client) awaited(req *request) bool {
	return first(c.calls, func(call *call) bool { return call.waitsFor(req.conn, req.name) }) != nil
}

// isLost reports whether req was sent, and can get no reply any more.
func (c *client) isLost(req *request) bool { return req.sent && c.conn(req.conn).down }

// owner returns the record of an owner, or nil if the client has never written that owner.
func (c *client) owner(id uint64) *owner { return c.owners.find(name{id: id}) }

// wasDelivered reports whether the trace has shown a grant with a token, for whichever key.
func (c *client) wasDelivered(token uint64) bool {
	for i := c.grants.search(name{id: token, key: math.MinInt32}); i < len(c.grants) && c.grants[i].id == token; i++ {
		if c.grants[i].value.delivered {
			return true
		}
	}
	return false
}

func (call *call) isAcquire() bool { return !call.release && call.op != trace.CloseOp }

// waitsFor reports whether call waits for the request with a name on a connection.
func (call *call) waitsFor(conn trace.ConnID, what name) bool {
	return call.name == what && call.conn == conn && (call.stage == writing || call.stage == awaiting)
}

// sawFatalFrame reports whether conn has delivered a fatal frame. A read that returns its data together with an error
// counts as one (see recordTransportFault).
func (conn *conn) sawFatalFrame() bool { return conn.fatal.kind != trace.Nothing }

// recordCall records the start of an acquire, a release or Close.
func (c *client) recordCall(e *trace.Event) *call {
	i := len(c.calls)
	for i > 0 && c.calls[i-1].op > e.Op {
		i--
	}
	c.calls = slices.Insert(c.calls, i, call{
		name: name{key: int32(e.Key)}, op: e.Op, wait: e.Wait, lease: e.Lease, recovery: e.Recovery,
		start: c.now(), changedAt: c.now(), deadline: never, replyDue: never, called: markOf(e),
	})

	call := &c.calls[i]
	call.afterClose = c.isAfterClose()
	call.doneBefore = e.Fault == fault.DoneContext
	call.cancelled = call.doneBefore
	switch {
	case e.Kind == trace.CloseCalled:
		c.closing = true
		c.closeCall = call.called
		c.closeCalledAt = c.now()
	case e.Kind == trace.ReleaseCalled:
		c.recordRelease(call, releaseOf(e))
	case e.Deadline != 0:
		call.deadline = c.at(e.Local + e.Deadline)
	}
	return call
}

// recordRelease records that call is a Release of the grant with the given name.
func (c *client) recordRelease(call *call, what name) {
	call.name = what
	call.firstStart = call.start
	g := c.grants.add(what)
	if g.releaseCalled || g.orphaned {
		c.recordShared(call)
	}
	if !g.releaseCalled {
		g.releaseCalled = true
		g.releaseCalledAt = c.reading
	}

	// The client may let the call join a request that is under way for the same grant.
	for i := range c.requests {
		if req := &c.requests[i]; req.name == what && !c.isLost(req) {
			c.attach(call, req)
		}
	}
}

// recordShared marks newest and the other open releases of its grant as shared. It gives newest the earliest firstStart
// among them.
func (c *client) recordShared(newest *call) {
	for i := range c.calls {
		call := &c.calls[i]
		if call.name != newest.name {
			continue
		}
		call.shared = true
		if call.firstStart.running < newest.firstStart.running {
			newest.firstStart = call.firstStart
		}
	}
}

// recordReturn forgets call, which returns the outcome in e. It records what that means for its grant, and for a
// request that it leaves behind.
func (c *client) recordReturn(e *trace.Event, call *call) {
	if e.Outcome == trace.Granted {
		c.grants.add(name{id: e.Token, key: call.key, release: true}).held = true
	}
	if call.release && e.Outcome != trace.NotSent {
		c.grants.find(call.name).concluded = true
	}
	var req *request
	if call.waitsFor(call.conn, call.name) {
		req = c.request(call.conn, call.name)
	}
	c.calls = remove(c.calls, call)
	if req != nil {
		req.abandoned = !c.awaited(req)
	}
}

// recordDial adds the connection that e dials. If the client has other usable connections to the same node, that shows
// that it keeps a pool.
func (c *client) recordDial(e *trace.Event) *conn {
	siblings := 0
	for i := range c.conns {
		if conn := &c.conns[i]; conn.node == e.Node && !conn.down && !conn.sawFatalFrame() {
			siblings++
		}
	}
	c.pool = max(c.pool, siblings+1)
	c.conns = append(c.conns, conn{id: e.Conn, node: e.Node, dialedAt: c.timerStart(), dial: markOf(e)})
	return &c.conns[len(c.conns)-1]
}

// recordRequest adds the request that is being written in e.
func (c *client) recordRequest(e *trace.Event) *request {
	c.requests = append(c.requests, request{
		name: nameOf(e), conn: e.Conn, wireID: e.ID, writtenAt: c.now(), due: c.replyTimerStart(e).add(millis(e.Wait)),
		frame: markOf(e),
	})
	req := &c.requests[len(c.requests)-1]
	if !req.isLeaderCheck() {
		c.conn(e.Conn).used = true
	}
	return req
}

// recordAcquireWritten records the acquire frame in e. call is the open call that it belongs to, or nil.
func (c *client) recordAcquireWritten(e *trace.Event, call *call) *request {
	req := c.recordRequest(e)
	if owner := c.owners.add(name{id: req.id}); !owner.sent {
		// No earlier frame with this owner has reached the server, so the lease cannot have begun before now.
		owner.leaseEnds = c.highest + millis(e.Lease)
	}
	if call != nil {
		req.drift = driftDuring(ceilSeconds(call.wait))
		c.recordRequestOfCall(call, req)
	}
	return req
}

// recordReleaseWritten records the release frame in e. The frame does not say whose it is, so it becomes the latest
// request of every open release of its grant.
func (c *client) recordReleaseWritten(e *trace.Event) *request {
	req := c.recordRequest(e)
	g := c.grants.find(req.name)
	if g == nil {
		return req
	}
	req.lane = g.orphaned && !g.releaseCalled
	g.written = true
	for i := range c.calls {
		call := &c.calls[i]
		if call.name != req.name {
			continue
		}
		// If the call has a request already, or the grant is an orphan, this request may be somebody else's.
		if call.stage != queued || g.orphaned {
			call.shared = true
		}
		c.recordRequestOfCall(call, req)
	}
	return req
}

// recordRequestOfCall records that req is being written for call. That shows that the client has found room for the
// call, unless the request may be that of another release.
func (c *client) recordRequestOfCall(call *call, req *request) {
	call.written = true
	call.atCapacity = call.atCapacity && call.shared
	c.attach(call, req)
}

// attach makes req the latest request of call.
func (c *client) attach(call *call, req *request) {
	call.sentBefore = call.sent || call.stage == writing
	call.tries++
	req.abandoned = false
	call.name = req.name
	call.conn = req.conn
	call.replyDue = req.due
	call.lost = false
	call.reply = mark{}
	call.tainted = call.tainted || c.conn(req.conn).tainted
	if req.sent {
		call.sent = true
		c.setStage(call, awaiting)
	} else {
		c.setStage(call, writing)
	}
}

func (c *client) setStage(call *call, s stage) {
	call.stage = s
	call.changedAt = c.now()
}

// recordWriteStart records the start of a write on conn.
func (c *client) recordWriteStart(e *trace.Event, conn *conn) {
	conn.writing = true
	conn.writeAt = c.timerStart()
	conn.write = markOf(e)
	conn.midFrame = len(e.Word) > 0 // Word has the incomplete frame at the end of the write, if there is one.

	// The writes have had a break if the client has had time to react to the end of the previous one.
	if c.hasReacted(conn.idleAt) {
		conn.busyAt = conn.writeAt
	}
}

// recordWriteEnd records the end of the write on conn.
func (c *client) recordWriteEnd(e *trace.Event, conn *conn) {
	conn.writing = false
	conn.idleAt = c.now()
	if e.Failed || e.Size < int(conn.write.size) {
		conn.torn = true
	}

	// On wire 0.3, a node does not confirm the digest, with which the client answers its challenge. Unless the client
	// waits for the reply to a leader check, its handshake is therefore over with its first write.
	if c.traits.Wire == trace.Wire03 && !c.traits.ChecksLeader {
		conn.greeted = true
	}
}

// recordSent records that the transport has accepted a byte of req.
func (c *client) recordSent(req *request) {
	req.sent = true
	if !req.release {
		c.owner(req.id).sent = true
	} else if g := c.grants.find(req.name); g != nil {
		g.sentTwice = g.sent
		g.sent = true
	}
}

// recordCallSent records that the write of the request of call has ended, and that the transport has accepted a byte.
func (c *client) recordCallSent(call *call, conn *conn) {
	call.sent = true
	if conn.down {
		c.recordLoss(call)
	} else {
		c.setStage(call, awaiting)
	}
}

// recordCallUnsent records that the write of the request of call has ended before the first byte of that request.
func (c *client) recordCallUnsent(call *call) {
	call.tries--
	c.setStage(call, queued)
}

// recordLoss records that the request of call was sent, and that no reply will come.
func (c *client) recordLoss(call *call) {
	call.lost = true
	c.setStage(call, queued)
}

// recordInput records the read or the frame in e as what the client is reacting to. The rule for the input starts out
// as fatal, which is about telling valid bytes from invalid ones. The handler of a frame may set a more specific rule.
func (c *client) recordInput(e *trace.Event) {
	if e.Frame == wire.OpKeepAlive && c.input.kind == trace.ReplyRead {
		return // A keep-alive means nothing, so the client is reacting to the frame before it.
	}
	afterAnswer := e.Kind == trace.ReplyRead && (c.input.afterAnswer || c.input.answered)
	c.input = input{mark: markOf(e), rule: rule.Fatal, afterAnswer: afterAnswer}
}

// recordAccepted records that the node of conn has accepted the client's secret. That ends the handshake, and clears
// the refusals of all nodes, unless a fatal frame keeps the client from reading this far.
func (c *client) recordAccepted(conn *conn) {
	conn.greeted = true
	conn.admitted = true
	if c.refusedBy != 0 && !conn.sawFatalFrame() {
		// The refusals come back if conn goes down before the client has read this frame.
		conn.cleared, conn.clearedAt = c.refusedBy, c.now()
		c.refusedBy = 0
	}
}

// recordFatalFrame records that the current input is a fatal frame by the given rule, unless conn has had one before.
func (c *client) recordFatalFrame(conn *conn, by rule.Invariant) {
	if !conn.sawFatalFrame() {
		conn.fatal = c.input.mark
		conn.fatalRule = by
	}
}

// recordTransportFault records a fault by which the client's own transport gives up a connection that the network
// still has. The client may close the connection after either fault, but they differ in what it must have read.
func (c *client) recordTransportFault(e *trace.Event) {
	switch conn := c.conn(e.Conn); {
	case conn == nil:
	case e.Fault == fault.TLSFailure:
		// The client has read nothing. That is like a failed write, after which it may drop what was delivered.
		conn.torn = true
	case !conn.sawFatalFrame():
		// After DataWithEnd, the client has read all that was delivered. That is like a fatal frame, before which
		// every reply still counts.
		conn.fatal = markOf(e)
		conn.fatalRule = rule.Fatal
	}
}

// recordResult records that the current input is the result of call.
func (c *client) recordResult(call *call, conn *conn) {
	call.reply = c.input.mark
	call.replyRule = c.input.rule
	call.sent = true
	call.unread = conn.sawFatalFrame()
	call.forged = conn.forged
	call.repliedAfterClose = c.isAfterClose()
	c.setStage(call, answered)
}

// recordGrantReply records what the reply in e says about a grant, if it is an A, R or N.
func (c *client) recordGrantReply(e *trace.Event, conn *conn) {
	g := c.grants.find(releaseOf(e))
	if e.Frame == wire.OpGranted {
		g = c.grants.add(releaseOf(e))
		g.delivered = true
	}
	if g != nil {
		g.released = g.released || e.Frame == wire.OpReleased
		g.notFound = g.notFound || e.Frame == wire.OpNotFound
		g.forged = g.forged || conn.forged
	}
}

// recordClaimed records that the grant in e was delivered for an open call.
func (c *client) recordClaimed(e *trace.Event) {
	c.grants.find(releaseOf(e)).claimed = true
	c.maxToken = max(c.maxToken, e.Token)
}

// recordForgery records that a node has forged or replaced the reply in e.
func (c *client) recordForgery(e *trace.Event) {
	if conn := c.conn(e.Conn); conn != nil {
		conn.forged = true
		if e.Frame == wire.OpGranted {
			c.grants.add(releaseOf(e)).forged = true
		}
	}
}

// recordDown records that either side has closed conn. The tracker keeps the connection until it has ended.
func (c *client) recordDown(conn *conn) {
	conn.down = true
	if conn.open {
		c.lostAt = c.now()
	}
	if c.isCarrier(conn) {
		c.carrierLostAt = c.now()
	}
}

// isCarrier reports whether the handshake of conn has got far enough for the client to pass requests to it.
func (c *client) isCarrier(conn *conn) bool {
	return conn.greeted || conn.challenged && !c.traits.ChecksLeader
}

// recordEnd forgets a connection and its requests.
func (c *client) recordEnd(conn *conn) {
	id := conn.id
	c.endedAt = c.now()
	if c.isCarrier(conn) {
		c.carrierLostAt = c.now()
	}
	c.conns = remove(c.conns, conn)
	c.requests = slices.DeleteFunc(c.requests, func(req request) bool { return req.conn == id })
	c.usedIDs = slices.DeleteFunc(c.usedIDs, func(e entry[bool]) bool { return e.key == int32(id) })
}

// copyFrom makes c equal to src, and keeps its memory and its place in the checker.
func (c *client) copyFrom(src *client) {
	old := *c
	*c = *src
	c.run = old.run
	c.index = old.index
	c.calls = append(old.calls[:0], src.calls...)
	c.conns = append(old.conns[:0], src.conns...)
	c.requests = append(old.requests[:0], src.requests...)
	c.owners = append(old.owners[:0], src.owners...)
	c.grants = append(old.grants[:0], src.grants...)
	c.obligations = append(old.obligations[:0], src.obligations...)
	c.words = append(old.words[:0], src.words...)
	c.strays = append(old.strays[:0], src.strays...)
	c.unwritten = append(old.unwritten[:0], src.unwritten...)
	c.doubts = append(old.doubts[:0], src.doubts...)
	c.detached = append(old.detached[:0], src.detached...)
	c.orphans = append(old.orphans[:0], src.orphans...)
	c.pastCauses = append(old.pastCauses[:0], src.pastCauses...)
	c.owed = append(old.owed[:0], src.owed...)
	c.leftovers = append(old.leftovers[:0], src.leftovers...)
	c.usedIDs = append(old.usedIDs[:0], src.usedIDs...)
	c.route.backoffs = append(old.route.backoffs[:0], src.route.backoffs...)
}
