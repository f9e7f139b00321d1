package cluster

import (
	"ticketing/sim/choice"
	"ticketing/sim/internal/reference"
)

// sendUnsolicited sends a grant that was not asked for, to an owner with the prefix of the client.
func (b *byzantine) sendUnsolicited(c int32) {
	s := &b.servers.service
	p := &b.p.Server.Byzantine
	if s.Token > b.p.Server.FirstToken && b.chance(choice.Server, "byzantine.release-reply", p.ReleaseReplyProb) {
		b.sendReleaseReply(c)
		return
	}
	b.inject(c, "byzantine.unsolicited-grant")
	key := b.choose(choice.Server, "byzantine.key", len(b.p.Keys))
	b.frame = append(b.frame[:0], b.p.Keys[key]...)
	// After a long lease its release stays on the lane, after a shorter one it can end while a write is under way.
	leases := [...]uint32{b.p.Workload.LeaseMin, 60_000, 1000, 1000}
	b.forged = reference.Frame{Op: reference.OpGranted, Key: b.frame}
	b.forged.Lease = leases[b.choose(choice.Server, "byzantine.lease", len(leases))]
	n := 1 + uint64(b.choose(choice.Server, "byzantine.owner-number", 4))
	l := &s.Locks[key]
	switch way := b.choose(choice.Server, "byzantine.token", 3); {
	case b.chance(choice.Server, "byzantine.own-grant", p.OwnGrantProb) && b.ownGrant(c):
		n += 8000
	case l.Held && way == 0:
		b.forged.Token = l.Token // a lock in use: a release would free it while it is held
		n += 5000
	case way == 2 && s.Token > b.p.Server.FirstToken:
		// A token that was granted before: it may be held, forgotten, on its way, or on the lane.
		b.forged.Token = b.recentToken()
		n += 7000
	default:
		s.Token++
		b.forged.Token = s.Token
		n += 6000
	}
	b.word = b.unusedOwner(c, n)
	b.forged.Owner = b.word
	b.taint(c, &b.forged)
	b.write(c, appendReply(b.out[:0], &b.forged))
}

// ownGrant names a grant that a caller of the client got last, if there is one. It may be held, forgotten or released.
// One that two callers got comes first.
func (b *byzantine) ownGrant(c int32) bool {
	a, client := b.clients.callers, int(b.clients.dialers[c].client)
	v := a.sharedToken(client)
	if v == nil {
		hadGrant := func(k int) bool { return a.of(client, k).token != 0 }
		k := b.pick(choice.Server, "byzantine.which-grant", b.p.Callers, hadGrant)
		if k < 0 {
			return false
		}
		v = a.of(client, k)
	}
	b.frame = append(b.frame[:0], b.p.Keys[v.key]...)
	b.forged.Key, b.forged.Token = b.frame, v.token
	return true
}

func (b *byzantine) recentToken() uint64 {
	back := uint64(b.choose(choice.Server, "byzantine.recent-token", b.servers.recentTokens()))
	return b.servers.service.Token - back*(1+b.p.Server.TokenStep)
}

// sendReleaseReply answers a release that may be under way, over, or still to come.
func (b *byzantine) sendReleaseReply(c int32) {
	b.inject(c, "byzantine.release-reply")
	ops := [...]reference.Op{reference.OpNotFound, reference.OpReleased}
	b.forged = reference.Frame{Op: ops[b.choose(choice.Server, "byzantine.op", len(ops))]}
	b.frame = append(b.frame[:0], b.p.Keys[b.choose(choice.Server, "byzantine.key", len(b.p.Keys))]...)
	b.forged.Key, b.forged.Token = b.frame, b.recentToken()
	b.taint(c, &b.forged)
	b.write(c, appendReply(b.out[:0], &b.forged))
}
