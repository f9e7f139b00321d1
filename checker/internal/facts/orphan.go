package facts

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// An Orphan is a grant that reaches the client but is never returned to a caller.
type Orphan struct {
	MatchKey // identifies the grant by key and token
	Delivery EventRef

	// Late is true if the grant answers a request whose caller already gave up. Otherwise the grant matches no request,
	// or its call ignored it.
	Late bool
	// Safe is true if the client must have read the grant and can tell that no caller holds it.
	Safe bool
	// Old is true if a caller already received an equal or higher token. Clients need not remember every token they
	// hand out, so they may skip releasing an old grant unless its request is still pending.
	Old bool
	// Matched is true if the grant answers a request, its token is unique, and the client must either read it or close
	// the connection.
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

	// Someone may be holding the grant if the client never requested it or has seen its token before. In a pool, each
	// connection might recognize only the owner IDs it wrote itself.
	owner, ownOwner := c.OwnerOf(e.Owner.N)
	ownOwner = ownOwner && (owner.conn == e.Conn || c.MostConns == 1)
	unheld := ownOwner && e.Key != trace.None && !c.WasDelivered(e.Token)
	safe := unheld && !c.Conn.SawFatal() && !c.Conn.Tainted
	return Orphan{
		MatchKey: ReleaseOf(e), Delivery: RefTo(e), Late: late, Safe: safe, Old: e.Token <= c.HighestToken,
		Matched: late && safe,
	}, true
}

// isCopyOfCallersGrant reports whether the client must recognize the unmatched grant in e as a duplicate of a caller's
// grant.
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

// ignoredGrant returns an orphan if the call ending in e was delivered a grant but returned a different outcome. Only a
// Declined outcome proves that the client read the grant.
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

// UnparsedGrants returns an upper bound on the grants hidden in the unparsed bytes of read e. The trace stops parsing
// after a close or a fatal frame, but the client might keep going.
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

// recordUnparsed accounts for grants that the client may find in bytes the trace does not parse. If e leaves such
// bytes, every grant issued to an unanswered acquire on e's connection is marked as an orphan.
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
