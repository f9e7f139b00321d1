package demux

import (
	"math/bits"

	"ticketing/client/wire"
)

// numClasses is the number of fields of Backoffs.
const numClasses = 7

// backoffClass maps a Reason to the position of its field in Backoffs.
var backoffClass = [NumReasons]uint8{
	ReasonMoved:     0,
	ReasonNoLeader:  1,
	ReasonNotActive: 2,
	ReasonAuth:      3,
	ReasonFatal:     4,
	ReasonUnmatched: 4,
	ReasonTorn:      5,
	ReasonStall:     5,
	ReasonDial:      5,
	ReasonLost:      5,
	ReasonCancel:    6,
	ReasonDeadline:  6,
	ReasonShut:      6,
}

// scheduleRedial updates the leader hint and the backoff after connection c has ended (rules one-hint, pacing).
func (m *Machine) scheduleRedial(c *conn, reason Reason) {
	if c.hinted && !c.proven {
		m.count(probeOneHintUnproven)
		m.hint = 0
	}

	// A cancel says nothing about the node, but must not hide that a reply was overdue (rule proven).
	blameless := reason == ReasonCancel && !c.late
	if blameless {
		m.cursor = c.addr
	}

	if reason == ReasonDial {
		m.growDialLimit(c)
	}
	// A shutdown has no time to give a silent node a second chance before the others have had theirs.
	silent := reason == ReasonDial || reason == ReasonDeadline || reason == ReasonStall
	if m.draining && silent && m.cursor == c.addr {
		m.count(probeShutDownNextNode)
		m.advanceCursor()
	}

	k := backoffClass[reason]
	b := &m.opts.Backoff
	all := [numClasses]Backoff{b.Moved, b.NoLeader, b.NotActive, b.Auth, b.Broken, b.Lost, b.Own}
	if reason == ReasonAuth && !m.allRefused() {
		// One node with the wrong secret must not keep the client from the others for long (rule wrong-secret).
		all[k].Cap = min(b.Auth.Cap, max(b.Auth.Base, b.Lost.Cap))
	}
	d, capped := all[k].delay(m.failures[k])
	if capped {
		m.count(probePacingCapped)
	} else if !blameless && !m.draining {
		// Counting stops at the cap, so that states that behave the same have the same encoding.
		m.failures[k]++
	}
	m.dialAfter = max(m.dialAfter, after(m.now, m.jitter(d)))
	m.dialFloor = max(m.dialFloor, after(m.now, m.jitter(Time(all[k].Base))))
}

// delay returns the backoff after the given number of earlier failures, and whether it has reached the cap.
func (b Backoff) delay(earlier uint8) (d Time, capped bool) {
	d = Time(b.Base)
	for range earlier {
		d *= 2
	}
	return min(d, Time(b.Cap)), d >= Time(b.Cap)
}

// jitter returns a pseudorandom delay in [d/2, d]. It uses output g of SplitMix64 seeded with Options.Jitter, where g
// is the generation of the next dial.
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

// errorFrame handles E (rules backoff, fatal). It drops an unknown reason (rule redact).
func (m *Machine) errorFrame(c *conn, reason []byte) {
	switch string(reason) {
	case wire.CodeNoLeader:
		m.count(probeBackoffNoLeader)
		m.hint = 0

		// During a long election, a silent node must not hold the client ever longer. But a follower that is cut off
		// says no_leader too, and must not take back the time that a slow leader has been found to need.
		m.slowDials = m.slowHints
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
