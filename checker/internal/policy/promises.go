package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// promises tracks the grants that callers have promised to release, as client.Do does (rule shut-down). Close must wait
// for each promise, accept releases in the meantime, and report a promise that was not kept in time. A promise ends
// when its release is called, or when any caller's release of the grant gets a reply. The release of a forged copy, as
// an orphan, does not end it.
type promises struct {
	// grants holds the outstanding promises. The value is false if a faulty node gave the grant to two callers, and we
	// cannot tell whether the other caller's release has ended the promise. Close may then wait, but does not have to.
	grants facts.Table[bool]
	// awaited is the release called in this step, if Close had to wait for a promise or a holder at the time.
	awaited trace.OpID `state:"scratch"`
}

// outstanding returns a grant whose release Close must wait for, or nil.
func (k *promises) outstanding() *facts.Entry[bool] {
	return facts.First(k.grants, func(g *facts.Entry[bool]) bool { return g.Value })
}

func (k *promises) observe(v View, l *leases, releases *lane) {
	switch e, call := v.Event, v.Call; {
	case e.Kind == trace.ReleaseCalled:
		if v.Shutdown.Called && (k.outstanding() != nil || l.held(v) != nil) {
			k.awaited = e.Op
		}
		if e.Promised {
			k.end(facts.ReleaseOf(e))
		}
	case v.IsAnswer(e) && v.Request.Release && !v.Conn.SawFatal():
		if o := releases.find(v.Request.MatchKey); o == nil || o.called {
			k.end(v.Request.MatchKey)
		}
	case e.Kind != trace.OutcomeReached || call == nil:
	case e.Outcome == trace.Granted && call.Promised:
		isFirst := k.grants.Find(call.GrantKey(e.Token)) == nil
		*k.grants.Add(call.GrantKey(e.Token)) = isFirst && !call.Overtaken
	case e.Op == k.awaited && e.Cause == trace.CauseClosed && !hasStopped(v):
		v.Fail(rule.ShutDown, call.Called,
			"this call came while Close was waiting for a lock's holder; Close began %s, and its limit is %s",
			v.Ago(v.Shutdown.CalledAt), limitText(v, drainLimit(v)))
	}
}

// end ends the promise to release grant, unless the grant may have more than one promise.
func (k *promises) end(grant facts.MatchKey) {
	if unique := k.grants.Find(grant); unique != nil && *unique {
		k.grants.Delete(grant)
	}
}

func (k *promises) endStep() { k.awaited = 0 }

func (k *promises) copyFrom(src *promises) {
	k.grants = append(k.grants[:0], src.grants...)
	k.awaited = src.awaited
}

func (k *promises) encode(e *facts.Encoder) {
	e.Uints(uint64(len(k.grants)))
	for _, g := range k.grants {
		e.MatchKey(g.MatchKey)
		e.Flags(g.Value)
	}
}
