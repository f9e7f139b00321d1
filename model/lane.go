package model

// A grantID identifies a grant. It includes the key because a faulty server can grant one token on several keys.
type grantID struct {
	token uint64
	key   int32
}

func grantOf(op *Op) grantID { return grantID{token: op.Token, key: op.Key} }

// A grantUse summarizes what callers did with a grant.
type grantUse struct {
	recorded      bool  // some acquire carries the token
	delivered     bool  // that acquire returned Granted to its caller
	releaseCalled Stamp // when a caller first asked to release the grant, whatever came of it; Never if none did
}

// allowsLaneRelease reports whether a release that the client starts on its own, at the given instant, may end the
// grant. It may only if no caller relies on the grant: either the grant was never delivered, or its caller has already
// asked to release it.
//
// Any other lane release is unrequested, and the model gives it no effect. The server may well have freed the lock, but
// the caller still believes that it holds it, so a second grant within the lease violates mutual exclusion.
func (u grantUse) allowsLaneRelease(at Stamp) bool {
	return !u.delivered || u.releaseCalled.Before(at)
}

// laneGrants returns a summary of each grant that has a lane release.
func (h *History) laneGrants() map[grantID]grantUse {
	grants := map[grantID]grantUse{}
	for i := range h.Ops {
		if op := &h.Ops[i]; op.Lane {
			grants[grantOf(op)] = grantUse{releaseCalled: Never}
		}
	}

	for i := range h.Ops {
		op := &h.Ops[i]
		use, ok := grants[grantOf(op)]
		if !ok || op.Lane {
			continue
		}
		if op.Kind == Acquire {
			use.recorded = true
			use.delivered = use.delivered || op.Outcome == Granted
		} else {
			use.releaseCalled = use.releaseCalled.Earlier(op.Call)
		}
		grants[grantOf(op)] = use
	}
	return grants
}
