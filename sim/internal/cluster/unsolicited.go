package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// The faults in this file make a node send replies that match no request. A client may release an unsolicited grant,
// assuming that its caller gave up. Such a release must never free a lock that is still in use. We tell the checkers
// about each forged reply so that they do not blame the client for trusting it.

// sendUnsolicited sends a reply that matches no request on conn. The trace normally attributes the reply to fault f,
// but uses ByzantineReleaseReply or ByzantineOwnGrant if one of those more specific faults applies.
func (b *byzantine) sendUnsolicited(conn int32, f fault.Fault) {
	b.conn = conn
	b.dialect.unsolicited(b, f)
}

// unsolicited03 implements sendUnsolicited for wire 0.3. It usually sends a grant with an owner ID that the client
// generated, so that the grant looks like a late reply to an abandoned acquire. Sometimes it sends a release reply
// instead.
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
	switch kind := b.oneOf("byzantine.token", holdersToken, newToken, earlierToken); {
	case b.draws(fault.ByzantineOwnGrant) && b.forgeOwnGrant():
		f = fault.ByzantineOwnGrant
	case kind == holdersToken && l.Held:
		b.forged.Token = l.Token // Tempt the client to release this token, which would free a lock that is in use.
	case kind == earlierToken && hasIssuedTokens:
		// Using a recent token covers many cases. The real grant may be in flight, held or abandoned, or its release
		// may be queued or in progress.
		b.forged.Token = b.recentToken()
	default:
		s.Token++
		b.forged.Token = s.Token
	}

	b.injectHere(f)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// issuedOwner picks the owner ID for a forged grant on b.conn. The goal is to trick the client into releasing the
// grant, which it will do only if it recognizes the ID as its own (rule held-grant in client/POLICY.md).
//
// The usual choice is the first ID the client used, because that acquire has most likely finished. Occasionally
// issuedOwner picks the latest ID or a slightly altered one.
func (b *byzantine) issuedOwner() uint64 {
	c := int(b.clients.dialers[b.conn].client)
	cl := &b.clients.all[c]
	first, last := cl.firstOwner, cl.lastOwner
	if !cl.hasOwners {
		// The client has not sent any owner IDs yet. It may have an acquire waiting for the handshake to finish, so
		// guess the first ID it will use. If the guess is wrong, the client just sees an unknown owner.
		return b.clients.ownerBase(c) + 1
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

// forgeOwnGrant gives b.forged the token of a caller's latest grant, preferring grants shared by two callers. The key
// comes from the caller's latest acquire, so it differs from the grant's key if the caller has moved on to another
// lock. If no caller has a token, forgeOwnGrant does nothing and returns false.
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

// recentToken picks one of the server's recent tokens at random, assuming that they are 1+TokenStep apart. If the
// server skipped extra tokens, the result may never have been granted.
func (b *byzantine) recentToken() uint64 {
	back := uint64(b.choose("byzantine.recent-token", b.servers.recentTokens()))
	return b.servers.server.Token - back*(1+b.p.Server.TokenStep)
}

// sendReleaseReply forges a "released" or "not found" reply with a recent token and a random key. The reply may arrive
// before, during or after the real release of that token.
func (b *byzantine) sendReleaseReply() {
	b.injectHere(fault.ByzantineReleaseReply)
	b.forged = wire.Message{Op: b.oneOf("byzantine.op", wire.OpNotFound, wire.OpReleased)}
	b.field = append(b.field[:0], b.oneOf("byzantine.key", b.p.Keys...)...)
	b.forged.Key = b.field
	b.forged.Token = b.recentToken()
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// answerLeaderCheck makes a node pretend to be the leader by forging a reply to a leader check. (A leader check is a
// no-op release that only the leader can commit.) The node still processes the request as usual, so a real leader
// replies twice.
//
// The caller must already have recorded the ByzantineFalseLeader fault.
func (b *byzantine) answerLeaderCheck(conn int32, check *wire.Message) {
	b.conn = conn
	b.forged = *check
	b.forged.Op = b.oneOf("byzantine.op", wire.OpNotFound, wire.OpReleased)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}
