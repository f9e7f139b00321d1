package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file adds callers' releases to the lane's checks, because each must outlive its calls (rule release-again).

// addCall records the release that the current event asks for. It must run before leases.observe.
func (k *lane) addCall(v View, l *leases) {
	grant := facts.ReleaseOf(v.Event)
	earliest, latest := l.endOf(v, grant)

	switch o := k.find(grant); {
	case o == nil:
		k.entries = append(k.entries, entry{
			MatchKey: grant, called: true, required: true, origin: facts.RefTo(v.Event), addedIn: v.Step,
			earliest: facts.Later(earliest, v.Now()), latest: facts.Later(latest, v.Now()),
		})
	case o.mustGoOn(v):
		o.latest = facts.Later(o.latest, latest)
	default: // The call joins the earlier request or, if that one has ended, begins another.
		o.called, o.required, o.latest = true, false, facts.Later(o.latest, facts.Later(latest, v.Now()))
	}
}

// checkReturn verifies that a call does not report NotSent if its release must go on. A rejected call starts none.
func (k *lane) checkReturn(v View) {
	e, o := v.Event, k.find(v.Call.MatchKey)
	if e.Outcome != trace.NotSent || o == nil {
		return
	}

	isRejected := v.Call.Start.Step == v.Step && e.Cause == trace.CauseClosed
	switch {
	case isRejected && o.addedIn < v.Step:
		return
	case !isRejected && o.mustGoOn(v) && !hasStopped(v):
		v.Fail(rule.ReleaseAgain, o.origin, "the release must go on, so it may still take effect; %s, and %s",
			o.text(), timeLeftText(v))
	}
	o.required = false
	if isRejected {
		k.entries = facts.Remove(k.entries, o)
	}
}
