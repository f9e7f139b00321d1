package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
)

// maybeRepeatOldGrant may resend an earlier grant for a lock that the client still holds. The duplicate matches no
// pending request, and some clients automatically release such grants. Releasing this one would be a bug, because a
// second caller could then acquire a lock that is still in use.
//
// We send the duplicate right after a new grant on connection c, because the new grant may have evicted an older one
// from the client's table of held locks. The duplicate contains nothing false, so we don't report it as a forgery. All
// of the client's guarantees still apply.
func (b *byzantine) maybeRepeatOldGrant(c int32) {
	s := b.servers
	if s.rate(fault.ByzantineOldGrant) == 0 || !s.server.Sessions[c].Open {
		return
	}
	dialer := s.clients.dialers[c]
	client := int(dialer.client)
	oldest, newest := s.extremeHolders(client)
	if oldest < 0 || !s.draws(fault.ByzantineOldGrant) {
		return
	}

	// Choose which grant to resend. Each option targets a different way of losing track of a held lock:
	//
	//   - The oldest grant is usually the first to be evicted when the client's table is full.
	//   - The newest grant has the highest token. Some clients protect untracked locks by never releasing tokens below
	//     a high-water mark. If the mark is too low, this grant is the first to lose that protection.
	//   - A random grant covers any other bugs.
	const atRandom = -1
	holder := b.oneOf("byzantine.any-old-grant", oldest, atRandom, newest)
	if holder == atRandom {
		holds := func(k int) bool { return s.callerHoldsLock(client, k) }
		holder = b.chooseWhere("byzantine.which-grant", b.p.allCallers(), holds)
	}
	key := s.clients.workload.of(client, holder).key
	lock := &s.server.Locks[key]

	b.field = append(b.field[:0], b.p.Keys[key]...)
	b.forged = wire.Message{Op: wire.OpGranted, Key: b.field, Owner: lock.Owner, Token: lock.Token}
	if s.p.Server.Wire04 {
		// A wire 0.4 reply identifies its request only by ID, so a grant can be duplicated only on its original
		// connection, and only until the client reuses the ID.
		b.forged.ID = s.idOfAcquire(dialer, lock.Owner)
		if b.forged.ID == 0 {
			return
		}
	}
	b.conn = c
	b.injectHere(fault.ByzantineOldGrant)
	b.write(s.server.Append(b.out, &b.forged))
}

// callerHoldsLock reports whether both the server and the client's caller k believe that the caller holds a lock.
func (s *servers) callerHoldsLock(client, k int) bool {
	v := s.clients.workload.of(client, k)
	l := &s.server.Locks[v.key]
	return v.state == holding && l.Held && l.Token == v.token
}

// extremeHolders finds which of the client's callers hold the oldest and newest grants, as ordered by token. It returns
// their indices, or -1 for both if no caller holds a lock.
func (s *servers) extremeHolders(client int) (oldest, newest int) {
	token := func(k int) uint64 { return s.clients.workload.of(client, k).token }
	oldest, newest = -1, -1
	for k := range s.p.allCallers() {
		if !s.callerHoldsLock(client, k) {
			continue
		}
		if oldest < 0 || token(k) < token(oldest) {
			oldest = k
		}
		if newest < 0 || token(k) > token(newest) {
			newest = k
		}
	}
	return oldest, newest
}

// idOfAcquire returns the wire 0.4 request ID of the acquire with the given owner on conn. It returns 0 if there is no
// such acquire or the client has since reused the ID.
func (s *servers) idOfAcquire(conn dialer, owner uint64) uint64 {
	for _, r := range s.requests {
		if r.at.dialer == conn && r.Owner == owner && s.requestOf(conn, r.ID).Owner == owner {
			return r.ID
		}
	}
	return 0
}
