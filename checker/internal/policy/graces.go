package policy

import (
	"slices"

	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// graces tracks the cancelled acquires that still await their replies on the current connection (rule cancel-grace).
// The core must write no acquire meanwhile, and close the connection after CancelGrace. findReasons does not let it
// close sooner.
type graces struct {
	open []grace
}

type grace struct {
	facts.MatchKey
	at      facts.Moment
	certain bool           // no timeout raced with the cancellation; after a timeout, the core ignores it
	cancel  facts.EventRef `state:"report"`
}

func (k *graces) observe(v View) {
	switch e, call := v.Event, v.Call; {
	case v.CancelGrace == 0 || v.Shutdown.Called:
	case e.Kind == trace.CloseCalled, v.GoesDown(e):
		k.open = k.open[:0]
	case e.Kind == trace.CancelCalled && call != nil && !call.Release && !call.Cancelled:
		if conn := current(v); conn != nil && call.WaitsOn(conn.ID) {
			v.Exercise(rule.CancelGrace)
			k.open = append(k.open, grace{call.MatchKey, v.Now(), !mayHaveTimedOut(v, call), facts.RefTo(e)})
		}
	case v.IsAnswer(e):
		k.open = slices.DeleteFunc(k.open, func(g grace) bool { return g.MatchKey == v.Request.MatchKey })
	case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
		if g := k.firstCertain(); g != nil {
			v.Fail(rule.CancelGrace, g.cancel, "an acquire that was cancelled %s is still unanswered, so the "+
				"connection may be about to close", v.Ago(g.at))
		}
		k.open = k.open[:0] // The core has evidently ignored these cancellations.
	}
}

func (k *graces) firstCertain() *grace {
	return facts.First(k.open, func(g *grace) bool { return g.certain })
}

// mayHoldBack reports whether the core may delay call's request.
func (k *graces) mayHoldBack(call *facts.Call) bool { return !call.Release && len(k.open) > 0 }

// mayBeOver reports whether a cancelled acquire may have used up its grace.
func (k *graces) mayBeOver(v View) bool {
	return facts.Any(k.open, func(g *grace) bool { return v.MayHavePassed(g.at, v.CancelGrace) })
}

// checkTimers reports a connection that outlasts a grace.
func (k *graces) checkTimers(v View) {
	isOver := func(g grace) bool { return v.HasPassed(g.at, v.CancelGrace) }
	if g := k.firstCertain(); g != nil && isOver(*g) {
		failKept(v, rule.CancelGrace, &g.cancel, "the cancelled acquire went unanswered "+v.Lasted(g.at),
			check.Limit("CancelGrace", v.CancelGrace))
	}
	k.open = slices.DeleteFunc(k.open, isOver)
}

func (k *graces) copyFrom(src *graces) { k.open = append(k.open[:0], src.open...) }

func (k *graces) encode(e *facts.Encoder, o *demux.Options) {
	e.Uints(uint64(len(k.open)))
	for i := range k.open {
		g := &k.open[i]
		e.MatchKey(g.MatchKey)
		e.Flags(g.certain)
		e.Timer(g.at, o.CancelGrace)
	}
}
