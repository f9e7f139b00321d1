package reference

import (
	"slices"

	"ticketing/client/demux"
)

// Entries yields the state of the reference model in the form of [demux.Machine.Entries].
func (c *Core) Entries(yield func(demux.Entry)) {
	put := func(kind demux.EntryKind, e demux.Entry, n int64) {
		e.Kind = kind
		e.N = n
		yield(e)
	}
	request := func(e demux.Entry, p *progress) {
		if p.deadline != demux.Never {
			put(demux.EntryDeadline, e, int64(p.deadline))
		}
		e.Gen = p.gen
		put(demux.EntryStage, e, int64(p.stage))
	}
	notPast := func(t demux.Time) int64 { return int64(max(t, c.now)) }

	put(demux.EntryClock, demux.Entry{}, int64(c.now))
	for i := range c.releases {
		request(demux.Entry{Key: c.releases[i].key, Token: c.releases[i].token}, &c.releases[i].progress)
	}
	for _, k := range c.calls {
		put(demux.EntryJoined, demux.Entry{Op: k.op, Key: k.key, Token: k.token}, 0)
	}
	for i := range c.acquires {
		a := &c.acquires[i]
		e := demux.Entry{Op: a.op, Key: a.key}
		if a.kept() {
			e.Token = a.owner
		}
		request(e, &a.progress)
	}
	if i := slices.IndexFunc(c.acquires, func(a acquire) bool { return a.stage == unsent }); i >= 0 {
		put(demux.EntryQueueHead, demux.Entry{Op: c.acquires[i].op, Key: c.acquires[i].key}, 0)
	}

	for _, o := range c.orphans {
		put(demux.EntryOrphan, demux.Entry{Key: o.key, Token: o.token, Gen: o.gen}, notPast(o.deadline))
	}
	for _, n := range c.conns {
		n.entries(put)
	}
	if c.closing {
		return
	}

	for _, g := range c.held {
		put(demux.EntryHeld, demux.Entry{Key: g.key, Token: g.token}, int64(g.leaseEnd))
	}
	failures := 0
	for _, n := range c.next.doublings {
		failures += n
	}
	put(demux.EntryHighWater, demux.Entry{Token: c.highWater}, 0)
	put(demux.EntryHint, demux.Entry{}, int64(c.next.hint))
	put(demux.EntryNextAddr, demux.Entry{}, int64(c.next.cursor))
	put(demux.EntryFailures, demux.Entry{}, int64(failures))
	put(demux.EntryDialAfter, demux.Entry{}, notPast(c.next.notBefore))
}

func (n *conn) entries(put func(demux.EntryKind, demux.Entry, int64)) {
	e := demux.Entry{Gen: n.gen}
	put(demux.EntryConnState, e, int64(n.state)+1)
	if n.state == closing {
		return
	}

	var proven int64
	if n.proven {
		proven = 1
	}
	put(demux.EntryPhase, e, int64(n.phase))
	put(demux.EntryProven, e, proven)
	put(demux.EntryPartialFrame, demux.Entry{Gen: n.gen, Key: string(n.read)}, 0)
	if n.writing {
		put(demux.EntryDeadline, e, int64(n.writeEnd))
	}
	if n.checkEnd != demux.Never {
		put(demux.EntryCheckDeadline, e, int64(n.checkEnd))
	}
}

// Entries yields the state entries of the client, or nothing if the client has no Entries method.
func (l *Lockstep) Entries(yield func(demux.Entry)) {
	if c, ok := l.client.(interface{ Entries(func(demux.Entry)) }); ok {
		c.Entries(yield)
	}
}

// stateDiffers compares checksums of the entries, which is cheaper than StateDiff. If it reports true, StateDiff finds
// a difference.
func (l *Lockstep) stateDiffers() bool {
	var got, want uint64
	l.Entries(func(e demux.Entry) { got += hash(&e) })
	if got == 0 {
		return false // the client does not expose its state
	}
	l.model.Entries(func(e demux.Entry) { want += hash(&e) })
	return got != want
}

func hash(e *demux.Entry) uint64 {
	return splitMix64(uint64(e.Kind)+e.Token, uint64(e.N)) ^ splitMix64(uint64(e.Op)+uint64(len(e.Key)), uint64(e.Gen))
}

// A StateDiff is a state entry in which the client differs from the reference model.
type StateDiff struct {
	// Got is the client's entry and Want the reference model's. One is nil if only the other core has such an entry.
	Got, Want *demux.Entry

	// Rule is the ID of the rule that governs this kind of entry.
	Rule string

	// Duplicate reports that Got is a second lane entry for a token that the reference model has once.
	Duplicate bool

	// If Want is the time when the reply to an acquire is missing, Wait and Grace are the two parts of the time that
	// remains until then. Otherwise they are zero.
	Wait, Grace demux.Time
}

// entryRules has the rule that governs each kind of entry.
var entryRules = [...]string{
	demux.EntryClock:         "clock",
	demux.EntryHeld:          "held-grant",
	demux.EntryHighWater:     "held-grant",
	demux.EntryOrphan:        "lane",
	demux.EntryJoined:        "one-release",
	demux.EntryStage:         "sent-per-frame",
	demux.EntryQueueHead:     "unsent-moves",
	demux.EntryConnState:     "generations",
	demux.EntryPhase:         "handshake",
	demux.EntryProven:        "proven",
	demux.EntryPartialFrame:  "rest-dropped",
	demux.EntryHint:          "one-hint",
	demux.EntryNextAddr:      "one-hint",
	demux.EntryFailures:      "proven",
	demux.EntryDialAfter:     "pacing",
	demux.EntryCheckDeadline: "deadline",
	demux.EntryDeadline:      "deadline",
}

// StateDiff compares the states after the last step. Of several differences it returns the one with the lowest
// [demux.EntryKind], which tends to explain the others. It returns nil if the states agree, or if the client has no
// Entries method.
func (l *Lockstep) StateDiff() *StateDiff {
	var extra, missing []demux.Entry
	l.Entries(func(e demux.Entry) { extra = append(extra, e) })
	if extra == nil {
		return nil
	}
	l.model.Entries(func(e demux.Entry) {
		if i := slices.Index(extra, e); i >= 0 {
			extra = slices.Delete(extra, i, i+1)
		} else {
			missing = append(missing, e)
		}
	})

	for kind := range demux.EntryKind(len(entryRules)) {
		d := &StateDiff{Got: firstOfKind(extra, kind), Want: firstOfKind(missing, kind), Rule: entryRules[kind]}
		switch {
		case d.Got == nil && d.Want == nil:
			continue
		case kind == demux.EntryOrphan && d.Want == nil:
			d.Duplicate = l.model.inLane(d.Got.Token)
		case kind == demux.EntryDeadline && d.Want != nil:
			for _, a := range l.model.acquires {
				if !a.kept() && a.op == d.Want.Op && a.deadline == a.replyEnd {
					d.Wait = a.deadline - a.grace - l.model.now
					d.Grace = a.grace
				}
			}
		}
		return d
	}
	return nil
}

func firstOfKind(entries []demux.Entry, kind demux.EntryKind) *demux.Entry {
	i := slices.IndexFunc(entries, func(e demux.Entry) bool { return e.Kind == kind })
	if i < 0 {
		return nil
	}
	return &entries[i]
}

// WaitsFor returns the entry of the reference model whose timer is due at the given time, or the zero Entry.
func (l *Lockstep) WaitsFor(at demux.Time) demux.Entry {
	var due demux.Entry
	l.model.Entries(func(e demux.Entry) {
		if e.N == int64(at) && (e.Kind == demux.EntryOrphan || e.Kind >= demux.EntryDialAfter) {
			due = e
		}
	})
	return due
}
