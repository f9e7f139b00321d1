package policy

import (
	"fmt"
	"slices"

	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// capacity determines whether the core may reject a call because it is full (rule own-capacity). The core accepts up to
// MaxAcquires acquires and MaxReleases releases. It also reserves release capacity for up to MaxHeld grants, so that a
// caller holding a lock can always release it.
//
// The trace does not show the core's tables, so this check gives the core the benefit of the doubt: it overestimates
// the load and counts only reservations that are definitely valid.
type capacity struct {
	full     trace.OpID `state:"scratch"` // the call started in this step, if the core may be too full for it
	reserved reservations
}

type reservations struct {
	held   int           // upper bound on the grants that callers hold and have not started releasing
	grants []reservation // reservations that are definitely valid
	calls  []trace.OpID  // open Release calls that are using a reservation
}

type reservation struct {
	grant facts.MatchKey
	until facts.Moment // when the core may consider the lease expired
}

// mayBeFull reports whether the core may reject the given call for lack of capacity. Such a rejection must be
// immediate, so the result is false for calls that started in an earlier step.
func (k *capacity) mayBeFull(call *facts.Call) bool { return k.full == call.Op }

func (k *capacity) observe(v View) {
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

// endStep verifies that the core did not accept a call beyond its capacity.
func (k *capacity) endStep(v View) {
	if call := v.FindCall(k.full); call != nil && !call.Release {
		checkAcquireFits(v, call)
	}
	k.full = 0
}

// checkAcquireFits reports an accepted acquire that exceeds MaxAcquires. Unlike isOver, it underestimates the load.
func checkAcquireFits(v View, call *facts.Call) {
	load := 0
	for _, call := range v.Calls {
		if !call.Release {
			load++
		}
	}
	for i := range v.Requests {
		if req := &v.Requests[i]; !req.Release && req.Abandoned && mustRead(v, v.FindConn(req.Conn)) {
			load++
		}
	}
	if load > v.MaxAcquires {
		v.Omit(rule.OwnCapacity, v.EventOf(&call.Called), call.Called,
			"the core accepted the call and now has %d acquires, but MaxAcquires is %d", load, v.MaxAcquires)
	}
}

// isOver reports whether one more call could put the core over the given limit; see loadOf.
func isOver(v View, release bool, limit int) bool {
	if len(v.Calls)+len(v.Requests) < limit {
		return false // Fast path: loadOf cannot exceed the total number of calls and requests.
	}
	return loadOf(v, release) >= limit
}

// loadOf returns an upper bound on the core's releases if release is true, and on its acquires otherwise. It counts
// open calls, and unanswered acquires whose callers gave up.
func loadOf(v View, release bool) (load int) {
	for _, call := range v.Calls {
		if call.Release == release {
			load++
		}
	}
	for i := range v.Requests {
		if req := &v.Requests[i]; !release && !req.Release && req.Abandoned {
			load++
		}
	}
	return load
}

// roomText explains why the core has capacity for call, which is open.
func (k *capacity) roomText(v View, call *facts.Call) string {
	switch {
	case call.Start.Step != v.Step:
		return "the core accepted the call " + v.Ago(call.Start) + ", so it had capacity for it"
	case slices.Contains(k.reserved.calls, call.Op):
		return fmt.Sprintf("the call's grant reserved capacity for it: the number of other held grants is at most "+
			"%d, and MaxHeld is %d", k.reserved.held, v.MaxHeld)
	case call.Release:
		return fmt.Sprintf("with this call, the number of releases without a reservation is at most %d, and "+
			"MaxReleases is %d", loadOf(v, true)-len(k.reserved.calls), v.MaxReleases)
	}
	return fmt.Sprintf("with this call, the number of acquires is at most %d, and MaxAcquires is %d",
		loadOf(v, false), v.MaxAcquires)
}

// add records that the core reserved capacity to release a new grant. If there are more than MaxHeld reservations, the
// core may evict one. We cannot tell which, so we forget them all.
func (r *reservations) add(v View) {
	r.held++
	if isOver(v, true, v.MaxHeld-r.held+1) {
		r.grants = r.grants[:0]
		return
	}
	// Measure the lease from when the request was written. Don't use v.Highest: after a backward clock jump it may be
	// ahead of the core's clock, and the reservation would last too long.
	until := v.Request.WrittenAt.Add(v.Request.Lease)
	r.grants = append(r.grants, reservation{facts.ReleaseOf(v.Event), until})
}

// has reports whether grant's reservation is definitely valid.
func (r *reservations) has(grant facts.MatchKey) bool {
	return facts.Any(r.grants, func(own *reservation) bool { return own.grant == grant })
}

// take consumes the reservation for the current Release call and reports whether it was definitely still valid.
func (r *reservations) take(v View) bool {
	grant := facts.ReleaseOf(v.Event)
	if g := v.GrantOf(grant); g.ReleaseCalled || g.Forged {
		return false // Several callers may hold a forged grant, so keep counting it as held.
	}
	r.held--
	own := facts.First(r.grants, func(own *reservation) bool { return own.grant == grant })
	if own == nil {
		return false
	}
	valid := !v.MayHavePassed(own.until, 0)
	r.grants = facts.Remove(r.grants, own)
	return valid
}

func (k *capacity) copyFrom(src *capacity) {
	k.full = src.full
	k.reserved.held = src.reserved.held
	k.reserved.grants = append(k.reserved.grants[:0], src.reserved.grants...)
	k.reserved.calls = append(k.reserved.calls[:0], src.reserved.calls...)
}

func (k *capacity) encode(e *facts.Encoder) {
	r := &k.reserved
	e.Uints(uint64(r.held), uint64(len(r.grants)), uint64(len(r.calls)))
	for _, own := range r.grants {
		e.MatchKey(own.grant)
		e.Timer(own.until, 0)
	}
	for _, op := range r.calls {
		e.Uints(uint64(op))
	}
}
