package facts

import (
	"slices"

	"ticketing/model/trace"
)

// An unmatchedReply is one that matched no request when it was delivered. A client with slack may match it all the
// same, with a request that it has registered but not yet written. The trace has then given up the connection and the
// client has not, so the connection is tainted as soon as that shows, or if it could never show.
type unmatchedReply struct {
	Name
	reply Mark
}

// recordUnmatched records the unmatched reply in e.
func (c *Client) recordUnmatched(e *trace.Event) {
	if !c.HasSlack() || isByID(e) {
		return
	}
	name := NameOf(e)
	c.unmatched = append(c.unmatched, unmatchedReply{Name: name, reply: MarkOf(e)})

	// The client may mistake it for the reply to a release that no caller waits for. It then never writes the release,
	// and no call returns, so nothing would show.
	g := c.GrantOf(name)
	if name.Release && (g.Orphaned || g.ReleaseCalled && !g.Released && !g.NotFound) {
		c.taintConn(e.Conn)
	}
}

// MayTakeUnmatched reports whether the call that returns in e may have its result from an unmatched reply.
func (c *Client) MayTakeUnmatched(e *trace.Event) bool { return c.unmatchedFor(e) != nil }

// unmatchedFor returns the unmatched reply from which the call that returns in e may have its result, or nil.
func (c *Client) unmatchedFor(e *trace.Event) *unmatchedReply {
	call := c.Call
	if len(c.unmatched) == 0 || call.Reply.Carries(e) {
		return nil
	}
	return First(c.unmatched, func(s *unmatchedReply) bool {
		if !s.reply.Carries(e) {
			return false
		}
		// The trace shows the owner of an acquire only when it is written. Until then, it may be any unused owner.
		_, ownerUsed := c.OwnerOf(s.ID)
		return s.Name == call.Name || !call.Release && call.Conn == 0 && s.Key == call.Key && !ownerUsed
	})
}

// recordUnmatchedClaimed taints the connection of req, which is being written, if an unmatched reply on it has the same
// name.
func (c *Client) recordUnmatchedClaimed(req *Request) {
	claimed := func(s *unmatchedReply) bool { return s.Name == req.Name && s.reply.Conn == req.Conn }
	if First(c.unmatched, claimed) != nil {
		c.taintConn(req.Conn)
	}
}

// forgetUnmatched forgets the unmatched replies of connections whose end the client has noticed.
func (c *Client) forgetUnmatched() {
	if len(c.unmatched) > 0 && c.HasReacted(c.EndedAt) {
		ended := func(s unmatchedReply) bool { return c.FindConn(s.reply.Conn) == nil }
		c.unmatched = slices.DeleteFunc(c.unmatched, ended)
	}
}

// taintConn taints a connection and the calls on it.
func (c *Client) taintConn(id trace.ConnID) {
	if conn := c.FindConn(id); conn != nil {
		conn.Tainted = true
	}
	for i := range c.Calls {
		if call := &c.Calls[i]; call.Conn == id {
			call.Tainted = true
		}
	}
}
