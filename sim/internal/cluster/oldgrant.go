package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
)

// repeatOldGrant may follow a grant on connection c with a copy of an earlier one that a caller of the same client
// still holds. A client that releases unmatched grants must recognize the copy, or two callers get the lock.
//
// The copy comes right after a new grant, because that is when a client with a full table forgets one. It says nothing
// false, so unlike a forgery it taints no token.
func (b *byzantine) repeatOldGrant(c int32) {
	s := b.servers
	if s.rate(fault.ByzantineOldGrant) == 0 || !s.server.Sessions[c].Open {
		return
	}
	conn := s.clients.dialers[c]
	client := int(conn.client)
	holder := s.oldestHolder(client)
	if holder < 0 || !s.draws(fault.ByzantineOldGrant) {
		return
	}

	// A full table usually drops the oldest grant, but other bugs lose track of any.
	if b.choose("byzantine.any-old-grant", 2) == 1 {
		holder = b.chooseWhere("byzantine.which-grant", b.p.Callers, func(k int) bool { return s.holds(client, k) })
	}
	key := s.clients.workload.of(client, holder).key
	lock := &s.server.Locks[key]

	b.word = append(b.word[:0], b.p.Keys[key]...)
	b.forged = wire.Message{Op: wire.OpGranted, Key: b.word, Owner: lock.Owner, Token: lock.Token}
	if s.p.Server.Wire04 {
		// There a reply names only the ID of its request, and that means something only on the same connection.
		if b.forged.ID = s.idOfAcquire(conn, lock.Owner); b.forged.ID == 0 {
			return
		}
	}
	b.conn = c
	b.injectHere(fault.ByzantineOldGrant)
	b.write(s.server.Append(b.out, &b.forged))
}

// holds reports whether caller k of a client holds a lock, as both it and the server see it.
func (s *servers) holds(client, k int) bool {
	v := s.clients.workload.of(client, k)
	l := &s.server.Locks[v.key]
	return v.state == holding && l.Held && l.Token == v.token
}

// oldestHolder returns the caller of a client that holds the lock with the lowest token, or -1.
func (s *servers) oldestHolder(client int) int {
	callers := s.clients.workload
	oldest := -1
	for k := range s.p.Callers {
		if s.holds(client, k) && (oldest < 0 || callers.of(client, k).token < callers.of(client, oldest).token) {
			oldest = k
		}
	}
	return oldest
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
