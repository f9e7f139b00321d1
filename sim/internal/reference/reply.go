package reference

import (
	"slices"

	"ticketing/client/demux"
	"ticketing/client/wire"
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
	for rest := n.read; n.state == open; {
		var m wire.Message
		size, err := n.parse(rest, &m)
		if err != nil {
			c.closeConn("fatal", n, demux.ReasonFatal)
			return
		}
		if size == 0 {
			n.read = append(n.read[:0], rest...)
			return
		}

		rest = rest[size:]
		c.handleFrame(n, &m)
	}
}

// parse is the [wire.Parser] for the next frame that n receives.
func (n *conn) parse(buf []byte, m *wire.Message) (int, error) {
	if n.phase == unchallenged {
		return wire.ParseChallenge(buf, m)
	}
	return wire.ParseReply(buf, m)
}

func (c *Core) handleFrame(n *conn, m *wire.Message) {
	switch m.Op {
	case wire.OpKeepAlive:
	case wire.OpChallenge:
		c.challenged(n, m.Text)
	case wire.OpGranted:
		if !c.replyToAcquire(n, m) {
			c.unmatchedGrant(n, m)
		}
	case wire.OpTimedOut, wire.OpBusy:
		if !c.replyToAcquire(n, m) {
			c.closeConn("unmatched", n, demux.ReasonUnmatched)
		}
	case wire.OpReleased, wire.OpNotFound:
		if !c.replyToCheck(n, m) && !c.replyToRelease(n, m) && !c.replyToOrphan(n, m) {
			c.closeConn("unmatched", n, demux.ReasonUnmatched)
		}
	case wire.OpMoved:
		c.moved(n, m.Text)
	case wire.OpNotice:
		c.notice(n, m.Text)
	case wire.OpError:
		c.refused(n, string(m.Text))
	}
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
		if n.phase == ready {
			n.phase = checkNeeded // rule one-hint
		}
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
