package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
)

// maybeRepeatOldGrant may follow a grant on connection c with a copy of an earlier grant that a caller of the same
// client still holds. The copy matches no request. A client that releases such grants must recognize this one, or it
// frees the lock under its holder and a second caller gets it.
//
// The copy comes right after a new grant because a client may track only a bounded number of held grants, and a new
// grant is what makes it forget an old one. The copy says nothing false. So unlike a forgery it is not tainted, and the
// checkers hold the client to all its guarantees.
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

	// A client that runs out of room usually forgets its oldest grant. If it keeps a bound on the tokens that it has
	// forgotten, the newest grant is the first that a wrong bound leaves out. Other bugs lose track of any grant.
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
		// On wire 0.4 a reply names only the ID of its request. So a grant can be repeated only on the connection of
		// its acquire, and only until the client uses that ID again.
		b.forged.ID = s.idOfAcquire(dialer, lock.Owner)
		if b.forged.ID == 0 {
			return
		}
	}
	b.conn = c
	b.injectHere(fault.ByzantineOldGrant)
	b.write(s.server.Append(b.out, &b.forged))
}

// callerHoldsLock reports whether caller k of a client holds a lock, as both it and the server see it.
func (s *servers) callerHoldsLock(client, k int) bool {
	v := s.clients.workload.of(client, k)
	l := &s.server.Locks[v.key]
	return v.state == holding && l.Held && l.Token == v.token
}

// extremeHolders returns the callers of a client that hold the locks with the lowest and the highest token. Both are -1
// if no caller holds a lock.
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

// idOfAcquire returns the ID of the acquire with an owner on a connection of wire 0.4. It returns 0 if there is none,
// or if the client has used the ID again since.
func (s *servers) idOfAcquire(conn dialer, owner uint64) uint64 {
	for _, r := range s.requests {
		if r.at.dialer == conn && r.Owner == owner && s.requestOf(conn, r.ID).Owner == owner {
			return r.ID
		}
	}
	return 0
}
