package reference

import (
	"bytes"
	"slices"

	"ticketing/client/demux"
)

// received reads frames until one closes the connection; the rest does not count (rest-dropped).
func (c *Core) received(n *conn, data []byte) {
	switch {
	case c.closing:
		c.inputRule = "shut-down"
		return
	case n.state != open:
		c.inputRule = "rest-dropped"
		return
	}
	n.read = append(n.read, data...)
	var f Frame
	for at := 0; n.state == open; at += f.Length {
		if !f.ReadReply(n.read[at:]) {
			c.closeConn("fatal", n, demux.ReasonFatal)
			return
		}
		if f.Length == 0 {
			n.read = slices.Delete(n.read, 0, at)
			return
		}
		c.take(n, &f)
	}
}

func (c *Core) take(n *conn, f *Frame) {
	switch f.Op {
	case OpGranted, OpTimedOut, OpBusy:
		switch {
		case c.replyToAcquire(n, f):
			c.prove(n)
			return
		case f.Op == OpGranted:
			c.orphaned(f)
		}
		rule, named := "unmatched", func(a acquire) bool { return bytes.Equal(c.ownerOf(&a), f.Owner) }
		if f.Op == OpGranted && slices.ContainsFunc(c.acquires, named) {
			rule = "wrong-key"
		}
		c.closeConn(rule, n, demux.ReasonUnmatched)
	case OpReleased, OpNotFound:
		if c.replyToRelease(n, f) || c.replyToOrphan(n, f) {
			c.prove(n)
			return
		}
		c.closeConn("unmatched", n, demux.ReasonUnmatched)
	case OpMoved:
		c.moved(n, f.Word)
	case OpNotice:
		c.notice(n, f.Word)
	case OpError:
		c.refused(n, string(f.Word))
	}
}

// prove notes that a reply matched: the node at the other end leads (proven).
func (c *Core) prove(n *conn) {
	n.proven = true
	c.next.turn = n.addr
	c.next.ends = [classes]int{}
}

// moved takes M: the node does not lead, and may name the one that does. An address that is not configured goes to the
// driver, for a person.
func (c *Core) moved(n *conn, addr []byte) {
	i, at := c.configured(addr), len(c.effects)
	if i != noHint && i != n.addr {
		c.next.hint = i
	}
	c.closeConn("moved", n, demux.ReasonMoved)
	if i == noHint {
		c.effects[at].Data = addr
	}
}

// notice takes L: another node leads now. If that is the one at the other end, there is nothing to hint at.
func (c *Core) notice(n *conn, addr []byte) {
	switch i := c.configured(addr); i {
	case noHint:
	case n.addr:
		c.next.hint = noHint
	default:
		c.next.hint = i
	}
	c.inputRule = "notice"
}

// configured is the index of an address that is configured, byte for byte, or noHint (one-hint).
func (c *Core) configured(addr []byte) int {
	for i, a := range c.o.Addrs {
		if a == string(addr) {
			return i
		}
	}
	return noHint
}

func (c *Core) refused(n *conn, code string) {
	switch code {
	case "no_leader":
		c.next.hint = noHint
		c.closeConn("backoff", n, demux.ReasonNoLeader)
	case "not_active":
		c.closeConn("backoff", n, demux.ReasonNotActive)
	case "auth_failed":
		c.closeConn("backoff", n, demux.ReasonAuth)
	default:
		c.closeConn("fatal", n, demux.ReasonFatal)
	}
}
