package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// The faults in this file make a node send replies that match no request. A client may treat an unsolicited grant as an
// orphan (a grant whose caller gave up) and release it. These faults test that it never frees a lock in use by doing
// so. Each forged reply is tainted (reported to the checkers), so that the client is not blamed for believing it.

// sendUnsolicited sends an unsolicited reply on conn and records it as fault f. Two kinds of reply are recorded as
// their own faults instead: ByzantineReleaseReply and ByzantineOwnGrant.
func (b *byzantine) sendUnsolicited(conn int32, f fault.Fault) {
	b.conn = conn
	b.dialect.unsolicited(b, f)
}

// unsolicited03 implements sendUnsolicited for wire 0.3. It usually sends a grant with one of the client's own owner
// IDs, so that the grant looks like an orphan. Sometimes it sends a release reply instead.
func (b *byzantine) unsolicited03(f fault.Fault) {
	s := &b.servers.server
	hasIssuedTokens := s.Token > b.p.Server.FirstToken
	if hasIssuedTokens && b.draws(fault.ByzantineReleaseReply) {
		b.sendReleaseReply()
		return
	}

	key := b.choose("byzantine.key", len(b.p.Keys))
	b.field = append(b.field[:0], b.p.Keys[key]...)
	b.forged = wire.Message{Op: wire.OpGranted, Key: b.field}
	b.forged.Owner = b.issuedOwner()

	// Use the current holder's token, a new token or an earlier token. Fall back to a new token if the chosen kind is
	// unavailable.
	const holdersToken, newToken, earlierToken = 0, 1, 2
	l := &s.Locks[key]
	switch kind := oneOf(b, "byzantine.token", holdersToken, newToken, earlierToken); {
	case b.draws(fault.ByzantineOwnGrant) && b.forgeOwnGrant():
		f = fault.ByzantineOwnGrant
	case kind == holdersToken && l.Held:
		b.forged.Token = l.Token // Releasing this token would free a lock that is in use.
	case kind == earlierToken && hasIssuedTokens:
		// On the client, this token could be in any state: held or abandoned by a caller, part of an in-flight grant or
		// release, or queued for release as an orphan.
		b.forged.Token = b.recentToken()
	default:
		s.Token++
		b.forged.Token = s.Token
	}

	b.injectHere(f)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// issuedOwner picks the owner for a forged grant on b.conn. It usually picks an owner the client has used, because a
// client releases an orphan only if it generated the owner itself (rule held-grant in client/POLICY.md). It favors the
// client's first owner, whose acquire has most likely finished. Sometimes it returns a slightly altered owner instead.
func (b *byzantine) issuedOwner() uint64 {
	c := int(b.clients.dialers[b.conn].client)
	cl := &b.clients.all[c]
	first, last := cl.firstOwner, cl.lastOwner
	if !cl.hasOwners {
		// The client has not written an acquire yet, but one may be waiting for the handshake, so guess its owner. A
		// wrong guess is harmless: the client just sees an unknown owner.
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

// forgeOwnGrant picks one of the client's callers and copies the key and token of its latest grant into b.forged. It
// prefers a grant that was given to two callers. If no caller has received a grant, it changes nothing and returns
// false.
func (b *byzantine) forgeOwnGrant() bool {
	w := b.clients.workload
	client := int(b.clients.dialers[b.conn].client)
	v := w.pickSharedGrant(client)
	if v == nil {
		hadGrant := func(k int) bool { return w.of(client, k).token != 0 }
		k := b.chooseWhere("byzantine.which-grant", b.p.allCallers(), hadGrant)
		if k < 0 {
			return false
		}
		v = w.of(client, k)
	}

	b.field = append(b.field[:0], b.p.Keys[v.key]...)
	b.forged.Key = b.field
	b.forged.Token = v.token
	return true
}

// recentToken picks one of the server's recent tokens at random. It assumes that grants are 1+TokenStep apart, so if
// the server also left random gaps, the result may be a token that was never granted.
func (b *byzantine) recentToken() uint64 {
	back := uint64(b.choose("byzantine.recent-token", b.servers.recentTokens()))
	return b.servers.server.Token - back*(1+b.p.Server.TokenStep)
}

// sendReleaseReply sends "released" or "not found" for a recent token and a random key. The token's real release may be
// in flight, already finished or not yet started.
func (b *byzantine) sendReleaseReply() {
	b.injectHere(fault.ByzantineReleaseReply)
	b.forged = wire.Message{Op: oneOf(b, "byzantine.op", wire.OpNotFound, wire.OpReleased)}
	b.field = append(b.field[:0], oneOf(b, "byzantine.key", b.p.Keys...)...)
	b.forged.Key = b.field
	b.forged.Token = b.recentToken()
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// answerLeaderCheck implements the ByzantineFalseLeader fault, which the caller has already recorded. A leader check is
// a no-op release that only the leader can commit, so replying to it immediately makes any node look like the leader.
// The node then processes the request as usual, so if it really is the leader, the client gets two replies.
func (b *byzantine) answerLeaderCheck(conn int32, check *wire.Message) {
	b.conn = conn
	b.forged = *check
	b.forged.Op = oneOf(b, "byzantine.op", wire.OpNotFound, wire.OpReleased)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}
