package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
)

// maybeRepeatOldGrant may follow a grant on connection c with a duplicate of an earlier grant that one of the client's
// callers still holds. The duplicate matches no request. A client that releases unmatched grants must recognize that
// this one is in use; otherwise it frees the lock out from under its holder, and a second caller can acquire it.
//
// The duplicate is sent right after a new grant because a client may track only a limited number of held grants, and a
// new grant can evict an old one. Unlike a forgery, the duplicate is accurate, so it is not tainted and the checkers
// still enforce all of the client's guarantees.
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

	// Each choice targets a different bug:
	//
	//   - The oldest grant is usually the one a client evicts when its table is full.
	//   - If the client tracks an upper bound on evicted tokens, the newest grant is the first that a wrong bound
	//     misses.
	//   - A random grant covers other ways of losing track.
	holder := oldest
	switch b.choose("byzantine.any-old-grant", 3) {
	case 1:
		holds := func(k int) bool { return s.callerHoldsLock(client, k) }
		holder = b.chooseWhere("byzantine.which-grant", b.p.allCallers(), holds)
	case 2:
		holder = newest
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

// extremeHolders returns the indices of the client's callers that hold the lowest and highest tokens. Both are -1 if no
// caller holds a lock.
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
