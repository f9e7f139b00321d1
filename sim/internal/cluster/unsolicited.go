package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/wire03"
)

// A node may send a reply that answers no request. A client takes such a grant for an orphan, a grant whose caller has
// given up, and releases it on its own. The faults in this file test that it never frees a lock in use that way. Each
// forged reply is tainted: the checkers are told of it, so that they do not blame a client for believing it.

// sendUnsolicited sends a reply that nobody requested on a connection, and injects the fault f that the caller has
// drawn. Two kinds of reply are faults in their own right, and are injected in place of f: ByzantineReleaseReply and
// ByzantineOwnGrant.
func (b *byzantine) sendUnsolicited(conn int32, f fault.Fault) {
	b.conn = conn
	b.dialect.unsolicited(b, f)
}

// unsolicited03 is sendUnsolicited for wire 0.3. It usually sends a grant with an owner that the client has used, so
// that the client takes it for an orphan. Sometimes it sends the reply to a release instead.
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

	// The token is that of the key's holder, a new one, or an earlier one. If the drawn kind does not exist, it is new.
	const holdersToken, newToken, earlierToken = 0, 1, 2
	l := &s.Locks[key]
	switch kind := oneOf(b, "byzantine.token", holdersToken, newToken, earlierToken); {
	case b.draws(fault.ByzantineOwnGrant) && b.forgeOwnGrant():
		f = fault.ByzantineOwnGrant
	case kind == holdersToken && l.Held:
		b.forged.Token = l.Token // Releasing this token would free a lock that is in use.
	case kind == earlierToken && hasIssuedTokens:
		// The client may know this token in any state: a caller holds it or has abandoned it, its grant or release is
		// in flight, or it waits to be released as an orphan.
		b.forged.Token = b.recentToken()
	default:
		s.Token++
		b.forged.Token = s.Token
	}

	b.injectHere(f)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// issuedOwner draws the owner for a forged grant on b.conn. Usually it is one that the client has written, because a
// client releases an orphan only if it generated the owner itself (rule held-grant in client/POLICY.md). It favors
// the client's first owner, whose acquire has most likely ended. Sometimes it draws an owner that only resembles one of
// the client's.
func (b *byzantine) issuedOwner() uint64 {
	c := int(b.clients.dialers[b.conn].client)
	cl := &b.clients.all[c]
	first, last := cl.firstOwner, cl.lastOwner
	if !cl.hasOwners {
		// The client has written no acquire yet, but one may be waiting for the handshake. This guesses its owner. A
		// wrong guess does no harm: it is just an owner that the client does not know.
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

// forgeOwnGrant sets the key and token of b.forged to those of the latest grant of one of the client's callers. It
// prefers a grant that two callers have received. If no caller has had a grant, it changes nothing and returns false.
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

// recentToken draws one of the latest tokens of the server. Consecutive grants are 1+TokenStep apart. If the server has
// also skipped tokens at random, the result may be one of those.
func (b *byzantine) recentToken() uint64 {
	back := uint64(b.choose("byzantine.recent-token", b.servers.recentTokens()))
	return b.servers.server.Token - back*(1+b.p.Server.TokenStep)
}

// sendReleaseReply sends "released" or "not found" for a recent token and any key. The real release of that token may
// be in flight, finished or yet to come.
func (b *byzantine) sendReleaseReply() {
	b.injectHere(fault.ByzantineReleaseReply)
	b.forged = wire.Message{Op: oneOf(b, "byzantine.op", wire.OpNotFound, wire.OpReleased)}
	b.field = append(b.field[:0], oneOf(b, "byzantine.key", b.p.Keys...)...)
	b.forged.Key = b.field
	b.forged.Token = b.recentToken()
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}

// answerCheck carries out the fault ByzantineFalseLeader, which the caller has injected. A leader check is a release
// that frees nothing, and that only the leader can commit and answer. answerCheck answers it at once, so that any node
// passes for the leader. The node then handles the check as usual, so the client gets a second answer from a real
// leader.
func (b *byzantine) answerCheck(conn int32, check *wire.Message) {
	b.conn = conn
	b.forged = *check
	b.forged.Op = oneOf(b, "byzantine.op", wire.OpNotFound, wire.OpReleased)
	b.taint(&b.forged)
	b.write(wire03.Append(b.out, &b.forged))
}
