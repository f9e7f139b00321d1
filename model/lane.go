package model

// A grantID identifies a grant. It includes the key because a faulty server can grant one token on several keys.
type grantID struct {
	token uint64
	key   int32
}

func grantOf(op *Op) grantID { return grantID{token: op.Token, key: op.Key} }

// A grantUse summarizes what callers did with a grant.
type grantUse struct {
	recorded      bool  // the history contains an acquire with this token
	delivered     bool  // the acquire returned Granted to its caller
	releaseCalled Stamp // when a caller first asked to release the grant, successfully or not, or Never
}

// allowsLaneRelease reports whether the client may release the grant on its own at the given instant. The client may do
// so only if no caller relies on the grant: either the caller never received the grant, or the caller has already asked
// to release it.
//
// The model ignores a release that is not allowed. The server may have freed the lock, but the caller still acts as the
// holder, so granting the lock again during the lease violates mutual exclusion.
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
