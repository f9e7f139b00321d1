package demux

// takeAddr returns the next address to dial, as an index into Options.Addrs. It consumes the leader hint if there is
// one (rule one-hint) and otherwise picks the next address in round-robin order.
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

// addrIndex returns the index of the configured address that exactly matches addr, or -1. Only configured addresses can
// become leader hints, so a server cannot trick the client into sending its digest elsewhere (rule redact).
func (m *Machine) addrIndex(addr []byte) int32 {
	for i, a := range m.opts.Addrs {
		if a == string(addr) {
			return int32(i)
		}
	}
	return -1
}

// handleMoved handles a redirect (M) by closing the connection (rule moved). If addr is another configured node, it
// becomes the leader hint.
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

	// Attach the redirect address to the EffectClose so that the I/O loop can mention it in error messages. The
	// EffectClose is always the first effect that closeCurrent emits.
	at := len(m.effects)
	m.closeCurrent(ReasonMoved)
	m.effects[at].Data = addr
}

// handleNotice handles a notice (L) announcing addr as the new leader (rule notice). The connection stays open. If addr
// is another configured node, it becomes the leader hint, and new requests are held back until the connection passes
// another leader check (rule one-hint).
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
