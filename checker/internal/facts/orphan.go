package facts

import (
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// An Orphan is a grant that reaches the client, and that no caller will get.
type Orphan struct {
	Name     // of its release
	Delivery Mark

	// Late says that it answers a request whose caller has left. Otherwise it answers none, or its call ignores it.
	Late bool
	// Safe says that the client has to read it, and can tell that no caller holds it.
	Safe bool
	// Old says that its token is no higher than one that a caller got. A client need not remember those tokens one by
	// one, so it may leave such a grant alone, unless it still has the request.
	Old bool
	// Matched says that it answers a request, and that the client has to read it unless it closes the connection. No
	// other grant has had its token.
	Matched bool
}

// OrphanOf returns the orphan that e makes, if it makes one. That happens in three ways: a grant answers a request
// whose caller has left, it answers no request at all, or an acquire returns without the grant that was delivered for
// it.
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

	// If the client cannot have asked for the grant, or the token has come before, then somebody may hold it. In a
	// pool, each connection may know only the owners that it has written itself.
	owner, ownOwner := c.OwnerOf(e.Owner.N)
	ownOwner = ownOwner && (owner.conn == e.Conn || c.MostConns == 1)
	unheld := ownOwner && e.Key != trace.None && !c.WasDelivered(e.Token)
	safe := unheld && !c.Conn.SawFatal() && !c.Conn.Tainted
	return Orphan{
		Name: ReleaseOf(e), Delivery: MarkOf(e), Late: late, Safe: safe, Old: e.Token <= c.HighestToken,
		Matched: late && safe,
	}, true
}

// isCopyOfCallersGrant reports whether the client has to know that the unmatched grant in e belongs to a caller.
func (c *Client) isCopyOfCallersGrant(e *trace.Event) bool {
	name := ReleaseOf(e)
	if g := c.GrantOf(name); !g.Claimed || g.ReleaseCalled || g.Orphaned {
		return false
	}
	// A client with slack may read two connections in any order, and so get to the copy before the original.
	mayBeUnread := func(call *Call) bool {
		return !call.Release && call.GrantName(call.Reply.Token) == name && call.Conn != e.Conn
	}
	return !c.HasSlack() || First(c.Calls, mayBeUnread) == nil
}

// ignoredGrant returns the grant that was delivered for the call which returns another outcome in e, if there is one.
// Only the outcome Declined shows that the client has read the grant.
func (c *Client) ignoredGrant(e *trace.Event) (_ Orphan, ok bool) {
	call := c.Call
	if call.Reply.Frame != wire.OpGranted {
		return Orphan{}, false
	}
	name := call.GrantName(call.Reply.Token)
	g := c.GrantOf(name)
	unheld := !call.Tainted && !g.Written && !g.Held
	unique := !call.forged && !g.Forged && c.keysWith(name.ID) == 1
	conn := c.FindConn(call.Conn)
	return Orphan{
		Name: name, Delivery: call.Reply, Safe: unheld && e.Outcome == trace.Declined,
		Matched: unheld && unique && conn != nil && conn.IsUsable(),
	}, true
}

// UnparsedGrants returns how many grants the read in e may have brought without the trace showing them. The trace
// parses nothing after a close or a fatal frame, but the client may.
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

// isUnparsed reports whether e is a read, or the last frame of one, that may have bytes for which no event follows.
func (c *Client) isUnparsed(e *trace.Event) bool {
	switch {
	case c.Conn == nil:
		return false
	case e.Kind == trace.BytesReceived:
		return c.Conn.Down || c.Conn.SawFatal()
	}
	return e.Kind == trace.ReplyRead && c.IsFatal(e) && !IsResult(e.Frame)
}

// recordUnparsed makes an orphan of whatever the server has granted to an unanswered acquire on the connection of e, if
// the client may find that grant in bytes which the trace does not parse.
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
		if name := (Name{ID: owner.Token, Key: req.Key, Release: true}); owner.Token != 0 && !c.GrantOf(name).Claimed {
			c.grants.Add(name).Orphaned = true
		}
	}
}
