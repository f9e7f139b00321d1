package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/sim/server"
)

// repeatOldGrant may follow a grant on connection c with a copy of an earlier one that a caller of the same client
// still holds. A client that releases unmatched grants must recognize the copy, or two callers get the lock.
//
// The copy comes right after a new grant, and is of the oldest, because that is the one that a client with a full table
// has just forgotten. It says nothing false, so unlike a forgery it taints no token.
func (b *byzantine) repeatOldGrant(c int32) {
	s := b.servers
	if s.rate(fault.ByzantineOldGrant) == 0 || !s.server.Sessions[c].Open {
		return
	}
	conn := s.clients.dialers[c]
	key, lock := s.oldestHeld(int(conn.client))
	if lock == nil {
		return
	}

	b.word = append(b.word[:0], b.p.Keys[key]...)
	b.forged = wire.Message{Op: wire.OpGranted, Key: b.word, Owner: lock.Owner, Token: lock.Token}
	if s.p.Server.Wire04 {
		// There a reply names only the ID of its request, and that means something only on the same connection.
		if b.forged.ID = s.idOfAcquire(conn, lock.Owner); b.forged.ID == 0 {
			return
		}
	}
	if s.strikes(fault.ByzantineOldGrant, s.atConn(c)) {
		b.conn = c
		b.write(s.server.Append(b.out, &b.forged))
	}
}

// oldestHeld returns the lock with the lowest token that a caller of a client holds, as both it and the server see it,
// or nil.
func (s *servers) oldestHeld(client int) (key int16, oldest *server.Lock) {
	for k := range s.p.Callers {
		v := s.clients.workload.of(client, k)
		l := &s.server.Locks[v.key]
		held := v.state == holding && l.Held && l.Token == v.token
		if held && (oldest == nil || l.Token < oldest.Token) {
			key, oldest = v.key, l
		}
	}
	return key, oldest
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
