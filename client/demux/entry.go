package demux

// Entry is one thing that a core remembers. Cores that got the same inputs have the same entries. So the first step
// after which they differ shows where one of them goes wrong, which may be long before it does something wrong.
type Entry struct {
	Kind  EntryKind
	Op    OpID
	Gen   Generation
	Key   string
	Token uint64
	N     int64 // a number, an instant, the index of an address, or 1 for yes
}

// Kind says what an entry is about.
type EntryKind uint8

// The kinds of entries, those first that explain more. Beside each: its fields. A request has Op, or Key and Token.
const (
	EntryClock        EntryKind = iota // N
	EntryHeld                          // Key, Token, N: a caller has this grant until its lease ends at N
	EntryHighWater                     // Token: no grant up to this one is released by the lane
	EntryOrphan                        // Key, Token, Gen, N: the lane releases this grant until N. Gen 0: it is queued
	EntryJoined                        // Op, Key, Token: this call waits for the release
	EntryStage                         // a request, Gen, N: 0 queued, 1 writing, 2 sent
	EntryQueueHead                     // Op, Key: the first acquire that is queued
	EntryConnState                     // Gen, N: 1 dialling, 2 open, 3 closing
	EntryProven                        // Gen, N
	EntryPartialFrame                  // Gen, Key: the bytes of an incomplete frame
	EntryHint                          // N: the address that is dialled next, because a node named it; -1: none
	EntryNextAddr                      // N: the address that is dialled next without a hint
	EntryFailures                      // N: since the last proof
	EntryDialAfter                     // N
	EntryProbationEnd                  // Gen, N
	EntryDeadline                      // a request, or Gen, N: it is given up at N
)

// Entries yields the entries of the machine that can still matter. Instants that have passed are now.
func (m *Machine) Entries(yield func(Entry)) {
	ahead := func(t Time) int64 { return int64(max(t, m.now)) }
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
		yield(Entry{Kind: EntryOrphan, Key: o.key, Token: o.token, Gen: o.gen, N: ahead(o.until)})
	}
	for i := range m.conns {
		m.conns[i].entries(i+1 == m.cur, ahead, yield)
	}
	if m.shut {
		return
	}
	for slot := m.held.order.head(heldSide); slot != 0; slot = m.held.order.next(slot) {
		g := m.held.grants.at(slot)
		yield(Entry{Kind: EntryHeld, Key: g.key, Token: g.token, N: int64(g.until)})
	}
	losses := int64(0)
	for _, n := range m.losses {
		losses += int64(n)
	}
	yield(Entry{Kind: EntryHighWater, Token: m.held.mark})
	yield(Entry{Kind: EntryHint, N: int64(m.hint) - 1})
	yield(Entry{Kind: EntryNextAddr, N: int64(m.cursor)})
	yield(Entry{Kind: EntryFailures, N: losses})
	yield(Entry{Kind: EntryDialAfter, N: ahead(m.gate)})
}

func (m *Machine) requestEntries(r *request, yield func(Entry)) {
	e := Entry{Kind: EntryStage, Op: r.op, Gen: r.gen, Key: r.key, N: int64(r.stage)}
	if r.side == releases {
		e.Token = r.id
		for at := r.firstCall; at != 0; at = m.pending.calls.at(at).next {
			yield(Entry{Kind: EntryJoined, Op: m.pending.calls.at(at).op, Key: r.key, Token: r.id})
		}
	}
	yield(e)
	if r.timer != 0 && m.pending.due[r.timer-1].at != Never {
		yield(Entry{Kind: EntryDeadline, Op: r.op, Key: r.key, Token: e.Token, N: int64(m.pending.due[r.timer-1].at)})
	}
}

func (c *conn) entries(current bool, ahead func(Time) int64, yield func(Entry)) {
	switch {
	case c.state == vacant:
		return
	case !current:
		yield(Entry{Kind: EntryConnState, Gen: c.gen, N: int64(closing)})
		return
	}
	yield(Entry{Kind: EntryConnState, Gen: c.gen, N: int64(c.state)})
	yield(Entry{Kind: EntryProven, Gen: c.gen, N: int64(flags(c.proven))})
	yield(Entry{Kind: EntryPartialFrame, Gen: c.gen, Key: string(c.carry)})
	if c.state == dialing || c.writing {
		yield(Entry{Kind: EntryDeadline, Gen: c.gen, N: int64(c.until)})
	}
	if !c.proven && c.probe != 0 {
		yield(Entry{Kind: EntryProbationEnd, Gen: c.gen, N: ahead(c.probe)})
	}
}
