package invariant

import (
	"hash/crc32"
	"slices"

	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file holds what the trace has shown of a client. The invariants share it.

// A client tracks one incarnation of a client.
type client struct {
	*run  `state:"own"`
	index int16 `state:"own"`
	clock `state:"lossy" only:"behind ahead"`

	calls    []call
	conns    []conn
	requests []request // in the order in which they were written
	attempts []attempt
	grants   []grant
	orphans  []orphan
	strays   []stray     `state:"lossy"`
	usedIDs  []requestID `state:"unused: wire 0.4"` // sent on connections that have not ended
	duties   []duty
	words    []byte `state:"report"` // see duty.word

	input    input      `state:"lossy"`
	closing  bool       // Close was called, which ends all duties
	troubled bool       // something has happened that can explain an Indeterminate
	unseen   bool       // an acquire became Indeterminate before its frame appeared
	unparsed int        `state:"lossy"` // upper bound on the grants in bytes that the trace does not parse
	maxToken uint64     `state:"lossy"` // the highest token delivered for a caller
	openTill trace.Time `state:"lossy"` // slow clock: until when the client may believe that a lost connection is open

	leader    trace.ConnID               // delivered the latest matching reply, and no M, L or E has come since
	hint      cause                      // the M or L that the next dial must follow, if any
	revoked   cause                      // the L or E that has revoked the hint, if any
	hintNode  int16                      // the node that the hint names
	named     uint8                      // one bit for each node that an M or L has named since another was dialed
	refusals  [trace.MaxNodes]trace.Time // fast clock: the end of the back-off that each node has asked for, or 0
	redundant bool                       // the client has had two connections to one node at once

	doubtTill trace.Time `state:"lossy"` // slow clock: a reply to a request from before then does not set leader
	redirect  wire.Op    `state:"lossy"` // the latest M or L
}

// A name is what a reply has in common with its request (rule match).
type name struct {
	id      uint64 // the owner of an acquire, or the token of a release
	key     int32  // the index of the key, or a negative hash if the workload does not use it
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

func keyOf(e *trace.Event) int32 {
	if e.Key != trace.None || e.LeaderCheck {
		return int32(e.Key)
	}
	return -2 - int32(crc32.ChecksumIEEE(e.Word)>>2)
}

// A call is an operation that has not returned.
type call struct {
	name  // an acquire has its id once it is written
	op    trace.OpID
	conn  trace.ConnID `state:"lossy"` // where its request was last written, or 0
	lease uint32       // milliseconds

	step     int64      `state:"report"` // of the call
	start    trace.Time `state:"lossy"`  // slow clock
	limit    trace.Time // slow clock: when it must have returned
	patience trace.Time // fast clock: from when the client may give it up
	deadline trace.Time // fast clock: from when the caller's own deadline may have passed, or trace.Never
	waitEnd  trace.Time // fast clock: from when its wait may be over; 0 without a wait or trace.Traits.StrictWait

	reply     cause          // the matching reply, if one was delivered
	replyRule rule.Invariant // the rule that is broken if the call ignores that reply

	rejection  rejection `state:"unused: wire 0.4"` // the M or E for its latest request, if any
	hasty      int       // how often in a row it was sent again in the instant of a rejection
	sentBefore bool      // a request before its latest one may have been executed

	writing   bool // its request is in a write that has not ended
	sent      bool // the transport has accepted a byte of its request
	lost      bool // the connection of its request has ended without a reply
	cancelled bool
	recovery  uint8 // see trace.Event.Recovery
	unread    bool  // the client may have closed the connection before it got to the reply
	ambiguous bool  // the trace does not tell which request or reply is the call's own
	suspect   bool  // it was open during a violation, which may have any consequence for it
}

// A conn is a connection from its dial to its end.
type conn struct {
	id   trace.ConnID
	node int16

	dialPatience  trace.Time // fast clock: from when the client may give up waiting for the first reply
	writePatience trace.Time // fast clock: from when it may give up the write in flight
	writeSize     int        `state:"lossy"` // bytes in that write
	writeStart    trace.Time `state:"lossy"` // slow clock: when it began
	received      uint64     `state:"lossy"` // bytes delivered
	downAt        trace.Time `state:"lossy"` // slow clock: when it was closed

	open    bool
	writing bool
	down    bool // it was closed, by either side
	hinted  bool // its dial may have followed a hint
	hinting bool `state:"lossy"` // it has delivered an M or L since its latest write ended
	proven  bool // it has delivered a matching reply
	spoiled bool // it has delivered a frame after which the client need not read on
	suspect bool // it was open during a violation, and the trace may not show its further replies
	excused bool // the client may close it, because of a timeout, a cancel or a failed write

	dismissed bool // wire 0.4: it has delivered an M, E or I, so the client may close it or keep it
}

// A request is a written frame that has no reply yet.
type request struct {
	name
	conn      trace.ConnID
	wireID    uint64     // its ID on wire 0.4
	writtenAt trace.Time `state:"lossy"` // slow clock
	patience  trace.Time // fast clock: from when the client may give up waiting for the reply
	sent      bool
	withdrawn bool // its caller was told NotSent
	lane      bool // it releases an orphan
}

// An attempt is what happened to one owner.
type attempt struct {
	owner uint64
	token uint64 // what the server granted to it, or 0
	sent  bool
}

// A grant is a token that was delivered to the client.
type grant struct {
	name          // of its release
	claimed  bool // it was delivered for an open call
	held     bool // a caller got it
	givenUp  bool // a caller has called Release
	orphaned bool // it was delivered for nobody, so the client may release it
	written  bool // a release was written
	released bool // R was delivered for a release
	notFound bool // N was delivered for a release
}

// An orphan is a grant that may take up a place in the lane.
type orphan struct {
	name               // of its release
	event  trace.Event `state:"lossy"` // the delivery of the grant, if it is owed
	since  trace.Time  `state:"lossy"` // slow clock: from when the client knows that it has to write the release
	expiry trace.Time  // fast clock: from when the client may drop it

	repeats   int        // further deliveries of the grant, each of which may take up another place
	owed      bool       // the client has to release it
	tried     bool       // a release was written
	overtaken bool       // an acquire was written while it was waiting
	next      action     // what the client can do for it now
	due       trace.Time // slow clock: by when it has to do that
}

// A stray is a reply that matched no request when it was delivered. A client with slack may yet match it to a request
// that it was about to write.
type stray struct {
	name
	conn  trace.ConnID
	reply cause
}

// An input summarizes what the client is reacting to in the current step.
type input struct {
	cause    cause          // the latest reply, or else the read; zero for other inputs
	conn     trace.ConnID   // the connection that was read
	rule     rule.Invariant // the rule that governs cause
	answered bool           // cause is a reply that matches a request
	settled  bool           // an earlier frame of this read was such a reply
}

func (c *client) call(op trace.OpID) *call {
	for i := range c.calls {
		if c.calls[i].op == op {
			return &c.calls[i]
		}
	}
	return nil
}

func (c *client) conn(id trace.ConnID) *conn {
	for i := range c.conns {
		if c.conns[i].id == id {
			return &c.conns[i]
		}
	}
	return nil
}

// request returns the index of the oldest request with a name on a connection, or -1.
func (c *client) request(conn trace.ConnID, what name) int {
	for i := range c.requests {
		if r := &c.requests[i]; r.name == what && r.conn == conn {
			return i
		}
	}
	return -1
}

// inFlight reports whether a request with a name awaits its reply on a connection that is still up.
func (c *client) inFlight(what name) bool {
	for i := range c.requests {
		if r := &c.requests[i]; r.name == what && !c.conn(r.conn).down {
			return true
		}
	}
	return false
}

// attempt returns the record of an owner, or nil if the client has not written it. Most lookups are for recent ones.
func (c *client) attempt(owner uint64) *attempt {
	for i := len(c.attempts) - 1; i >= 0; i-- {
		if c.attempts[i].owner == owner {
			return &c.attempts[i]
		}
	}
	return nil
}

func (c *client) grant(what name) *grant {
	for i := len(c.grants) - 1; i >= 0; i-- {
		if c.grants[i].name == what {
			return &c.grants[i]
		}
	}
	return nil
}

func (c *client) orphan(what name) *orphan {
	for i := range c.orphans {
		if c.orphans[i].name == what {
			return &c.orphans[i]
		}
	}
	return nil
}

// waitsFor reports whether k still waits for the request with a name on a connection.
func (k *call) waitsFor(conn trace.ConnID, what name) bool {
	return k.name == what && k.conn == conn && !k.answered()
}

func (k *call) answered() bool { return k.reply.frame != wire.OpNone }

// called returns the event that started k.
func (k *call) called() cause {
	kind := trace.AcquireCalled
	if k.op == trace.CloseOp {
		kind = trace.CloseCalled
	} else if k.release {
		kind = trace.ReleaseCalled
	}
	return cause{kind: kind, step: k.step}
}

// hasSlack reports whether the client may lag behind its inputs, and so may handle them in another order.
func (r *run) hasSlack() bool { return r.config.Traits.Slack > 0 }

// reads reports whether the client has to handle what n delivers.
func (c *client) reads(n *conn) bool { return !n.down && !n.spoiled && !c.closing }

// ready reports whether nothing keeps the client from writing on n, such as a leader check.
func (c *client) ready(n *conn) bool {
	return c.reads(n) && !n.writing &&
		!slices.ContainsFunc(c.requests, func(r request) bool { return r.conn == n.id && r.key < 0 })
}

// waitIsOver reports whether a client with a strict wait may give up k.
func (c *client) waitIsOver(k *call) bool { return k.waitEnd != 0 && c.fast >= k.waitEnd }

// cutsWait reports whether such a client may close n to give up an acquire.
func (c *client) cutsWait(n *conn) bool {
	return c.config.Traits.StrictWait &&
		slices.ContainsFunc(c.calls, func(k call) bool { return k.conn == n.id && c.waitIsOver(&k) })
}

// excuse allows the client to close n: in this step or, if it has slack, from now on.
func (c *client) excuse(n *conn) {
	n.excused = true
	c.troubled = true
}

func (c *client) excuseAll() {
	c.troubled = true
	for i := range c.conns {
		c.conns[i].excused = true
	}
}

// excused reports whether the client has a reason of its own to close n, such as having waited long enough.
func (c *client) excused(n *conn) bool {
	if n.excused || n.down {
		return n.excused
	}
	late := !n.proven && c.fast >= n.dialPatience || n.writing && c.fast >= n.writePatience
	for i := range c.requests {
		late = late || c.requests[i].conn == n.id && c.fast >= c.requests[i].patience
	}
	for i := range c.calls {
		k := &c.calls[i]
		late = late || (k.conn == n.id || c.hasSlack()) && c.fast >= k.patience
	}
	if late {
		c.excuse(n)
	}
	return late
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
	c.attempts = append(old.attempts[:0], src.attempts...)
	c.grants = append(old.grants[:0], src.grants...)
	c.orphans = append(old.orphans[:0], src.orphans...)
	c.strays = append(old.strays[:0], src.strays...)
	c.usedIDs = append(old.usedIDs[:0], src.usedIDs...)
	c.duties = append(old.duties[:0], src.duties...)
	c.words = append(old.words[:0], src.words...)
}
