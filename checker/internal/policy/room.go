package policy

import (
	"slices"

	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// room decides whether the core may be full for a call (rule own-capacity). It has room for MaxAcquires acquires and
// MaxReleases releases. It also reserves room for the releases of MaxHeld grants, so that a caller who holds a lock can
// always release it. The trace does not show the core's tables, so room errs in its favor: it overestimates the load,
// and relies on a reservation only if that surely stands.
type room struct {
	full     trace.OpID   `state:"scratch"` // the call of this step, if there may be no room for it
	reserved reservations `state:"unused: MaxHeld"`
}

type reservations struct {
	held   int           // an upper bound on the grants that callers got and have not begun to release
	grants []reservation // those whose reservations surely stand
	calls  []trace.OpID  // the open releases that use theirs
}

type reservation struct {
	grant facts.Name
	until facts.Moment // when the core may take the lease for over
}

// mayBeFull reports whether the core may refuse call, which it does in the step in which the call begins.
func (k *room) mayBeFull(call *facts.Call) bool { return k.full == call.Op }

func (k *room) observe(v View) {
	r := &k.reserved
	switch e := v.Event; e.Kind {
	case trace.AcquireCalled:
		if isOver(v, false, v.MaxAcquires) {
			k.full = e.Op
		}
	case trace.ReleaseCalled:
		if r.take(v) {
			r.calls = append(r.calls, e.Op)
		} else if isOver(v, true, v.MaxReleases+len(r.calls)) {
			k.full = e.Op
		}
	case trace.OutcomeReached:
		if i := slices.Index(r.calls, e.Op); i >= 0 {
			r.calls = slices.Delete(r.calls, i, i+1)
		}
	case trace.ReplyRead:
		if e.Frame == wire.OpGranted && v.Request != nil && !v.Request.Abandoned {
			r.add(v)
		}
	}
}

func (k *room) endStep() { k.full = 0 }

// isOver reports whether one more release, or one more acquire, may take the core beyond a limit. Its load is the open
// calls, and the requests whose callers have left.
func isOver(v View, release bool, limit int) bool {
	if len(v.Calls)+len(v.Requests) < limit {
		return false // This is the usual case, and takes no loop.
	}
	load := 0
	for i := range v.Calls {
		if v.Calls[i].Release == release {
			load++
		}
	}
	for i := range v.Requests {
		req := &v.Requests[i]
		if req.Release == release && req.Abandoned && (!release || v.GrantOf(req.Name).ReleaseCalled) {
			load++
		}
	}
	return load >= limit
}

// add reserves room for the grant that is being delivered to a caller. If that is one grant too many, the core may drop
// the reservation of any of its grants. A grant keeps its place until the end of its release.
func (r *reservations) add(v View) {
	r.held++
	if isOver(v, true, v.MaxHeld-r.held+1) {
		r.grants = r.grants[:0]
		return
	}
	// The lease counts from the reading at the write, and not from the highest reading so far, because the core need
	// not have seen what its clock showed just before it was set back.
	until := v.Request.WrittenAt.Add(v.Request.Lease)
	r.grants = append(r.grants, reservation{facts.ReleaseOf(v.Event), until})
}

// take uses up the reservation for the release that is being called, and reports whether that surely has one.
func (r *reservations) take(v View) bool {
	name := facts.ReleaseOf(v.Event)
	if g := v.GrantOf(name); g.ReleaseCalled || g.Forged {
		return false // Several callers may hold a forged grant, so it goes on counting as held.
	}
	r.held--
	own := facts.First(r.grants, func(own *reservation) bool { return own.grant == name })
	if own == nil {
		return false
	}
	stands := !v.MayHavePassed(own.until, 0)
	r.grants = facts.Remove(r.grants, own)
	return stands
}

func (k *room) copyFrom(src *room) {
	k.full = src.full
	k.reserved.held = src.reserved.held
	k.reserved.grants = append(k.reserved.grants[:0], src.reserved.grants...)
	k.reserved.calls = append(k.reserved.calls[:0], src.reserved.calls...)
}
