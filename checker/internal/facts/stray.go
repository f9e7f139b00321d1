package facts

import (
	"slices"

	"ticketing/model/trace"
)

// A stray is a reply that matched no request when it was delivered. A client with slack may match it all the same, with
// a request that it has registered but not yet written. The trace has then given up the connection and the client has
// not, so the connection is tainted as soon as that shows, or if it could never show.
type stray struct {
	Name
	reply Mark
}

// recordStray records the unmatched reply in e.
func (c *Client) recordStray(e *trace.Event) {
	if !c.HasSlack() || isByID(e) {
		return
	}
	name := NameOf(e)
	c.strays = append(c.strays, stray{Name: name, reply: MarkOf(e)})

	// The client may take the reply for that to a release which no caller waits for. It then never writes the release,
	// and no call returns, so nothing would show.
	g := c.GrantOf(name)
	if name.Release && (g.Orphaned || g.ReleaseCalled && !g.Released && !g.NotFound) {
		c.taintConn(e.Conn)
	}
}

// MayTakeStray reports whether the call that returns in e may have its result from a stray.
func (c *Client) MayTakeStray(e *trace.Event) bool { return c.strayFor(e) != nil }

// strayFor returns the stray from which the call that returns in e may have its result, or nil.
func (c *Client) strayFor(e *trace.Event) *stray {
	call := c.Call
	if len(c.strays) == 0 || call.Reply.Carries(e) {
		return nil
	}
	return First(c.strays, func(s *stray) bool {
		if !s.reply.Carries(e) {
			return false
		}
		// The trace shows the owner of an acquire only when it is written. Until then, it may be any unused owner.
		_, ownerUsed := c.OwnerOf(s.ID)
		return s.Name == call.Name || !call.Release && call.Conn == 0 && s.Key == call.Key && !ownerUsed
	})
}

// recordStrayClaimed taints the connection of req, which is being written, if a stray on it has the same name.
func (c *Client) recordStrayClaimed(req *Request) {
	if First(c.strays, func(s *stray) bool { return s.Name == req.Name && s.reply.Conn == req.Conn }) != nil {
		c.taintConn(req.Conn)
	}
}

// forgetStrays forgets the strays of connections whose end the client has noticed.
func (c *Client) forgetStrays() {
	if len(c.strays) > 0 && c.HasReacted(c.EndedAt) {
		c.strays = slices.DeleteFunc(c.strays, func(s stray) bool { return c.FindConn(s.reply.Conn) == nil })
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
