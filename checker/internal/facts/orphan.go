package facts

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// An Orphan is a grant that reaches the client but is never returned to a caller.
type Orphan struct {
	MatchKey // identifies the grant by key and token
	Delivery EventRef

	// Late is true if the grant arrived after its caller gave up. It is false if the grant matches no request, or if it
	// arrived in time but the call did not return it.
	Late bool
	// Safe is true if the client must have read the grant and can tell that no caller holds it.
	Safe bool
	// Old is true if a caller already received an equal or higher token. A client may remember only the highest token
	// it handed out, in which case it cannot tell whether an old grant is in use. It is therefore required to release
	// an old grant only if the matching request is still pending.
	Old bool
	// Matched is true if the grant answers one of the client's requests, has a unique token, and arrived on a working
	// connection. The client cannot overlook such a grant unless it closes the connection.
	Matched bool
}

// OrphanOf returns the orphan created by e, if any. A grant becomes an orphan in one of three ways:
//
//   - It answers a request whose caller already gave up.
//   - It matches no request.
//   - It was delivered for an acquire that then returned a different outcome.
func (c *Client) OrphanOf(e *trace.Event) (_ Orphan, ok bool) {
	switch {
	case e.Kind == trace.ReplyRead && e.Frame == wire.OpGranted && c.Conn != nil:
		return c.unclaimedGrant(e)
	case e.Kind == trace.OutcomeReached && e.Outcome != trace.Granted && c.Call != nil:
		return c.ignoredGrant(e)
	}
	return Orphan{}, false
}

// unclaimedGrant returns the grant in e as an orphan, unless it belongs to a caller.
func (c *Client) unclaimedGrant(e *trace.Event) (_ Orphan, ok bool) {
	late := c.Request != nil
	if late && !c.Request.Abandoned || !late && (isByID(e) || c.isCopyOfCallersGrant(e)) {
		return Orphan{}, false
	}

	// The client can be sure that nobody holds the grant only if it recognizes the owner ID as its own and has never
	// seen the token before. A client with a pool may track owner IDs per connection, so the grant must also arrive on
	// the connection that requested it.
	owner, ownOwner := c.OwnerOf(e.Owner.N)
	ownOwner = ownOwner && (owner.conn == e.Conn || c.MostConns == 1)
	unheld := ownOwner && e.Key != trace.None && !c.WasDelivered(e.Token)
	safe := unheld && !c.Conn.SawFatal() && !c.Conn.Tainted
	return Orphan{
		MatchKey: ReleaseOf(e), Delivery: RefTo(e), Late: late, Safe: safe, Old: e.Token <= c.HighestToken,
		Matched: late && safe,
	}, true
}

// isCopyOfCallersGrant reports whether e repeats a grant that was already delivered for a caller. It returns true only
// if the client is in a position to recognize the duplicate.
func (c *Client) isCopyOfCallersGrant(e *trace.Event) bool {
	match := ReleaseOf(e)
	if g := c.GrantOf(match); !g.Claimed || g.ReleaseCalled || g.Orphaned {
		return false
	}
	// A client with slack may read its connections in any order, so it may see the duplicate before the original.
	mayBeUnread := func(call *Call) bool {
		return !call.Release && call.GrantKey(call.Reply.Token) == match && call.Conn != e.Conn
	}
	return !c.HasSlack() || First(c.Calls, mayBeUnread) == nil
}

// ignoredGrant handles a call that returns without the lock even though its grant had arrived. It returns that grant as
// an orphan. The orphan is marked Safe only if the outcome is Declined, because with any other outcome the client may
// never have read the grant.
func (c *Client) ignoredGrant(e *trace.Event) (_ Orphan, ok bool) {
	call := c.Call
	if call.Reply.Frame != wire.OpGranted {
		return Orphan{}, false
	}
	match := call.GrantKey(call.Reply.Token)
	g := c.GrantOf(match)
	unheld := !call.Tainted && !g.Written && !g.Held
	unique := !call.forged && !g.Forged && c.keysWith(match.ID) == 1
	conn := c.FindConn(call.Conn)
	return Orphan{
		MatchKey: match, Delivery: call.Reply, Safe: unheld && e.Outcome == trace.Declined,
		Matched: unheld && unique && conn != nil && conn.IsUsable(),
	}, true
}

// UnparsedGrants returns the maximum number of grants that the client may have received in e without the trace showing
// them. The simulator stops parsing a connection's input after a close or a fatal frame, but the client might keep
// reading.
func (c *Client) UnparsedGrants(e *trace.Event) (count int) {
	if !c.isUnparsed(e) {
		return 0
	}
	for i := range c.Requests {
		if req := &c.Requests[i]; req.Conn == e.Conn && !req.Release {
			count++
		}
	}
	return count
}

// isUnparsed reports whether e belongs to a read whose remaining bytes may not be parsed into events.
func (c *Client) isUnparsed(e *trace.Event) bool {
	switch {
	case c.Conn == nil:
		return false
	case e.Kind == trace.BytesReceived:
		return c.Conn.Down || c.Conn.SawFatal()
	}
	return e.Kind == trace.ReplyRead && c.IsFatal(e) && !IsResult(e.Frame)
}

// recordUnparsed handles input that the simulator did not parse, such as bytes that follow a fatal frame. The client
// may still find grants in those bytes and release them. To permit those releases, recordUnparsed marks every grant
// that was on its way over this connection as an orphan.
func (c *Client) recordUnparsed(e *trace.Event) {
	if !c.isUnparsed(e) {
		return
	}
	for i := range c.Requests {
		req := &c.Requests[i]
		if req.Conn != e.Conn || req.Release {
			continue
		}
		owner, _ := c.OwnerOf(req.ID)
		match := MatchKey{ID: owner.Token, Key: req.Key, Release: true}
		if owner.Token != 0 && !c.GrantOf(match).Claimed {
			c.grants.Add(match).Orphaned = true
		}
	}
}
