package reference

import (
	"slices"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

// An orphan is a grant that no caller waits for, so the client must release it (rule orphan). The table of orphans is
// called the lane (rule lane).
type orphan struct {
	key   string
	token uint64

	// Never reaches stage sent: the lane ignores the completion of writes.
	progress `state:"derived: gen and deadline" only:"stage start queueEnd remembered"`
}

// A grant is a lock that a caller holds and has not released.
type grant struct {
	key      string
	token    uint64
	leaseEnd demux.Time // end of the lease on the client's clock
}

// hold adds a grant to the table of held grants. Held grants and their pending releases share MaxHeld slots (rule
// own-capacity). If no slot is free, the oldest grant is evicted. If releases occupy every slot, the new grant is not
// recorded. A grant that is evicted or not recorded raises the high-water mark, so that it is never released as an
// orphan (rule held-grant).
func (c *Core) hold(key string, token uint64, lease demux.Time) {
	c.removeHeld(key, token)

	room := c.opts.MaxHeld - c.heldSlots()
	for len(c.held) > 0 && (c.held[0].leaseEnd <= c.now || len(c.held) == room) {
		c.highWater = max(c.highWater, c.held[0].token)
		c.held = slices.Delete(c.held, 0, 1)
	}

	if room == 0 {
		c.highWater = max(c.highWater, token)
		return
	}
	c.held = append(c.held, grant{key: key, token: token, leaseEnd: after(c.now, lease)})
}

// removeHeld removes a grant from the table without raising the high-water mark, and reports whether it was there.
func (c *Core) removeHeld(key string, token uint64) bool {
	for i, g := range c.held {
		if g.token == token && g.key == key {
			c.held = slices.Delete(c.held, i, i+1)
			return true
		}
	}
	return false
}

// unmatchedGrant handles a grant that matches no acquire. It is an orphan unless it belongs to another client, or may
// repeat a grant that has left the table of held grants (rule held-grant).
func (c *Core) unmatchedGrant(n *conn, m *wire.Message) {
	if c.hasIssued(m.Owner) && m.Token > c.highWater {
		c.orphaned(m)
	}

	rule := "unmatched"
	if slices.ContainsFunc(c.acquires, func(a acquire) bool { return a.owner == m.Owner }) {
		rule = "wrong-key"
	}
	c.closeConn(rule, n, demux.ReasonUnmatched)
}

// orphaned handles a grant that no caller waits for. It enters the lane if there is room, unless a caller is using it.
func (c *Core) orphaned(m *wire.Message) {
	held := func(g grant) bool { return g.token == m.Token && g.key == string(m.Key) }
	releasing := func(r release) bool { return r.token == m.Token && r.stage != settled }

	switch {
	case slices.ContainsFunc(c.held, held): // rule held-grant
	case slices.ContainsFunc(c.releases, releasing): // rule one-release
	case c.inLane(m.Token), len(c.orphans) == c.opts.MaxLane: // rule lane-end
	default:
		p := c.queuedFor(c.opts.LaneTimeout)
		c.orphans = append(c.orphans, orphan{progress: p, key: string(m.Key), token: m.Token})
	}
}

func (c *Core) inLane(token uint64) bool {
	return slices.ContainsFunc(c.orphans, func(o orphan) bool { return o.token == token })
}

// replyToOrphan handles an R or N frame. It removes the matching orphan, and reports whether there was one.
func (c *Core) replyToOrphan(n *conn, m *wire.Message) bool {
	for i := range c.orphans {
		if o := &c.orphans[i]; o.on(n) && o.token == m.Token && o.key == string(m.Key) {
			c.orphans = slices.Delete(c.orphans, i, i+1)
			return true
		}
	}
	return false
}

// expireOrphans removes the queued orphans that are older than LaneTimeout (rule lane-end).
func (c *Core) expireOrphans() {
	c.orphans = slices.DeleteFunc(c.orphans, func(o orphan) bool { return o.stage == unsent && o.deadline <= c.now })
}
