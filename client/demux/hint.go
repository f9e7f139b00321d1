package demux

// takeAddr returns the address for a new dial, as an index into Options.Addrs. It uses up the leader hint if there is
// one (rule one-hint). Otherwise it takes the address at the round-robin cursor, and advances the cursor.
func (m *Machine) takeAddr() (addr int32, hinted bool) {
	if m.hint != 0 {
		m.count(probeOneHintDialled)
		addr = m.hint - 1
		m.hint = 0
		return addr, true
	}

	addr = m.cursor
	m.advanceCursor()
	return addr, false
}

func (m *Machine) advanceCursor() { m.cursor = (m.cursor + 1) % int32(len(m.opts.Addrs)) }

// addrIndex returns the index of the configured address that equals addr byte for byte, or -1. Only such an address can
// become the leader hint, so that a server cannot make the client send its digest anywhere else (rule redact).
func (m *Machine) addrIndex(addr []byte) int32 {
	for i, a := range m.opts.Addrs {
		if a == string(addr) {
			return int32(i)
		}
	}
	return -1
}

// handleMoved handles M, a redirect to addr (rule moved). It closes the connection, and makes addr the leader hint if
// that is another configured node.
func (m *Machine) handleMoved(c *conn, addr []byte) {
	switch i := m.addrIndex(addr); i {
	case -1:
		m.count(probeMovedOffList)
	case c.addr:
		m.count(probeMovedSelf)
	default:
		m.count(probeMovedHint)
		m.hint = i + 1
	}

	// The address is attached to the EffectClose, so that the I/O loop can tell callers which node the client is trying
	// to reach. That effect is the first of those that closeCurrent emits.
	at := len(m.effects)
	m.closeCurrent(ReasonMoved)
	m.effects[at].Data = addr
}

// handleNotice handles L, which names addr as the new leader (rule notice). The connection stays open. But if addr is
// another configured node, it becomes the leader hint, and the connection carries no more requests until it passes a
// new leader check (rule one-hint).
func (m *Machine) handleNotice(c *conn, addr []byte) {
	switch i := m.addrIndex(addr); i {
	case -1:
		m.count(probeNoticeOffList)
	case c.addr:
		// This node is the leader, so an older hint is out of date.
		m.count(probeNoticeSelf)
		m.hint = 0
	default:
		m.count(probeNoticeHint)
		m.hint = i + 1
		c.superseded = true
		if c.phase == ready {
			c.phase = checkOnDemand
		}
	}
}
