package reference

import (
	"bytes"
	"slices"

	"ticketing/client/demux"
)

// An orphan is a grant that arrived for no caller, so the client must release it (rule orphan). The table of orphans is
// called the lane (rule lane).
type orphan struct {
	progress // never reaches stage sent: the lane ignores the completion of writes
	key      string
	token    uint64
}

// A grant is a lock that a caller holds and has not released.
type grant struct {
	key      string
	token    uint64
	leaseEnd demux.Time // end of the lease on the client's clock
}

// hold records a grant in the table of held grants, whose capacity it shares with their pending releases (rule
// own-capacity). If the table is full, the oldest grant is evicted; if releases fill it, the new grant is left out. The
// high-water mark protects the grants that are not in the table (rule held-grant).
func (c *Core) hold(key string, token uint64, lease uint32) {
	c.unhold(key, token)

	room := c.opts.MaxHeld - c.heldSlots()
	for len(c.held) > 0 && (c.held[0].leaseEnd <= c.now || len(c.held) == room) {
		c.highWater = max(c.highWater, c.held[0].token)
		c.held = slices.Delete(c.held, 0, 1)
	}

	if room == 0 {
		c.highWater = max(c.highWater, token)
		return
	}
	c.held = append(c.held, grant{key: key, token: token, leaseEnd: after(c.now, milliseconds(lease))})
}

// unhold removes a grant from the table without raising the high-water mark, and reports whether it was there.
func (c *Core) unhold(key string, token uint64) bool {
	for i, g := range c.held {
		if g.token == token && g.key == key {
			c.held = slices.Delete(c.held, i, i+1)
			return true
		}
	}
	return false
}

// orphaned handles a grant that no acquire waits for. The grant enters the lane if there is room, unless it belongs to
// another client or a caller may be using it.
func (c *Core) orphaned(f *Frame) {
	held := func(g grant) bool { return g.token == f.Token && g.key == string(f.Key) }
	releasing := func(r release) bool { return r.token == f.Token && r.stage != settled }

	switch {
	case !bytes.HasPrefix(f.Owner, []byte(c.opts.Prefix)): // rule held-grant
	case slices.ContainsFunc(c.held, held), f.Token <= c.highWater: // rule held-grant
	case slices.ContainsFunc(c.releases, releasing): // rule one-release
	case c.inLane(f.Token), len(c.orphans) == c.opts.MaxLane: // rule lane-end
	default:
		p := progress{deadline: after(c.now, milliseconds(f.Lease)+demux.Time(c.opts.LaneSlack))}
		c.orphans = append(c.orphans, orphan{progress: p, key: string(f.Key), token: f.Token})
	}
}

func (c *Core) inLane(token uint64) bool {
	return slices.ContainsFunc(c.orphans, func(l orphan) bool { return l.token == token })
}

// replyToOrphan removes the orphan whose release an R or N frame answers, and reports whether there is one.
func (c *Core) replyToOrphan(n *conn, f *Frame) bool {
	for i := range c.orphans {
		if l := &c.orphans[i]; l.on(n) && l.token == f.Token && l.key == string(f.Key) {
			c.orphans = slices.Delete(c.orphans, i, i+1)
			return true
		}
	}
	return false
}

// expireOrphans removes the queued orphans whose lease has expired (rule lane-end).
func (c *Core) expireOrphans() {
	c.orphans = slices.DeleteFunc(c.orphans, func(l orphan) bool { return l.stage == unsent && l.deadline <= c.now })
}
