package reference

import (
	"bytes"
	"slices"

	"ticketing/client/demux"
)

// received handles the complete frames that have arrived. If one closes the connection, the bytes after it are dropped
// (rule rest-dropped).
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
		c.handleReply(n, &f)
	}
}

func (c *Core) handleReply(n *conn, f *Frame) {
	switch f.Op {
	case OpGranted, OpTimedOut, OpBusy:
		switch {
		case c.replyToAcquire(n, f):
			c.prove(n)
			return
		case f.Op == OpGranted:
			c.orphaned(f)
		}

		rule := "unmatched"
		sameOwner := func(a acquire) bool { return bytes.Equal(c.ownerOf(&a), f.Owner) }
		if f.Op == OpGranted && slices.ContainsFunc(c.acquires, sameOwner) {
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

// prove records that a reply matched a request, which shows that the peer is the leader (rule proven).
func (c *Core) prove(n *conn) {
	n.proven = true
	c.next.cursor = n.addr
	c.next.doublings = [numClasses]int{}
}

// moved handles an M frame: the peer is not the leader, and names the node that is. An address that is not configured
// is never dialed; it is passed to the driver for diagnostics.
func (c *Core) moved(n *conn, addr []byte) {
	i := c.configured(addr)
	if i != noHint && i != n.addr {
		c.next.hint = i
	}

	closeEffect := len(c.effects)
	c.closeConn("moved", n, demux.ReasonMoved)
	if i == noHint {
		c.effects[closeEffect].Data = addr
	}
}

// notice handles an L frame, which announces a new leader. If that is the peer itself, no hint is needed.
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

// configured returns the index of the configured address that equals addr exactly, or noHint (rule one-hint).
func (c *Core) configured(addr []byte) int {
	return slices.Index(c.opts.Addrs, string(addr))
}

// refused handles an E frame.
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
