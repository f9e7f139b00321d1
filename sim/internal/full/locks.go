package main

import (
	"fmt"
	"slices"
	"time"

	"ticketing/client/demux"
)

// A ledger records what became of every lock that the client has known, so that we can tell which ones Close must wait
// for and report. It sees which request each reply ends, which the trace does not show once a client has had twins. All
// times are on the core's clock.
type ledger struct {
	options *demux.Options
	locks   map[grantID]*lock
	orphans []grantID // the release lane after the latest step

	grants    int        // number of grants given to callers
	untracked int        // grants up to this number may have been evicted because of MaxHeld
	lastEnd   demux.Time // the latest end of any grant's lease

	// An orphan that never enters the lane is invisible to us. One may count for Close until unseenUntil.
	unseenUntil demux.Time
	longest     demux.Time // the longest lease requested
}

// A lock is the history of one grant.
type lock struct {
	grants   int        // how often callers received the grant; more than once only if a node is faulty
	number   int        // the value of ledger.grants at the latest of those times
	leaseEnd demux.Time // the earliest end among those leases, any of which the client may take for the true one

	heldUntil demux.Time // the end of the lease, or 0 once a release was requested
	promises  int        // calls to Do that have yet to release the lock
	asked     demux.Time // when the first release began, or demux.Never

	reply     *demux.Effect // the first reply to a caller's release, or nil
	replyStep *step         // the step of the latest reply, which may end several calls
	mayBeOver bool          // some release may have been answered

	// Close must report a release that was dropped until mustUntil, and may report it until mayUntil.
	mustUntil, mayUntil demux.Time
}

// A step describes the core's step in progress.
type step struct {
	now      demux.Time
	in       *demux.Input
	effects  []demux.Effect
	before   demux.Sizes
	timerDue bool // a timer may have fired after the input was handled
	closing  bool // the core has received InputClose

	refused demux.OpID // the input's operation, if it is a release that came too late for the shutdown
}

// lock returns the history of a grant.
func (l *ledger) lock(id grantID) *lock {
	if l.locks[id] == nil {
		l.locks[id] = &lock{asked: demux.Never}
	}
	return l.locks[id]
}

func fromMillis(n uint32) demux.Time { return demux.Time(n) * demux.Time(time.Millisecond) }

// grant records that a caller received a grant. promised is true if the caller is Do.
func (l *ledger) grant(s *step, id grantID, lease uint32, promised bool) {
	k := l.lock(id)
	l.grants++
	k.grants++
	k.mayUntil = max(k.mayUntil, k.heldUntil) // An earlier copy may have gone untracked, and have the longer lease.
	k.number, k.heldUntil = l.grants, s.now+fromMillis(lease)
	l.lastEnd = max(l.lastEnd, k.heldUntil)
	if k.grants == 1 || k.heldUntil < k.leaseEnd {
		k.leaseEnd = k.heldUntil
	}
	if promised {
		k.promises++
	}

	// Which grant goes untracked is up to the client.
	if s.before.Held+countGrants(s.effects) > l.options.MaxHeld {
		l.untracked = l.grants
	}
}

func countGrants(effects []demux.Effect) (n int) {
	for i := range effects {
		if effects[i].Outcome == demux.Granted {
			n++
		}
	}
	return n
}

// release records that the step's input asks for the release of a grant.
func (l *ledger) release(s *step, id grantID) {
	k := l.lock(id)
	k.heldUntil, k.asked = 0, min(k.asked, s.now)
	if s.in.Promised {
		k.promises = max(0, k.promises-1)
	}
}

// answer records the reply to a caller's release.
func (l *ledger) answer(s *step, id grantID, e *demux.Effect) {
	k := l.lock(id)
	if k.reply == nil {
		k.reply = new(*e)
	}
	if k.replyStep != s {
		k.promises = max(0, k.promises-1)
	}
	k.replyStep, k.mayBeOver, k.mayUntil = s, true, 0
}

// replyTo returns the reply that has ended a grant, or nil. It also returns nil if several callers received the grant,
// because each of them has a Grant of its own, and we cannot tell which one the reply has reached.
func (l *ledger) replyTo(id grantID) *demux.Effect {
	if k := l.lock(id); k.grants == 1 {
		return k.reply
	}
	return nil
}

// drop records that a release was given up. If Close was to finish it, it counts even after its lease.
func (l *ledger) drop(s *step, id grantID) {
	k := l.lock(id)
	if s.closing {
		k.mustUntil, k.mayUntil = demux.Never, demux.Never
		return
	}
	// The client no longer knows the lease of a grant that it does not track, and may assume that of any other grant.
	k.mustUntil, k.mayUntil = k.leaseEnd, l.lastEnd
}

// followLane compares the release lane with the previous step's, and returns the orphans that were certainly dropped.
func (l *ledger) followLane(s *step, core *demux.Machine) (dropped []grantID) {
	before := l.orphans
	l.orphans = nil
	added := 0
	core.Orphans(func(key string, token uint64) {
		id := grantID{key, token}
		l.orphans = append(l.orphans, id)
		if i := slices.Index(before, id); i >= 0 {
			before = slices.Delete(before, i, i+1)
		} else {
			l.lock(id).asked = min(l.lock(id).asked, s.now)
			added++
		}
	})

	if s.in.Kind != demux.InputReceived {
		return before
	}
	if s.before.Lane+added >= l.options.MaxLane || s.closing && s.timerDue {
		l.unseenUntil = s.now + l.longest
		if s.closing {
			l.unseenUntil = demux.Never
		}
	}
	for _, id := range before {
		l.endOrphan(s, l.lock(id))
	}
	return nil
}

// endOrphan records that an orphan left the lane when bytes arrived. It was answered, unless it expired with a timer or
// a lost connection in the same step.
func (l *ledger) endOrphan(s *step, k *lock) {
	isLoss := func(e demux.Effect) bool { return e.Kind == demux.EffectClose && e.Reason != demux.ReasonShut }
	k.mayBeOver = true
	switch {
	case !s.timerDue && !slices.ContainsFunc(s.effects, isLoss):
		k.mayUntil = 0
	case s.closing:
		k.mayUntil = demux.Never
	}
}

// left returns the locks that Close must report if it ends now, and all those that it may report.
func (l *ledger) left(now demux.Time) (must, may []string) {
	for id, k := range l.locks {
		name := fmt.Sprintf("%q with token %d", id.key, id.token)
		if k.promises > 0 || l.isHeld(k, now) || k.mustUntil > now && !k.mayBeOver {
			must = append(must, name)
		}
		if k.promises > 0 || k.heldUntil > now || k.mayUntil > now {
			may = append(may, name)
		}
	}
	slices.Sort(must)
	slices.Sort(may)
	return must, may
}

// isHeld reports whether the client must know that a caller holds k, and that its lease may be running.
func (l *ledger) isHeld(k *lock, now demux.Time) bool {
	return k.heldUntil > now && k.number > l.untracked
}
