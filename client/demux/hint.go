package demux

// nextAddr picks the address of a dial (rule one-hint): the hint, which is good for one dial, or the next address in
// turn.
func (m *Machine) nextAddr() (addr int32, hinted bool) {
	if m.hint != 0 {
		m.count(probeOneHintDialled)
		addr, m.hint = m.hint-1, 0
		return addr, true
	}
	addr = m.cursor
	m.cursor = (m.cursor + 1) % int32(len(m.o.Addrs))
	return addr, false
}

// allowed returns the index of a configured address that equals addr byte for byte, or -1.
func (m *Machine) allowed(addr []byte) int32 {
	for i, a := range m.o.Addrs {
		if a == string(addr) {
			return int32(i)
		}
	}
	return -1
}

// moved handles M (rule moved). The close names an address that is not configured, so that the shell can warn.
func (m *Machine) moved(c *conn, addr []byte) {
	switch i := m.allowed(addr); i {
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
	if m.allowed(addr) < 0 {
		m.effects[at].Data = addr
	}
}

// notice handles L (rule notice). It influences the next dial and leaves this connection alone.
func (m *Machine) notice(c *conn, addr []byte) {
	switch i := m.allowed(addr); i {
	case -1:
		m.count(probeNoticeOffList)
	case c.addr:
		// This node is the leader, so an older hint is out of date.
		m.count(probeNoticeSelf)
		m.hint = 0
	default:
		m.count(probeNoticeHint)
		m.hint = i + 1
	}
}

// prove notes that a reply matched a request. Only this proves a session good (rule proven).
func (m *Machine) prove(c *conn) {
	if c.proven {
		return
	}
	c.proven = true
	m.cursor = c.addr
	m.losses = [numClasses]uint8{}
}
