package demux

// nextAddr chooses the address to dial (rule one-hint). It consumes the leader hint if there is one, and otherwise
// proceeds round-robin.
func (m *Machine) nextAddr() (addr int32, hinted bool) {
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

// addrIndex returns the index of the configured address that equals addr byte for byte, or -1.
func (m *Machine) addrIndex(addr []byte) int32 {
	for i, a := range m.opts.Addrs {
		if a == string(addr) {
			return int32(i)
		}
	}
	return -1
}

// moved handles M (rule moved). The address is attached to the EffectClose, so that the I/O loop can tell callers
// which node the client is trying to reach.
func (m *Machine) moved(c *conn, addr []byte) {
	switch i := m.addrIndex(addr); i {
	case -1:
		m.count(probeMovedOffList)
	case c.addr:
		m.count(probeMovedSelf)
	default:
		m.count(probeMovedHint)
		m.hint = i + 1
	}

	at := len(m.effects)
	m.closeCurrent(ReasonMoved)
	m.effects[at].Data = addr
}

// notice handles L (rule notice). The connection stays open, but if another node is said to lead, it carries no more
// requests until it passes a new leader check (rule one-hint).
func (m *Machine) notice(c *conn, addr []byte) {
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
			c.phase = doubted
		}
	}
}
