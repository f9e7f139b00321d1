package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// sendUnsolicited sends a reply that nobody requested, because f was drawn. The trace names f, unless the reply is of a
// kind that is a fault of its own.
func (b *byzantine) sendUnsolicited(conn int32, f fault.Fault) {
	b.conn = conn
	b.dialect.unsolicited(b, f)
}

// unsolicited03 usually sends a grant that the client will take for its own orphan.
func (b *byzantine) unsolicited03(f fault.Fault) {
	s := &b.servers.server
	if s.Token > b.p.Server.FirstToken && b.draws(fault.ByzantineReleaseReply) {
		b.sendReleaseReply()
		return
	}

	key := b.choose("byzantine.key", len(b.p.Keys))
	b.frame = append(b.frame[:0], b.p.Keys[key]...)
	b.forged = wire.Message{Op: wire.OpGranted, Key: b.frame}
	b.forged.Owner = b.issuedOwner()

	l := &s.Locks[key]
	switch variant := b.choose("byzantine.token", 3); {
	case b.draws(fault.ByzantineOwnGrant) && b.ownGrant():
		f = fault.ByzantineOwnGrant
	case l.Held && variant == 0:
		b.forged.Token = l.Token // releasing this token would free a lock that is in use
	case variant == 2 && s.Token > b.p.Server.FirstToken:
		// An earlier token may be held, forgotten, in flight, or on the lane.
		b.forged.Token = b.recentToken()
	default:
		s.Token++
		b.forged.Token = s.Token
	}

	b.injectHere(f)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// issuedOwner usually draws an owner that the client has written, because the lane takes no other (rule held-grant).
// It favors the first, whose acquire has most likely ended. Sometimes it draws a similar owner instead.
func (b *byzantine) issuedOwner() uint64 {
	c := int(b.clients.dialers[b.conn].client)
	cl := &b.clients.all[c]
	first, last := cl.firstOwner, cl.lastOwner
	if !cl.hasOwners {
		// Guess the owner of the acquire that waits for the handshake. A wrong guess is just another foreign owner.
		return b.ownerBase(c) + 1
	}

	switch b.choose("byzantine.owner", 8) {
	case 5:
		return last
	case 6:
		return b.nearNumber(last)
	case 7:
		return b.nearNumber(first)
	}
	return first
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
	b.injectHere(fault.ByzantineReleaseReply)
	b.forged = wire.Message{Op: oneOf(b, "byzantine.op", wire.OpNotFound, wire.OpReleased)}
	b.frame = append(b.frame[:0], oneOf(b, "byzantine.key", b.p.Keys...)...)
	b.forged.Key = b.frame
	b.forged.Token = b.recentToken()
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// answerCheck answers a leader check that the node has not committed, whether or not it leads. If it does, the client
// gets a second answer.
func (b *byzantine) answerCheck(conn int32, check *wire.Message) {
	b.conn = conn
	b.forged = *check
	b.forged.Op = oneOf(b, "byzantine.op", wire.OpNotFound, wire.OpReleased)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}
