package forger

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
	"ticketing/network"
)

// MaybeRepeatOldGrant may resend an earlier grant for a lock that the client still holds. The duplicate matches no
// pending request, and some clients automatically release such grants. Releasing this one would be a bug, because a
// second caller could then acquire a lock that is still in use.
//
// We send the duplicate right after a new grant on connection c, because the new grant may have evicted an older one
// from the client's table of held locks. The duplicate contains nothing false, so we don't report it as a forgery. All
// of the client's guarantees still apply.
func (f *Forger) MaybeRepeatOldGrant(c int32) {
	if f.env.Rate(fault.ByzantineOldGrant) == 0 || !f.servers.IsOpen(c) {
		return
	}
	f.conn = c
	client := f.client()
	oldest, newest := f.extremeHolders(client)
	if oldest < 0 || !f.env.Draws(fault.ByzantineOldGrant) {
		return
	}

	// Choose which grant to resend. Each option targets a different way of losing track of a held lock:
	//
	//   - The oldest grant is usually the first to be evicted when the client's table is full.
	//   - The newest grant has the highest token. Some clients protect untracked locks by never releasing tokens below
	//     a high-water mark. If the mark is too low, this grant is the first to lose that protection.
	//   - A random grant covers any other bugs.
	const atRandom = -1
	holder := f.oneOf("byzantine.any-old-grant", oldest, atRandom, newest)
	if holder == atRandom {
		holds := func(k int) bool { return f.callerHoldsLock(client, k) }
		holder = f.env.ChooseWhere("byzantine.which-grant", f.p.AllCallers(), holds)
	}
	key, _, _ := f.workload.LatestGrant(client, holder)
	owner, token, _ := f.servers.Holder(key)

	f.field = append(f.field[:0], f.p.Keys[key]...)
	f.forged = wire.Message{Op: wire.OpGranted, Key: f.field, Owner: owner, Token: token}
	if f.p.Server.Wire04 {
		// A wire 0.4 reply identifies its request only by ID, so a grant can be duplicated only on its original
		// connection, and only until the client reuses the ID.
		f.forged.ID = f.env.Frames.IDOfAcquire(f.env.DialerOf(network.Conn(c)), owner)
		if f.forged.ID == 0 {
			return
		}
	}
	f.injectHere(fault.ByzantineOldGrant)
	f.write(f.servers.AppendFrame(f.out, &f.forged))
}

// callerHoldsLock reports whether both the server and the client's caller k believe that the caller holds a lock.
func (f *Forger) callerHoldsLock(client, k int) bool {
	key, token, holds := f.workload.LatestGrant(client, k)
	_, holdersToken, held := f.servers.Holder(key)
	return holds && held && token == holdersToken
}

// extremeHolders finds which of the client's callers hold the oldest and newest grants, as ordered by token. It returns
// their indices, or -1 for both if no caller holds a lock.
func (f *Forger) extremeHolders(client int) (oldest, newest int) {
	var lowest, highest uint64
	oldest, newest = -1, -1
	for k := range f.p.AllCallers() {
		if !f.callerHoldsLock(client, k) {
			continue
		}
		_, token, _ := f.workload.LatestGrant(client, k)
		if oldest < 0 || token < lowest {
			oldest, lowest = k, token
		}
		if newest < 0 || token > highest {
			newest, highest = k, token
		}
	}
	return oldest, newest
}
