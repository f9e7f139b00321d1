package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// undone requires Close to say whether it has given up a release that it owed (rule shut-down). That follows from the
// trace: a release has failed since Close was called, or an orphan has been in the lane since then, and no release of
// the same grant has got a reply afterwards.
type undone struct {
	// grants has those for which Close may have owed a release, and has got no reply. A true value means surely.
	grants facts.Table[bool]
	// copied says that an orphan has come twice, so the core may have given up one copy and released the other.
	copied bool
}

// observe has to see an event before the lane does.
func (k *undone) observe(v View, l *lane) {
	e, call := v.Event, v.Call
	if e.Kind == trace.CloseCalled {
		// An orphan that has expired before Close is not owed, and the lane may not have forgotten it yet.
		for i := range l.orphans {
			o := &l.orphans[i]
			o.required = o.required && (!v.MayHavePassed(o.arrivedAt, v.LaneTimeout) || v.IsInFlight(o.Name))
		}
	}
	if !v.Shutdown.Called {
		return
	}
	if o, ok := v.OrphanOf(e); ok && k.grants.Find(o.Name) != nil {
		k.copied = true
	}

	switch {
	case e.Kind == trace.ReplyRead && v.Request != nil && v.Request.Release && !v.Conn.SawFatal():
		k.grants.Delete(v.Request.Name)
	case e.Kind != trace.OutcomeReached:
	case e.Op == trace.CloseOp:
		k.followLane(v, l)
		k.checkClose(v)
	case call != nil && call.Release && (e.Outcome == trace.NotSent || e.Outcome == trace.Indeterminate):
		// A release that is called when the draining is over is refused at once, and is not owed.
		tooLate := e.Cause == trace.CauseClosed && call.Start.Step == v.Step
		surely := k.grants.Add(call.Name)
		*surely = *surely || !tooLate
	}
}

// followLane adds the orphans that have no reply. It has to run before the lane forgets those that have left it.
func (k *undone) followLane(v View, l *lane) {
	if !v.Shutdown.Called {
		return
	}
	for i := range l.orphans {
		if o := &l.orphans[i]; o.settledIn == 0 {
			*k.grants.Add(o.Name) = o.required
		}
	}
}

// checkClose compares what Close returns in the current event with the grants that are left.
func (k *undone) checkClose(v View) {
	left := facts.First(k.grants, func(g *facts.Entry[bool]) bool { return g.Value })
	switch reported := v.Event.Cause == trace.CauseUnreleased; {
	case !reported && left != nil:
		v.Fail(rule.ShutDown, facts.MarkOfKind(trace.CloseCalled),
			"it reports no error, but it owed the release of token %s of lock %s, and has got no reply to it",
			trace.NumberText(left.ID), trace.KeyText(int16(max(left.Key, trace.None))))
	case reported && len(k.grants) == 0 && !k.copied:
		v.Fail(rule.ShutDown, facts.MarkOfKind(trace.ReplyRead),
			"it reports a release as given up, but it has got a reply for every grant that it owed one")
	}
}

func (k *undone) copyFrom(src *undone) {
	k.grants = append(k.grants[:0], src.grants...)
	k.copied = src.copied
}

func (k *undone) encode(e *facts.Encoder) {
	if !e.Shutdown.Called || e.Shutdown.Returned {
		return
	}
	e.Flags(k.copied)
	e.Uints(uint64(len(k.grants)))
	for _, g := range k.grants {
		e.Name(g.Name)
		e.Flags(g.Value)
	}
}
