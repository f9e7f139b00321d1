package policy

import "ticketing/checker/internal/facts"

// leases tracks each lock from its grant until a release is answered or the lease is over. Close must wait for the
// locks that callers hold, and report all that are left (rule shut-down). A release must outlast its lease (rule
// release-again).
type leases struct {
	grants facts.Table[lease]

	// unreleased is an upper bound on the grants that callers hold and have not started releasing. It includes those
	// whose leases are over, because they may still count toward MaxHeld.
	unreleased int

	// forgotten is the latest end among the leases that the core may have stopped tracking because of MaxHeld. The core
	// may assume that end for any grant that it does not know.
	forgotten facts.Moment
}

type lease struct {
	end     facts.Moment
	held    bool // a caller holds the grant, and has not asked to release it
	tracked bool // MaxHeld has certainly left capacity for the grant, so Close must wait for its holder
	known   bool // the core certainly knows of the lock
}

// addOrphan records the orphan that the current event creates.
func (k *leases) addOrphan(v View, o *facts.Orphan) {
	if k.grants.Find(o.MatchKey) == nil {
		// If a timer is due, the core may close the connection without reading the grant.
		*k.grants.Add(o.MatchKey) = lease{end: v.Now().Add(o.Lease), known: mustRelease(v, o) && !v.IsTimerDue()}
	}
}

// beginRelease records that a caller asks to release grant. It bounds when the core takes the lease to end.
func (k *leases) beginRelease(v View, grant facts.MatchKey) (earliest, latest facts.Moment) {
	l := k.grants.Find(grant)
	switch {
	case l == nil || !l.held:
		latest = k.forgotten
	case l.tracked && l.isRunning(v):
		earliest, latest = l.end, l.end
	default: // The core may also have stopped tracking a grant because its lease is over.
		earliest, latest = l.end, facts.Later(l.end, k.forgotten)
	}

	if !v.GrantOf(grant).ReleaseCalled {
		k.unreleased--
	}
	if l != nil {
		l.held, l.known = false, l.known || !v.Shutdown.Called
	}
	return earliest, latest
}

// noteReply records that the current event answers a release of grant.
func (k *leases) noteReply(v View, grant facts.MatchKey) {
	switch l := k.grants.Find(grant); {
	case l == nil:
	case l.held:
		// A faulty node has given the grant to another caller since the release began. Only a core that still tracks
		// that caller's copy can tell the two apart.
		l.known = l.tracked
	case v.Conn.SawFatal():
		l.known = false
	default:
		k.grants.Delete(grant)
	}
}

// add records that a caller received grant in the current event.
func (k *leases) add(v View, grant facts.MatchKey) {
	k.grants = facts.RemoveAll(k.grants, func(g *facts.Entry[lease]) bool { return g.Value.isOver(v) })
	end := v.Now().Add(facts.Millis(v.Event.Lease))
	*k.grants.Add(grant) = lease{end: end, held: true, tracked: true, known: true}
	k.unreleased++
	if k.unreleased > v.MaxHeld { // The core may have evicted a grant, and we cannot tell which.
		for i := range k.grants {
			if l := &k.grants[i].Value; l.held {
				l.tracked, k.forgotten = false, facts.Later(k.forgotten, l.end)
			}
		}
	}
	if v.Call.Overtaken { // The core took in the grant first, although the trace shows both replies before it.
		k.noteReply(v, grant)
	}
}

func (l *lease) isRunning(v View) bool { return !v.MayHavePassed(l.end, 0) }
func (l *lease) isOver(v View) bool    { return v.HasPassed(l.end, 0) && v.Reading >= v.Highest }

// first returns a grant whose lease matches, or nil.
func (k *leases) first(matches func(*lease) bool) *facts.Entry[lease] {
	return facts.First(k.grants, func(g *facts.Entry[lease]) bool { return matches(&g.Value) })
}

// held returns a grant whose holder Close must wait for, or nil.
func (k *leases) held(v View) *facts.Entry[lease] {
	return k.first(func(l *lease) bool { return l.held && l.tracked && l.isRunning(v) })
}

// mayBeHeld reports whether Close may wait for a grant's holder.
func (k *leases) mayBeHeld(v View) bool {
	return k.first(func(l *lease) bool { return l.held && !l.isOver(v) }) != nil
}

// left returns a lock that Close must report, or nil.
func (k *leases) left(v View) *facts.Entry[lease] {
	return k.first(func(l *lease) bool { return l.known && l.isRunning(v) })
}

// mayBeLeft reports whether Close may report a lock because of its lease.
func (k *leases) mayBeLeft(v View) bool {
	forgotten := lease{end: k.forgotten}
	return k.forgotten.Step != 0 && !forgotten.isOver(v) || k.first(func(l *lease) bool { return !l.isOver(v) }) != nil
}

func (k *leases) copyFrom(src *leases) {
	k.grants, k.unreleased, k.forgotten = append(k.grants[:0], src.grants...), src.unreleased, src.forgotten
}

func (k *leases) encode(e *facts.Encoder) {
	e.Timer(k.forgotten, 0)
	e.Uint(uint64(k.unreleased), uint64(len(k.grants)))
	for _, g := range k.grants {
		e.MatchKey(g.MatchKey)
		e.Bool(g.Value.held, g.Value.tracked, g.Value.known)
		e.Timer(g.Value.end, 0)
	}
}
