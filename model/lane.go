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

// allowsLaneRelease reports whether a client-initiated release is allowed at the given instant. It is allowed only if
// the caller never received the grant or has already asked to release it.
//
// Otherwise, the caller still believes it holds the lock, so the model ignores the release. Another grant during the
// lease would violate mutual exclusion, even if the server had freed the lock.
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
