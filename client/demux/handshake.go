package demux

import "ticketing/client/wire"

// phase is how far a connection is from carrying requests (rules handshake, one-hint).
type phase uint8

const (
	unchallenged phase = iota // the challenge has not arrived
	checking                  // a leader check is in flight
	ready                     // the check was answered, so requests may be written
	doubted                   // an L named another leader, so requests need a new check
	challenged                // the digest is in conn.buf; this phase ends within the step
)

// challenge prepares the digest, which flush sends at the end of the step.
func (m *Machine) challenge(c *conn, nonce []byte) {
	digest := wire.Digest(m.opts.Secret, nonce)
	c.buf = wire.Append(c.buf[:0], &wire.Message{Op: wire.OpDigest, Text: digest[:]})
	c.phase = challenged
}

// appendCheck adds a leader check to the write.
func (c *conn) appendCheck() {
	c.appendRelease(wire.LeaderCheckKey, wire.LeaderCheckToken)
	c.phase = checking
}

// prove handles the answer to a leader check, the only evidence that a connection works (rule proven).
func (m *Machine) prove(c *conn) {
	if c.proven {
		m.count(probeOneHintStillLeader)
	} else {
		m.count(probeProvenAnswered)
	}
	if c.writing {
		m.count(probeHandshakeBeforeWrote)
	}

	c.phase = ready
	c.checkBy = Never
	c.proven = true
	m.cursor = c.addr
	m.failures = [numClasses]uint8{}
}
