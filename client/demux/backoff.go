package demux

import (
	"math/bits"

	"ticketing/client/wire"
)

// The backoff classes, one for each field of Backoffs. Each class counts its failures separately.
const (
	classMoved = iota
	classNoLeader
	classNotActive
	classAuth
	classBroken
	classLost
	classOwn
	numClasses
)

// backoffClass maps the reason why a connection ended to the class of the backoff that follows.
var backoffClass = [NumReasons]uint8{
	ReasonMoved:     classMoved,
	ReasonNoLeader:  classNoLeader,
	ReasonNotActive: classNotActive,
	ReasonAuth:      classAuth,
	ReasonFatal:     classBroken,
	ReasonUnmatched: classBroken,
	ReasonTorn:      classLost,
	ReasonStall:     classLost,
	ReasonDial:      classLost,
	ReasonLost:      classLost,
	ReasonCancel:    classOwn,
	ReasonDeadline:  classOwn,
	ReasonShut:      classOwn,
}

// scheduleRedial decides, after connection c has ended, where the next dial goes, how long it may take, and when it may
// start.
func (m *Machine) scheduleRedial(c *conn, reason Reason) {
	m.chooseNextNode(c, reason)
	if reason == ReasonDial {
		m.growDialLimit(c)
	}
	m.delayNextDial(c, reason)
}

// blameless reports whether the end of c says nothing against its node (rule proven). That is so if a caller's cancel
// closed it, unless a reply had been overdue: callers that keep cancelling must not tie the client to a broken node.
func (c *conn) blameless(reason Reason) bool { return reason == ReasonCancel && !c.hadOverdue }

// chooseNextNode updates the leader hint and the round-robin cursor after connection c has ended.
func (m *Machine) chooseNextNode(c *conn, reason Reason) {
	// A hint that led to no reply is not followed by another (rule one-hint). Otherwise two nodes that name each other
	// as the leader would keep the client from trying a third.
	if c.hinted && !c.proven {
		m.count(probeOneHintUnproven)
		m.hint = 0
	}

	// The node has done nothing wrong, so the client returns to it.
	if c.blameless(reason) {
		m.cursor = c.addr
	}

	// A shutdown has no time to give a silent node a second chance before the others have had theirs.
	silent := reason == ReasonDial || reason == ReasonDeadline || reason == ReasonStall
	if m.draining && silent && m.cursor == c.addr {
		m.count(probeShutDownNextNode)
		m.advanceCursor()
	}
}

// delayNextDial starts the backoff after connection c has ended, and counts the failure so that the next backoff of the
// same class is longer (rule pacing).
func (m *Machine) delayNextDial(c *conn, reason Reason) {
	class := backoffClass[reason]
	backoff := m.backoffOf(class)
	d, capped := backoff.delay(m.failures[class])
	if capped {
		// A higher count would not change the delay. It would only give states that behave alike different encodings.
		m.count(probePacingCapped)
	} else if !c.blameless(reason) && !m.draining {
		// A cancel is no failure of the node, and a shutdown has no time for a backoff that grows.
		m.failures[class]++
	}

	// The dial of c has set both times DialSpacing ahead, and a shorter backoff must not undo that.
	m.dialAfter = max(m.dialAfter, after(m.now, m.jitter(d)))
	m.baseDialAfter = max(m.baseDialAfter, after(m.now, m.jitter(Time(backoff.Base))))
}

// backoffOf returns the Backoff that now applies to a class.
func (m *Machine) backoffOf(class uint8) Backoff {
	b := &m.opts.Backoff
	byClass := [numClasses]Backoff{
		classMoved:     b.Moved,
		classNoLeader:  b.NoLeader,
		classNotActive: b.NotActive,
		classAuth:      b.Auth,
		classBroken:    b.Broken,
		classLost:      b.Lost,
		classOwn:       b.Own,
	}
	backoff := byClass[class]

	// One node with the wrong secret must not keep the client from the others for long (rule wrong-secret). So until
	// all have refused, the cap is lowered to that for a lost connection, though not below the Base.
	if class == classAuth && !m.allRefused() {
		backoff.Cap = min(b.Auth.Cap, max(b.Auth.Base, b.Lost.Cap))
	}
	return backoff
}

// delay returns the backoff after the given number of earlier failures, and whether it has reached the cap.
func (b Backoff) delay(earlier uint8) (d Time, capped bool) {
	d = Time(b.Base)
	for range earlier {
		d *= 2
	}
	return min(d, Time(b.Cap)), d >= Time(b.Cap)
}

// jitter returns a pseudorandom delay in [d/2, d], so that clients that failed together do not all dial together. It
// uses output g of SplitMix64 seeded with Options.Jitter, where g is the generation of the next dial, and so needs no
// state of its own.
func (m *Machine) jitter(d Time) Time {
	if m.opts.Jitter == 0 {
		return d
	}

	half := d / 2
	x := m.opts.Jitter + (uint64(m.gen)+1)*0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	x ^= x >> 31
	return half + Time(x%uint64(half+1))
}

// handleError handles E: it closes the connection with the Reason for the frame's code (rules backoff, fatal). The text
// of an unknown code is not passed on, so that it cannot end up in an error or a log (rule redact).
func (m *Machine) handleError(c *conn, code []byte) {
	switch string(code) {
	case wire.CodeNoLeader:
		m.count(probeBackoffNoLeader)
		m.hint = 0

		// The limit of a dial shrinks again. Otherwise, during a long election, one silent node would hold up each
		// round of the addresses for longer than the last. But a follower that is cut off says no_leader too, while
		// there is a leader that may be slow to admit clients. So the limit keeps what it had when a dial to a leader
		// hint last timed out.
		m.dialDoublings = m.hintDoublings
		m.closeCurrent(ReasonNoLeader)
	case wire.CodeNotActive:
		m.count(probeBackoffNotActive)
		m.closeCurrent(ReasonNotActive)
	case wire.CodeAuthFailed:
		m.count(probeBackoffAuthFailed)
		m.refusals |= 1 << c.addr
		m.closeCurrent(ReasonAuth)
		m.failIfAllRefused()
	default:
		m.count(probeFatalError)
		m.closeCurrent(ReasonFatal)
	}
}

// SecretRefused reports whether a node has refused the secret since a leader check was last answered.
func (m *Machine) SecretRefused() bool { return m.refusals != 0 }

// allRefused reports whether every node has refused the secret since a leader check was last answered.
func (m *Machine) allRefused() bool { return bits.OnesCount64(m.refusals) == len(m.opts.Addrs) }

// failIfAllRefused fails the queued requests once every node has refused the secret (rule wrong-secret).
func (m *Machine) failIfAllRefused() {
	if !m.allRefused() {
		return
	}
	m.count(probeWrongSecretEveryNode)
	for slot := range m.pending.queue.slots {
		m.abandon(slot, CauseRefused)
	}
}
