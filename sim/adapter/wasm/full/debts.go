package main

import (
	"slices"

	"ticketing/client/demux"
)

// debts works out whether Close has given up a release that it owed. It goes by the calls that the core gets and by
// their results, and does not believe the core's count in Effect.Undone.
//
// Those do not show what has become of an orphan. If there has been one, an error that only the count explains is
// accepted too. The policy checks that count against the trace whenever the core is simulated alone.
type debts struct {
	calls    map[demux.OpID]demux.Input // the acquires and releases that the core has not completed
	promised map[grantID]bool           // the grants of Do whose release is still to come
	failed   map[grantID]bool           // those whose release has failed since Close, and has had no reply since

	closing, closed bool
	orphans         bool // the lane has had an entry since Close
	unsure          bool // a grant may be owed that is in neither set
	reported        bool // the core's count is not 0
}

func newDebts() debts {
	return debts{calls: map[demux.OpID]demux.Input{}, promised: map[grantID]bool{}, failed: map[grantID]bool{}}
}

// unpaid reports whether Close, which has returned, has given up a release that it owed.
func (d *debts) unpaid() bool {
	return len(d.promised)+len(d.failed) > 0 || (d.orphans || d.unsure) && d.reported
}

// step takes in a step of the core.
func (d *debts) step(core *demux.Machine, in *demux.Input, effects []demux.Effect) {
	if d.closed {
		return
	}
	switch in.Kind {
	case demux.InputAcquire, demux.InputRelease:
		d.calls[in.Op] = *in
	case demux.InputClose:
		d.closing = true
	case demux.InputReceived:
		// A grant may enter the lane, and be given up with it in the same step.
		closes := func(e demux.Effect) bool { return e.Kind == demux.EffectClose }
		d.orphans = d.orphans || d.closing && slices.ContainsFunc(effects, closes)
	default:
	}
	// Before Close, only the present lane matters.
	d.orphans = d.orphans && d.closing || core.Sizes().Lane > 0

	for i := range effects {
		if e := &effects[i]; e.Kind == demux.EffectComplete {
			d.complete(e, in)
		}
	}
}

// complete takes in the result e of a call, in the step with the input in.
func (d *debts) complete(e *demux.Effect, in *demux.Input) {
	call := d.calls[e.Op]
	delete(d.calls, e.Op)
	grant := grantID{call.Key, call.Token}

	switch {
	case e.Outcome == demux.Closed:
		d.closed, d.reported = true, e.Undone > 0
	case e.Outcome == demux.Granted && call.Promised:
		grant.token = e.Token
		// A faulty node can give one grant to two calls of Do. It is then open which of them a release belongs to.
		d.unsure = d.unsure || d.promised[grant]
		d.promised[grant] = true
	case call.Kind != demux.InputRelease:
	case e.Outcome == demux.Released || e.Outcome == demux.NotFound:
		delete(d.promised, grant)
		delete(d.failed, grant)
	case !d.closing && call.Promised:
		delete(d.promised, grant)
	case !d.closing:
	case e.Cause == demux.CauseClosed && e.Op == in.Op:
		d.unsure = true // It may have come when the draining was over, and then it was not owed.
	default:
		d.failed[grant] = true
	}
}
