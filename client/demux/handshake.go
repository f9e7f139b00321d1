package demux

import "ticketing/client/wire"

// phase indicates whether an open connection may carry requests and, if not, what it is waiting for.
//
// Before sending requests, the client confirms that it has reached the leader (rule handshake). It does so with a
// leader check, a harmless release that frees nothing. The leader replies as usual, while other nodes send a redirect
// or an error.
//
// A new connection goes through the phases "unchallenged", "challenged", "checking" and "ready". The check is repeated
// if the node announces a different leader (rule one-hint) or is slow to respond (rules overdue, heartbeat).
type phase uint8

const (
	unchallenged  phase = iota // the challenge has not arrived
	checking                   // a leader check is in flight
	ready                      // the leader check passed, so requests may be written
	checkOnDemand              // a notice named a different leader; check again once a request is queued
	checkDue                   // a reply is overdue or the node is silent; check again immediately
	challenged                 // the digest is in conn.buf; this phase ends within the step
)

// handleChallenge computes the digest for the server's challenge and stores it in the write buffer. At the end of the
// step, Machine.flush sends the digest together with the first leader check.
func (m *Machine) handleChallenge(c *conn, nonce []byte) {
	digest := wire.Digest(m.opts.Secret, nonce)
	c.buf = wire.Append(c.buf[:0], &wire.Message{Op: wire.OpDigest, Text: digest[:]})
	c.phase = challenged
	m.postponeFailover(c)
}

// appendCheck adds a leader check to the write buffer and marks c as waiting for the reply.
func (c *conn) appendCheck() {
	c.appendRelease(wire.LeaderCheckKey, wire.LeaderCheckToken)
	c.phase = checking
}

// handleCheckReply marks c ready after a successful leader check and clears any earlier authentication failures. It
// does not reset the backoffs or the dial timeout, because a broken node can pass the check and still fail every
// request (rule proven).
func (m *Machine) handleCheckReply(c *conn) {
	if c.handshakeDone {
		m.count(probeHeartbeatAnswered)
	}
	if c.writing {
		m.count(probeHandshakeBeforeWrote)
	}

	m.noteHandshake(c)
	c.phase = ready
	c.handshakeDone = true
	c.checkBy = Never
	c.checkOverdue = false
	c.superseded = false
	m.refusals = 0
	m.postponeHeartbeat(c)
	m.postponeFailover(c)
}

// HandshakeDone reports whether the current connection has passed its first leader check.
func (m *Machine) HandshakeDone() bool {
	c := m.current()
	return c != nil && c.handshakeDone
}

// Proven reports whether the current connection has delivered the reply to a request, even one whose call has already
// returned (rule proven).
func (m *Machine) Proven() bool {
	c := m.current()
	return c != nil && c.proven
}

// HadOverdue reports whether a reply has ever been overdue on the current connection (rule overdue).
func (m *Machine) HadOverdue() bool {
	c := m.current()
	return c != nil && c.hadOverdue
}

// prove records that c's node answered a request, which is the only reliable sign of a working node (rule proven). It
// resets the backoffs and the dial timeout. If c later closes, we redial the same node unless we have a leader hint.
func (m *Machine) prove(c *conn) {
	if !c.proven {
		m.count(probeProvenAnswered)
	}
	c.proven = true
	m.cursor = c.addr
	m.failures = [numClasses]uint8{}
	m.dialDoublings, m.keptDoublings = 0, 0
	m.hadSlowHandshake, c.slowHandshake = false, false
	m.timedOut, m.minorityRounds = 0, 0
	m.postponeHeartbeat(c)
	m.postponeFailover(c)

	// An earlier reply was overdue, but this one shows that the node is slow rather than dead. Give the node more time
	// to send any overdue replies.
	if c.hadOverdue {
		c.worksUntil = after(m.now, Time(m.opts.ReplyStall))
	}
}

// requireCheck holds back new requests until c passes a leader check. If a check is already in flight, no second one is
// sent.
func (c *conn) requireCheck() {
	if c.phase != checking {
		c.phase = checkDue
	}
}

// noteOverdue records an overdue reply on the current connection and requires a new leader check (rule overdue).
func (m *Machine) noteOverdue() {
	c := m.current()
	c.hadOverdue = true
	c.requireCheck()
}

// missingAt returns the new deadline for a reply that just became overdue, assuming no other replies arrive.
//
// The timeout starts now rather than when the reply was due. If the process was paused for a minute, the reply may
// already be in the socket buffer, and the I/O loop needs time to read it.
func (m *Machine) missingAt() Time { return after(m.now, Time(m.opts.ReplyStall)) }

// missingAtLatest returns when to give up on a reply that just became overdue, even if other replies keep arriving.
func (m *Machine) missingAtLatest() Time { return after(m.now, Time(m.opts.ReplyStallMax)) }

// awaitedUntil returns the extended deadline for an overdue reply: ReplyStall after the node last answered a request,
// capped at limit. The result may be in the past.
//
// Waiting for a slow node is better than closing the connection. Closing would make all in-flight acquires
// Indeterminate, and any locks granted to them would stay held until their leases expired.
func (m *Machine) awaitedUntil(limit Time) Time { return min(m.current().worksUntil, limit) }

// worksDespiteCheck reports whether we may send releases on c while a leader check is in flight. We allow this if the
// node is slow but still answering requests, unless it has announced a different leader.
//
// Without this exception, releases could expire in the queue while waiting for the check. Acquires still have to wait,
// because they would only add to the node's load.
func (m *Machine) worksDespiteCheck(c *conn) bool {
	return c.phase == checking && c.worksUntil > m.now && !c.superseded
}

// awaitsAcquire reports whether any acquire is in flight. Only acquires need heartbeats: an unanswered release triggers
// its own leader check before a heartbeat is due.
func (m *Machine) awaitsAcquire() bool {
	return m.pending.all.len(acquires) > m.pending.queue.len(acquires)
}

// postponeHeartbeat restarts c's heartbeat timer (rule heartbeat).
func (m *Machine) postponeHeartbeat(c *conn) {
	c.heartbeatDue = after(m.now, Time(m.opts.Heartbeat+m.opts.Grace))
}

// heartbeatAt returns the time of the next leader check, assuming c stays silent (rule heartbeat). It returns Never if
// a check is already due or in flight, or if no acquire is waiting for a reply.
func (m *Machine) heartbeatAt(c *conn) Time {
	if (c.phase == ready || c.phase == checkOnDemand) && m.awaitsAcquire() {
		return c.heartbeatDue
	}
	return Never
}
