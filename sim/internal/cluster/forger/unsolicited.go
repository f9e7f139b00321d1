package forger

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/wire03"
)

// The faults in this file make a node send replies that match no request. A client may release an unsolicited grant,
// assuming that its caller gave up. Such a release must never free a lock that is still in use. We tell the checkers
// about each forged reply so that they do not blame the client for trusting it.

// SendUnsolicited sends a reply that matches no request on conn. The trace normally attributes the reply to cause,
// but uses ByzantineReleaseReply or ByzantineOwnGrant if one of those more specific faults applies.
func (f *Forger) SendUnsolicited(conn int32, cause fault.Fault) {
	f.conn = conn
	if f.p.Server.Wire04 {
		f.unsolicited04(cause)
	} else {
		f.unsolicited03(cause)
	}
}

// unsolicited03 implements SendUnsolicited for wire 0.3. It usually sends a grant with an owner ID that the client
// generated, so that the grant looks like a late reply to an abandoned acquire. Sometimes it sends a release reply
// instead.
func (f *Forger) unsolicited03(cause fault.Fault) {
	hasIssuedTokens := f.servers.LastToken() > f.p.Server.FirstToken
	if hasIssuedTokens && f.env.Draws(fault.ByzantineReleaseReply) {
		f.sendReleaseReply()
		return
	}

	key := f.env.Choose("byzantine.key", len(f.p.Keys))
	f.field = append(f.field[:0], f.p.Keys[key]...)
	f.forged = wire.Message{Op: wire.OpGranted, Key: f.field}
	f.forged.Owner = f.issuedOwner()

	// Use the current holder's token, a new token or an earlier token. Fall back to a new token if the chosen kind is
	// unavailable.
	const holdersToken, newToken, earlierToken = 0, 1, 2
	_, token, held := f.servers.Holder(int16(key))
	switch kind := f.oneOf("byzantine.token", holdersToken, newToken, earlierToken); {
	case f.env.Draws(fault.ByzantineOwnGrant) && f.forgeOwnGrant():
		cause = fault.ByzantineOwnGrant
	case kind == holdersToken && held:
		f.forged.Token = token // Tempt the client to release this token, which would free a lock that is in use.
	case kind == earlierToken && hasIssuedTokens:
		// Using a recent token covers many cases. The real grant may be in flight, held or abandoned, or its release
		// may be queued or in progress.
		f.forged.Token = f.recentToken()
	default:
		f.forged.Token = f.servers.LastToken() + 1
		f.servers.SkipTokens(f.forged.Token)
	}

	f.injectHere(cause)
	f.taint(&f.forged)
	f.write(wire03.Append(f.out, &f.forged))
}

// issuedOwner picks the owner ID for a forged grant on f.conn. The goal is to trick the client into releasing the
// grant, which it will do only if it recognizes the ID as its own (rule held-grant in client/POLICY.md).
//
// The usual choice is the first ID the client used, because that acquire has most likely finished. Occasionally
// issuedOwner picks the latest ID or a slightly altered one.
func (f *Forger) issuedOwner() uint64 {
	c := f.client()
	first, last, ok := f.clients.Owners(c)
	if !ok {
		// The client has not sent any owner IDs yet. It may have an acquire waiting for the handshake to finish, so
		// guess the first ID it will use. If the guess is wrong, the client just sees an unknown owner.
		return f.clients.OwnerBase(c) + 1
	}

	switch f.env.Choose("byzantine.owner", 8) {
	case 5:
		return last
	case 6:
		return f.nearNumber(last)
	case 7:
		return f.nearNumber(first)
	}
	return first
}

// forgeOwnGrant gives f.forged the key and token of a caller's latest grant, preferring grants shared by two callers.
// If no caller has a token, forgeOwnGrant does nothing and returns false.
func (f *Forger) forgeOwnGrant() bool {
	client := f.client()
	k := f.findSharedGrant(client)
	if k < 0 {
		k = f.env.ChooseWhere("byzantine.which-grant", f.p.AllCallers(), func(k int) bool {
			_, token, _ := f.workload.LatestGrant(client, k)
			return token != 0
		})
	}
	if k < 0 {
		return false
	}

	key, token, _ := f.workload.LatestGrant(client, k)
	f.field = append(f.field[:0], f.p.Keys[key]...)
	f.forged.Key = f.field
	f.forged.Token = token
	return true
}

// probeSharedToken is hit when a token that two callers received is granted again after one of them released it.
var probeSharedToken = probe.New("overlap.shared-token")

// findSharedGrant looks for two of the client's callers that received the same grant. It returns the index of one of
// them, or -1 if there is no such pair.
func (f *Forger) findSharedGrant(client int) int {
	for k := range f.p.AllCallers() {
		key, token, holds := f.workload.LatestGrant(client, k)
		for peer := 0; peer < k && token != 0; peer++ {
			peerKey, peerToken, peerHolds := f.workload.LatestGrant(client, peer)
			if peerKey == key && peerToken == token {
				f.env.HitIf(!holds || !peerHolds, probeSharedToken)
				return k
			}
		}
	}
	return -1
}

// recentToken picks one of the server's recent tokens at random, assuming that they are 1+TokenStep apart. If the
// server skipped extra tokens, the result may never have been granted.
func (f *Forger) recentToken() uint64 {
	back := uint64(f.env.Choose("byzantine.recent-token", f.servers.RecentTokens()))
	return f.servers.LastToken() - back*(1+f.p.Server.TokenStep)
}

// sendReleaseReply forges a "released" or "not found" reply with a recent token and a random key. The reply may arrive
// before, during or after the real release of that token.
func (f *Forger) sendReleaseReply() {
	f.injectHere(fault.ByzantineReleaseReply)
	f.forged = wire.Message{Op: f.oneOf("byzantine.op", wire.OpNotFound, wire.OpReleased)}
	f.field = append(f.field[:0], f.oneOf("byzantine.key", f.p.Keys...)...)
	f.forged.Key = f.field
	f.forged.Token = f.recentToken()
	f.taint(&f.forged)
	f.write(wire03.Append(f.out, &f.forged))
}

// AnswerLeaderCheck makes a node pretend to be the leader by forging a reply to a leader check. (A leader check is a
// no-op release that only the leader can commit.) The node still processes the request as usual, so a real leader
// replies twice.
//
// The caller must already have recorded the ByzantineFalseLeader fault.
func (f *Forger) AnswerLeaderCheck(conn int32, check *wire.Message) {
	f.conn = conn
	f.forged = *check
	f.forged.Op = f.oneOf("byzantine.op", wire.OpNotFound, wire.OpReleased)
	f.taint(&f.forged)
	f.write(wire03.Append(f.out, &f.forged))
}
