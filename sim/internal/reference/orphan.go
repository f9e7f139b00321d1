package reference

import (
	"bytes"
	"slices"

	"ticketing/client/demux"
)

// orphan is a grant that arrived for no caller, and has to be released (orphan). The table of them is the lane (lane).
type orphan struct {
	progress // it is never sent: the lane does not wait for the answer to a write
	key      string
	token    uint64
}

// grant is a grant that a caller has and did not release.
type grant struct {
	key   string
	token uint64
	until demux.Time // its lease is over on the client's clock
}

// hold enters a grant into the table of held grants, in which releases may have places too (own-capacity). The oldest
// grants make room, or else the new one does not enter. The mark covers those that are not in the table (held-grant).
func (c *Core) hold(key string, token uint64, lease uint32) {
	c.unhold(key, token)
	room := c.o.MaxHeld - c.heldPlaces()
	for len(c.held) > 0 && (c.held[0].until <= c.now || len(c.held) == room) {
		c.mark = max(c.mark, c.held[0].token)
		c.held = slices.Delete(c.held, 0, 1)
	}
	if room == 0 {
		c.mark = max(c.mark, token)
		return
	}
	c.held = append(c.held, grant{key, token, after(c.now, milliseconds(lease))})
}

// unhold removes a grant that a caller gives back, and reports whether it was there. That does not raise the mark.
func (c *Core) unhold(key string, token uint64) bool {
	for i, g := range c.held {
		if g.token == token && g.key == key {
			c.held = slices.Delete(c.held, i, i+1)
			return true
		}
	}
	return false
}

// orphaned takes an A that no acquire waits for. Its token enters the lane if that has room, unless the grant belongs
// to another client or may be in use here.
func (c *Core) orphaned(f *Frame) {
	held := func(g grant) bool { return g.token == f.Token && g.key == string(f.Key) }
	releasing := func(r release) bool { return r.token == f.Token && r.stage != settled }
	switch {
	case !bytes.HasPrefix(f.Owner, []byte(c.o.Prefix)): // held-grant
	case slices.ContainsFunc(c.held, held), f.Token <= c.mark: // held-grant
	case slices.ContainsFunc(c.releases, releasing): // one-release
	case c.inLane(f.Token), len(c.orphans) == c.o.MaxLane: // lane-end
	default:
		p := progress{limit: after(c.now, milliseconds(f.Lease)+demux.Time(c.o.LaneSlack))}
		c.orphans = append(c.orphans, orphan{progress: p, key: string(f.Key), token: f.Token})
	}
}

func (c *Core) inLane(token uint64) bool {
	return slices.ContainsFunc(c.orphans, func(l orphan) bool { return l.token == token })
}

// replyToOrphan removes the orphan whose release an R or N answers. It reports whether there is one.
func (c *Core) replyToOrphan(n *conn, f *Frame) bool {
	for i := range c.orphans {
		if l := &c.orphans[i]; l.on(n) && l.token == f.Token && l.key == string(f.Key) {
			c.orphans = slices.Delete(c.orphans, i, i+1)
			return true
		}
	}
	return false
}

// expireOrphans removes the orphans that are queued and whose time is over (lane-end).
func (c *Core) expireOrphans() {
	c.orphans = slices.DeleteFunc(c.orphans, func(l orphan) bool { return l.stage == unsent && l.limit <= c.now })
}
