package main

import (
	"slices"

	"ticketing/client/demux"
)

// A releaseTracker determines whether Close gave up on a lock that it should have released. The core reports this in
// Effect.Unreleased, but the tracker works it out independently by watching calls and their results.
//
// The tracker cannot follow orphaned grants, which belong to no call. When orphans are possible, it falls back on
// Effect.Unreleased. This is safe because core-only simulations verify that field.
type releaseTracker struct {
	calls    map[demux.OpID]demux.Input // the acquires and releases that the core has not completed
	promised map[grantID]bool           // grants that Do has yet to release
	failed   map[grantID]bool           // grants whose release failed during Close, with no reply since

	closing, closed bool
	orphans         bool // the release lane was non-empty at some point during Close
	unsure          bool // a grant missing from promised and failed may still need a release
	reported        bool // the core reported a nonzero Effect.Unreleased
}

func newReleaseTracker() releaseTracker {
	return releaseTracker{calls: map[demux.OpID]demux.Input{}, promised: map[grantID]bool{}, failed: map[grantID]bool{}}
}

// abandoned reports whether Close abandoned a required release. Call it only after Close returns.
func (t *releaseTracker) abandoned() bool {
	// The lane may have released a grant that a caller failed to release.
	failed := len(t.failed) > 0 && !t.orphans
	return failed || len(t.promised) > 0 || (t.orphans || t.unsure) && t.reported
}

// step updates the tracker with one step of the core.
func (t *releaseTracker) step(core *demux.Machine, in *demux.Input, effects []demux.Effect) {
	if t.closed {
		return
	}
	switch in.Kind {
	case demux.InputAcquire, demux.InputRelease:
		t.calls[in.Op] = *in
	case demux.InputClose:
		t.closing = true
	case demux.InputReceived:
		// A single step can add a grant to the release lane and then discard the lane, so assume there was an orphan.
		closes := func(e demux.Effect) bool { return e.Kind == demux.EffectClose }
		t.orphans = t.orphans || t.closing && slices.ContainsFunc(effects, closes)
	default:
	}
	// Before Close, track only the release lane's current state. During Close, the flag stays set.
	t.orphans = t.orphans && t.closing || core.Sizes().Lane > 0

	for i := range effects {
		if e := &effects[i]; e.Kind == demux.EffectComplete {
			t.complete(e, in)
		}
	}
}

// complete records a call's result. It also takes the input that caused the core to produce the result.
func (t *releaseTracker) complete(e *demux.Effect, in *demux.Input) {
	call := t.calls[e.Op]
	delete(t.calls, e.Op)
	grant := grantID{call.Key, call.Token}

	switch {
	case e.Outcome == demux.Closed:
		t.closed, t.reported = true, e.Unreleased > 0
	case e.Outcome == demux.Granted && call.Promised:
		grant.token = e.Token
		// A faulty node can give the same grant to two Do calls. If that happens, the tracker cannot tell which call a
		// later release belongs to.
		t.unsure = t.unsure || t.promised[grant]
		t.promised[grant] = true
	case call.Kind != demux.InputRelease: // No other result of an acquire concerns Close.
	case endsGrant(e.Outcome):
		delete(t.promised, grant)
		delete(t.failed, grant)
	case !t.closing:
		if call.Promised {
			delete(t.promised, grant)
		}
	case e.Cause == demux.CauseClosed && e.Op == in.Op:
		t.unsure = true // if the release arrived after draining finished, Close was not required to send it
	default:
		t.failed[grant] = true
	}
}
