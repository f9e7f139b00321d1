package cluster

import (
	"ticketing/sim/internal/reference"
)

// sendUnsolicited sends a reply that nobody requested, usually a grant that the client will take for its own orphan.
func (b *byzantine) sendUnsolicited(conn int32) {
	b.conn = conn
	s := &b.servers.server
	p := &b.p.Server.Byzantine
	if s.Token > b.p.Server.FirstToken && b.chance("byzantine.release-reply", p.ReleaseReplyProb) {
		b.sendReleaseReply()
		return
	}

	b.inject("byzantine.unsolicited-grant")
	key := b.choose("byzantine.key", len(b.p.Keys))
	b.frame = append(b.frame[:0], b.p.Keys[key]...)
	b.forged = reference.Frame{Op: reference.OpGranted, Key: b.frame}
	// A long lease keeps the orphan on the lane. A short one can expire while its release is being written.
	b.forged.Lease = oneOf(b, "byzantine.lease", b.p.Workload.LeaseMin, 60_000, 1000, 1000)

	// Each kind of token gets its own range of owners, so that they can be told apart in a trace.
	n := 1 + uint64(b.choose("byzantine.owner-number", 4))
	l := &s.Locks[key]
	switch variant := b.choose("byzantine.token", 3); {
	case b.chance("byzantine.own-grant", p.OwnGrantProb) && b.ownGrant():
		n += 8000
	case l.Held && variant == 0:
		b.forged.Token = l.Token // releasing this token would free a lock that is in use
		n += 5000
	case variant == 2 && s.Token > b.p.Server.FirstToken:
		// An earlier token may be held, forgotten, in flight, or on the lane.
		b.forged.Token = b.recentToken()
		n += 7000
	default:
		s.Token++
		b.forged.Token = s.Token
		n += 6000
	}

	b.forged.Owner = b.unusedOwner(n)
	b.taint(&b.forged)
	b.write(b.appendForged(b.out))
}

// ownGrant sets the forged key and token to the latest grant of one of the client's callers, and reports whether there
// is one. It prefers a grant that two callers received.
func (b *byzantine) ownGrant() bool {
	callers := b.clients.workload
	client := int(b.clients.dialers[b.conn].client)
	v := callers.sharedToken(client)
	if v == nil {
		hadGrant := func(k int) bool { return callers.of(client, k).token != 0 }
		k := b.chooseWhere("byzantine.which-grant", b.p.Callers, hadGrant)
		if k < 0 {
			return false
		}
		v = callers.of(client, k)
	}

	b.frame = append(b.frame[:0], b.p.Keys[v.key]...)
	b.forged.Key = b.frame
	b.forged.Token = v.token
	return true
}

// recentToken draws one of the latest tokens.
func (b *byzantine) recentToken() uint64 {
	back := uint64(b.choose("byzantine.recent-token", b.servers.recentTokens()))
	return b.servers.server.Token - back*(1+b.p.Server.TokenStep)
}

// sendReleaseReply sends R or N for a recent token, whose release may be in flight, finished or yet to come.
func (b *byzantine) sendReleaseReply() {
	b.inject("byzantine.release-reply")
	b.forged = reference.Frame{Op: oneOf(b, "byzantine.op", reference.OpNotFound, reference.OpReleased)}
	b.frame = append(b.frame[:0], oneOf(b, "byzantine.key", b.p.Keys...)...)
	b.forged.Key = b.frame
	b.forged.Token = b.recentToken()
	b.taint(&b.forged)
	b.write(b.appendForged(b.out))
}
