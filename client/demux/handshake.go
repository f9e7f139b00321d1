package demux

import "ticketing/client/wire"

// phase says whether an open connection may carry requests, and if not, what it is waiting for.
//
// A leader check is a release that frees nothing. The leader answers it like any release, and every other node with M
// or E, so the client finds out where it is without risking a request (rule handshake).
//
// A new connection goes from unchallenged through challenged and checking to ready. When there is reason to doubt the
// node, it returns to checking through checkOnDemand (rule one-hint) or checkDue (rules overdue, heartbeat).
type phase uint8

const (
	unchallenged  phase = iota // the challenge has not arrived
	checking                   // a leader check is in flight
	ready                      // the check was answered, so requests may be written
	checkOnDemand              // an L named another leader, so a new check is written once a request is queued
	checkDue                   // a reply is overdue or the node is silent, so a new check is written at once
	challenged                 // the digest is in conn.buf; this phase ends within the step
)

// handleChallenge puts the digest that answers the server's challenge into the write buffer. At the end of the step,
// flush adds the first leader check and writes both.
func (m *Machine) handleChallenge(c *conn, nonce []byte) {
	digest := wire.Digest(m.opts.Secret, nonce)
	c.buf = wire.Append(c.buf[:0], &wire.Message{Op: wire.OpDigest, Text: digest[:]})
	c.phase = challenged
	m.postponeLeaving(c)
}

// appendCheck adds a leader check to the write, and makes c wait for its answer.
func (c *conn) appendCheck() {
	c.appendRelease(wire.LeaderCheckKey, wire.LeaderCheckToken)
	c.phase = checking
}

// handleCheckAnswer makes c ready after its leader check has been answered. The answer shows that the node accepts
// the secret, so refusals are forgotten. The backoffs and the grown limit of a dial are not: a broken node can answer
// every check and still fail every request (rule proven).
func (m *Machine) handleCheckAnswer(c *conn) {
	if c.handshakeDone {
		m.count(probeHeartbeatAnswered)
	}
	if c.writing {
		m.count(probeHandshakeBeforeWrote)
	}

	c.phase = ready
	c.handshakeDone = true
	c.checkBy = Never
	c.checkOverdue = false
	c.superseded = false
	m.refusals = 0
	m.postponeHeartbeat(c)
	m.postponeLeaving(c)
}

// prove records that c has delivered the reply to a request, which is the only evidence that its node serves clients
// (rule proven). The backoffs and the limit of a dial start over, and the next dial without a leader hint returns to
// this node.
func (m *Machine) prove(c *conn) {
	if !c.proven {
		m.count(probeProvenAnswered)
	}
	c.proven = true
	m.cursor = c.addr
	m.failures = [numClasses]uint8{}
	m.dialDoublings, m.hintDoublings = 0, 0
	m.postponeHeartbeat(c)
	m.postponeLeaving(c)

	// A reply that arrives while another is overdue suggests that the node is only slow. An earlier one does not.
	if c.hadOverdue {
		c.worksUntil = after(m.now, Time(m.opts.ReplyStall))
	}
}

// requireCheck holds back new requests until c has passed a leader check. If a check is already in flight, its answer
// is enough, and no second check is sent.
func (c *conn) requireCheck() {
	if c.phase != checking {
		c.phase = checkDue
	}
}

// noteOverdue records that a reply has become overdue on the current connection, which must therefore pass a new leader
// check (rule overdue).
func (m *Machine) noteOverdue() {
	c := m.current()
	c.hadOverdue = true
	c.requireCheck()
}

// missingAt returns when a reply that becomes overdue now is missing, unless the connection delivers other replies.
//
// The time counts from now, not from when the reply was due. If the process was paused for a minute, the reply may be
// waiting in the socket, and the I/O loop needs time to read it.
func (m *Machine) missingAt() Time { return after(m.now, Time(m.opts.ReplyStall)) }

// missingAtLatest returns when a reply that becomes overdue now is missing even if the connection delivers others.
func (m *Machine) missingAtLatest() Time { return after(m.now, Time(m.opts.ReplyStallMax)) }

// awaitedUntil returns the time until which an overdue reply is still awaited because the current connection has
// delivered other replies. The result is at most limit, and may be in the past.
//
// A node that answers other requests is only slow. Closing its connection would make every acquire on it Indeterminate,
// and the locks that these are granted would stay taken until their leases expire.
func (m *Machine) awaitedUntil(limit Time) Time { return min(m.current().worksUntil, limit) }

// worksDespiteCheck reports whether c may carry releases while its leader check is still unanswered. It may if it has
// delivered the reply to a request recently, after another became overdue, and no L has named another leader since it
// last passed a check.
//
// A slow node can take so long to get to the check that the releases would expire in the queue. Acquires still wait for
// the answer: they would only add to the load of that node.
func (m *Machine) worksDespiteCheck(c *conn) bool {
	return c.phase == checking && c.worksUntil > m.now && !c.superseded
}

// awaitsAcquire reports whether an acquire is writing or sent. Only then does a connection need a heartbeat: the reply
// to a release would be overdue, and cause a leader check, before a heartbeat is due.
func (m *Machine) awaitsAcquire() bool {
	return m.pending.all.len(acquires) > m.pending.queue.len(acquires)
}

// postponeHeartbeat restarts the time for which c may be silent before it gets a leader check (rule heartbeat).
func (m *Machine) postponeHeartbeat(c *conn) {
	c.heartbeatDue = after(m.now, Time(m.opts.Heartbeat+m.opts.Grace))
}

// heartbeatAt returns when the silence of c calls for a leader check (rule heartbeat). It returns Never if a check is
// already due or in flight, or if no acquire is waiting for its reply.
func (m *Machine) heartbeatAt(c *conn) Time {
	if (c.phase == ready || c.phase == checkOnDemand) && m.awaitsAcquire() {
		return c.heartbeatDue
	}
	return Never
}
