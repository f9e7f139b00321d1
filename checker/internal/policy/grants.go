package policy

import (
	"ticketing/checker/internal/facts"
	"ticketing/client/demux"
	"ticketing/client/wire"
	"ticketing/model/trace"
)

// grants records what the core must still do for its grants. Checks only read it, and like the facts, it changes only
// after every check has seen the event.
//
// A grant has no single state, because its three records begin and end independently. A release can outlast the lease,
// a lease can outlast a dropped release, and a promise can outlast both.
type grants struct {
	leases   leases
	promises promises
	releases releases
}

// record applies the current event.
func (k *grants) record(v View) {
	k.releases.followRequests(v)
	switch e, call := v.Event, v.Call; {
	case v.Orphan != nil:
		k.leases.addOrphan(v, v.Orphan)
		k.releases.addOrphan(v, v.Orphan)
	case e.Kind == trace.OutcomeReached && call != nil && e.Outcome == trace.Granted:
		k.leases.add(v, call.GrantKey(e.Token))
		if call.Promised {
			k.promises.add(call, call.GrantKey(e.Token))
		}
	case e.Kind == trace.ReleaseCalled:
		earliest, latest := k.leases.beginRelease(v, facts.ReleaseOf(e))
		k.releases.addCall(v, earliest, latest)
		if e.Promised {
			k.promises.end(facts.ReleaseOf(e))
		}
	case v.IsAnswer(e):
		k.recordReply(v)
	case e.Kind == trace.OutcomeReached && call != nil && call.Release && e.Outcome == trace.NotSent:
		k.releases.noteNotSent(v)
	case e.Kind == trace.CloseCalled:
		k.releases.exemptExpired(v)
	case mayMissInput(v):
		k.releases.doubtInput(v)
	}
}

// recordReply applies the reply to a request.
func (k *grants) recordReply(v View) {
	k.releases.noteReply(v)
	if frame := v.Event.Frame; frame != wire.OpReleased && frame != wire.OpNotFound {
		return
	}

	grant := v.Request.MatchKey
	k.leases.noteReply(v, grant)
	if !v.Conn.SawFatal() && k.releases.findOrphan(grant) == nil {
		k.promises.end(grant)
	}
}

func (k *grants) copyFrom(src *grants) {
	k.leases.copyFrom(&src.leases)
	k.promises.copyFrom(&src.promises)
	k.releases.copyFrom(&src.releases)
}

func (k *grants) encode(e *facts.Encoder, o *demux.Options) {
	k.leases.encode(e)
	k.promises.encode(e)
	k.releases.encode(e, o)
}
