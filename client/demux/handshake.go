package demux

import "ticketing/client/wire"

// phase is how far a connection is from carrying requests (rules handshake, one-hint, overdue, heartbeat).
type phase uint8

const (
	unchallenged phase = iota // the challenge has not arrived
	checking                  // a leader check is in flight
	ready                     // the check was answered, so requests may be written
	doubted                   // an L named another leader, so requests need a new check
	suspected                 // a reply is overdue or the node is silent, so a new check is due at once
	challenged                // the digest is in conn.buf; this phase ends within the step
)

// challenge prepares the digest, which flush sends at the end of the step.
func (m *Machine) challenge(c *conn, nonce []byte) {
	digest := wire.Digest(m.opts.Secret, nonce)
	c.buf = wire.Append(c.buf[:0], &wire.Message{Op: wire.OpDigest, Text: digest[:]})
	c.phase = challenged
	m.postponeLeaving(c)
}

// appendCheck adds a leader check to the write.
func (c *conn) appendCheck() {
	c.appendRelease(wire.LeaderCheckKey, wire.LeaderCheckToken)
	c.phase = checking
}

// greeted reports whether c has passed its first leader check.
func (c *conn) greeted() bool { return c.quietBy != 0 }

// checked handles the answer to a leader check. It shows that the node is alive and accepts the secret, but not that it
// commits anything.
func (m *Machine) checked(c *conn) {
	if c.greeted() {
		m.count(probeHeartbeatAnswered)
	}
	if c.writing {
		m.count(probeHandshakeBeforeWrote)
	}

	c.phase = ready
	c.checkBy = Never
	c.checkOverdue = false
	c.superseded = false
	m.refusals = 0
	m.slowDials, m.slowHints = 0, 0
	m.postponeHeartbeat(c)
	m.postponeLeaving(c)
}

// prove handles the reply to a request, the only evidence that a node works (rule proven).
func (m *Machine) prove(c *conn) {
	if !c.proven {
		m.count(probeProvenAnswered)
	}
	c.proven = true
	m.cursor = c.addr
	m.failures = [numClasses]uint8{}
	m.postponeHeartbeat(c)
	m.postponeLeaving(c)
	if c.late { // Only a reply that comes after another was overdue can extend the wait for that.
		c.worksUntil = after(m.now, Time(m.opts.ReplyStall))
	}
}

// suspect holds back new requests until c has passed a leader check. One that is in flight will do.
func (c *conn) suspect() {
	if c.phase != checking {
		c.phase = suspected
	}
}

// overdue handles a reply that is overdue on the current connection, and returns when it is missing unless the
// connection delivers other replies (rule overdue). That time counts from now, because the reply may have been waiting
// in the socket while the process was paused.
func (m *Machine) overdue() Time {
	c := m.current()
	c.late = true
	c.suspect()
	return after(m.now, Time(m.opts.ReplyStall))
}

// replyLimit returns when a reply that is overdue now is missing, however well its connection works.
func (m *Machine) replyLimit() Time { return after(m.now, Time(m.opts.ReplyStallMax)) }

// awaitedUntil returns for how long the replies to other requests keep an overdue reply from being missing, up to its
// replyLimit. The node is then only slow, and closing the connection would fail every other acquire on it and leave
// their grants to their leases.
func (m *Machine) awaitedUntil(limit Time) Time { return min(m.current().worksUntil, limit) }

// worksDespiteCheck reports whether c may carry releases although the answer to its leader check is still to come. A
// slow node may take so long to get to the check that they would expire in the queue. Acquires still wait for the
// answer: they would only add to the load of that node.
func (m *Machine) worksDespiteCheck(c *conn) bool {
	return c.phase == checking && c.worksUntil > m.now && !c.superseded
}

// awaitsAcquire reports whether an acquire is in flight. Releases need no heartbeat: they are overdue sooner.
func (m *Machine) awaitsAcquire() bool {
	return m.pending.all.len(acquires) > m.pending.queue.len(acquires)
}

func (m *Machine) postponeHeartbeat(c *conn) {
	c.quietBy = after(m.now, Time(m.opts.Heartbeat+m.opts.Grace))
}

// heartbeatAt returns when the silence of c calls for a leader check, or Never (rule heartbeat).
func (m *Machine) heartbeatAt(c *conn) Time {
	if (c.phase == ready || c.phase == doubted) && m.awaitsAcquire() {
		return c.quietBy
	}
	return Never
}
