package demux

// Entry is one state variable of a core, in a form that does not depend on the implementation. Correct cores have equal
// entries after equal inputs. The first step at which entries differ locates a bug, often long before the bug shows in
// an effect.
type Entry struct {
	Kind  EntryKind
	Op    OpID
	Gen   Generation
	Key   string
	Token uint64
	N     int64 // a count, Time, address index or boolean (0 or 1), depending on Kind
}

// EntryKind identifies a state variable.
type EntryKind uint8

// The kinds of entries, ordered so that likely causes of a divergence precede their consequences. Each comment begins
// with the fields of Entry that the kind sets. "Request" means Op and Key for an acquire, Key and Token for a release,
// and Key with the owner in Token for a kept waiter.
const (
	EntryClock         EntryKind = iota // N: the current time
	EntryHeld                           // Key, Token, N: a held grant whose lease expires at N
	EntryHighWater                      // Token: the lane releases no token up to and including this one
	EntryOrphan                         // Key, Token, Gen, N: a lane entry that expires at N; Gen is 0 if queued
	EntryJoined                         // Op, Key, Token: a call waiting for a release
	EntryStage                          // request, Gen, N: 0 queued, 1 writing, 2 sent
	EntryQueueHead                      // Op, Key: the first acquire that is queued
	EntryConnState                      // Gen, N: 1 dialling, 2 open, 3 closing
	EntryPhase                          // Gen, N: 0 before the challenge, 1 check in flight, 2 ready, 3 check needed
	EntryProven                         // Gen, N: whether the connection is proven
	EntryPartialFrame                   // Gen, Key: the bytes of an incomplete frame
	EntryHint                           // N: address index of the leader hint, or -1
	EntryNextAddr                       // N: address index of the next dial without a hint
	EntryFailures                       // N: connections ended since one was last proven
	EntryDialAfter                      // N: earliest time of the next dial
	EntryCheckDeadline                  // Gen, N: when the dial, handshake or leader check times out; in phases 0 and 1
	EntryDeadline                       // request or Gen, N: when the request or write times out
)

// Entries yields the state variables that can still affect m's behavior. Timers that have already elapsed are reported
// as the current time.
func (m *Machine) Entries(yield func(Entry)) {
	clamp := func(t Time) int64 { return int64(max(t, m.now)) }
	yield(Entry{Kind: EntryClock, N: int64(m.now)})

	for s := range numSides {
		for slot := m.pending.all.head(s); slot != 0; slot = m.pending.all.next(slot) {
			m.requestEntries(m.pending.reqs.at(slot), yield)
		}
	}
	if slot := m.pending.queue.head(acquires); slot != 0 {
		yield(Entry{Kind: EntryQueueHead, Op: m.pending.reqs.at(slot).op, Key: m.pending.reqs.at(slot).key})
	}

	for _, o := range m.lane.entries {
		yield(Entry{Kind: EntryOrphan, Key: o.key, Token: o.token, Gen: o.gen, N: clamp(o.expiry)})
	}
	for i := range m.conns {
		m.conns[i].entries(i+1 == m.cur, yield)
	}
	if m.shuttingDown {
		return
	}

	for slot := m.held.order.head(heldSide); slot != 0; slot = m.held.order.next(slot) {
		g := m.held.grants.at(slot)
		yield(Entry{Kind: EntryHeld, Key: g.key, Token: g.token, N: int64(g.expiry)})
	}

	failures := int64(0)
	for _, n := range m.failures {
		failures += int64(n)
	}
	yield(Entry{Kind: EntryHighWater, Token: m.held.highWater})
	yield(Entry{Kind: EntryHint, N: int64(m.hint) - 1})
	yield(Entry{Kind: EntryNextAddr, N: int64(m.cursor)})
	yield(Entry{Kind: EntryFailures, N: failures})
	yield(Entry{Kind: EntryDialAfter, N: clamp(m.dialAfter)})
}

func (m *Machine) requestEntries(r *request, yield func(Entry)) {
	e := Entry{Kind: EntryStage, Op: r.op, Gen: r.gen, Key: r.key, N: int64(r.stage)}
	if r.kept() {
		e.Token = m.owner(r.id)
	}
	if r.side == releases {
		e.Token = r.id
		for callSlot := r.firstCall; callSlot != 0; callSlot = m.pending.calls.at(callSlot).next {
			yield(Entry{Kind: EntryJoined, Op: m.pending.calls.at(callSlot).op, Key: r.key, Token: r.id})
		}
	}
	yield(e)
	if r.timer != 0 && m.pending.timers[r.timer-1].at != Never {
		deadline := m.pending.timers[r.timer-1].at
		yield(Entry{Kind: EntryDeadline, Op: r.op, Key: r.key, Token: e.Token, N: int64(deadline)})
	}
}

func (c *conn) entries(current bool, yield func(Entry)) {
	switch {
	case c.state == vacant:
		return
	case !current:
		yield(Entry{Kind: EntryConnState, Gen: c.gen, N: int64(closing)})
		return
	}
	yield(Entry{Kind: EntryConnState, Gen: c.gen, N: int64(c.state)})
	yield(Entry{Kind: EntryPhase, Gen: c.gen, N: int64(c.phase)})
	yield(Entry{Kind: EntryProven, Gen: c.gen, N: int64(flags(c.proven))})
	yield(Entry{Kind: EntryPartialFrame, Gen: c.gen, Key: string(c.partial)})
	if c.checkBy != Never {
		yield(Entry{Kind: EntryCheckDeadline, Gen: c.gen, N: int64(c.checkBy)})
	}
	if c.writing {
		yield(Entry{Kind: EntryDeadline, Gen: c.gen, N: int64(c.writeBy)})
	}
}
