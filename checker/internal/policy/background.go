package policy

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// This file checks the releases that no call waits for: orphans' releases (rule lane-end), and background releases
// (rule release-again). The core must write each immediately, ahead of acquires, and an orphan's ahead of all other
// requests (rule order). It must resend the release on every new connection until a reply arrives or its time is over,
// and no longer.

// checkReleases checks the current event against the releases that the core must finish.
func checkReleases(v View, rs *releases) {
	switch e := v.Event; {
	case e.Kind == trace.FrameWritten && isRequest(e):
		checkRequest(v, rs)
	case e.Kind == trace.OutcomeReached && e.Outcome == trace.NotSent && v.Call != nil && v.Call.Release:
		if r := rs.find(v.Call.MatchKey); r != nil && r.mustGoOn(v) && !isRejected(v) && !hasStopped(v) {
			v.Fail(rule.ReleaseAgain, r.origin, "the release must go on, so it may still take effect; %s, and %s",
				r.text(), timeLeftText(v))
		}
	}
}

// checkRequest verifies that the request being written overtakes no release that must go first. If the request is a
// release, it must not be over, and an orphan's must fit into the lane.
func checkRequest(v View, rs *releases) {
	own := rs.find(facts.MatchKeyOf(v.Event))
	switch {
	case v.Event.Frame != wire.OpRelease:
	case own == nil:
		v.Fail(rule.ReleaseAgain, facts.RefOfKind(trace.OutcomeReached),
			"no call waits for this release, and any earlier one was answered, refused or out of time")
	case own.isOver(v) && !own.hasCall(v):
		v.Fail(own.rule(), own.origin,
			"the release went on %s after both its start and its lease's end, longer than %s",
			v.Lasted(own.latest), check.Limit("LaneTimeout", v.LaneTimeout))
	case !own.called:
		checkOrphanFits(v, own)
	}

	// The order comes second, because it does not explain a release that must not be written at all.
	if own == nil || own.called {
		goesFirst := func(r *release) bool { return (own == nil || !r.called) && r.isDue(v) }
		if r := facts.First(rs.entries, goesFirst); r != nil {
			v.Fail(rule.Order, r.origin,
				"the release of %s has no call, and must be written first", grantText(r.MatchKey))
		}
	}
}

func checkOrphanFits(v View, own *release) {
	v.Exercise(rule.LaneEnd)
	inFlight := 0
	for i := range v.Requests {
		if req := &v.Requests[i]; req.Conn == v.Event.Conn && req.Release && v.GrantOf(req.MatchKey).Orphaned {
			inFlight++
		}
	}
	if inFlight >= v.MaxLane && mustRead(v, v.Conn) {
		v.Fail(rule.LaneEnd, own.origin, "with this orphan, %d orphan releases are in flight, but MaxLane is %d",
			inFlight+1, v.MaxLane)
	}
}

// checkUnwritten reports the release, if any, that the core left unwritten on an idle connection.
func checkUnwritten(v View, r *release) {
	if r != nil {
		r.omit(v, "the core did not write its release immediately, although the connection is idle")
	}
}

// rule returns the rule that says how long the release goes on.
func (r *release) rule() rule.Invariant {
	if r.called {
		return rule.ReleaseAgain
	}
	return rule.LaneEnd
}

// text says why the core must release the grant on its own.
func (r *release) text() string {
	if r.called {
		return "a caller asked to release " + grantText(r.MatchKey)
	}
	return "no caller received " + grantText(r.MatchKey)
}

func (r *release) omit(v View, note string) {
	v.Omit(r.rule(), v.EventOf(&r.origin), facts.RefOfKind(trace.FrameWritten), "%s, and %s; %s", r.text(), note,
		timeLeftText(v))
}

func timeLeftText(v View) string {
	return "it may give up only " + check.Limit("LaneTimeout", v.LaneTimeout) + " after both that and the lease's end"
}
