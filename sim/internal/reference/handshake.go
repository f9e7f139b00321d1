package reference

import (
	"ticketing/client/demux"
	"ticketing/client/wire"
)

// A phase says how far a connection is from carrying requests (rule handshake). The values are those of
// [demux.EntryPhase].
type phase uint8

const (
	unchallenged phase = iota // the challenge has not arrived
	checking                  // a leader check awaits its answer
	ready                     // requests may be written
	checkNeeded               // a leader check must be written before any request
)

// challenged handles the first frame of a connection.
func (c *Core) challenged(n *conn, nonce []byte) {
	c.inputRule = "handshake"
	n.digest = wire.Digest(c.opts.Secret, nonce)
	n.phase = checkNeeded
}

// addCheck adds a leader check to a write. The first check of a connection follows the digest. A later one is needed
// only once there is something to send (rule one-hint).
func (c *Core) addCheck(b *batch) {
	n := b.conn
	check := wire.Message{Op: wire.OpRelease, Key: []byte(wire.LeaderCheckKey), Token: wire.LeaderCheckToken}

	switch {
	case !n.proven:
		b.add("handshake", new(progress), &wire.Message{Op: wire.OpDigest, Text: n.digest[:]})
		b.add("handshake", new(progress), &check)
		n.phase = checking
	case c.anyQueued() && !c.closing:
		b.add("one-hint", new(progress), &check)
		n.phase = checking
		n.checkEnd = after(c.now, demux.Time(c.opts.DialTimeout))
	}
}

// replyToCheck reports whether an R or N frame answers the leader check. If so, the peer is the leader (rule proven).
func (c *Core) replyToCheck(n *conn, m *wire.Message) bool {
	if n.phase != checking || !m.IsLeaderCheck() {
		return false
	}

	n.phase = ready
	n.checkEnd = demux.Never
	n.proven = true
	c.next.cursor = n.addr
	c.next.doublings = [numClasses]int{}
	return true
}
