package timeline

import (
	"cmp"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// A lifecycle groups the events of one acquire or one grant. For an acquire, these are the call, its frames, the
// server's commits, the replies and the outcome. For a grant, they are the events that carry its token and the calls
// that release it.
type lifecycle struct {
	ended      bool // the acquire has returned, or the server has freed the lock
	implicated bool // the acquire or grant is involved in the violation
}

// lifecycles holds the acquire and grant lifecycles that an event belongs to. Either may be nil. A commit, reply or
// outcome that grants a lock belongs to both, which links the acquire to its grant.
type lifecycles struct{ acquire, grant *lifecycle }

func (l lifecycles) implicated() bool {
	return l.acquire != nil && l.acquire.implicated || l.grant != nil && l.grant.implicated
}

func (l lifecycles) active() bool {
	return l.acquire != nil && !l.acquire.ended || l.grant != nil && !l.grant.ended
}

func (l lifecycles) implicate() {
	for _, one := range []*lifecycle{l.acquire, l.grant} {
		if one != nil {
			one.implicated = true
		}
	}
}

// A lifecycleIndex assigns events to lifecycles.
type lifecycleIndex struct {
	calls  map[callKey]lifecycles // the latest call with each ID
	owners map[trace.Owner]*lifecycle
	grants map[grantKey]*lifecycle
}

// A grantKey identifies a grant. If key is trace.None, it refers to the latest grant with that token on any lock.
type grantKey struct {
	key   int16
	token uint64
}

type callKey struct {
	client int16
	op     trace.OpID
}

func newLifecycleIndex() lifecycleIndex {
	return lifecycleIndex{
		calls:  map[callKey]lifecycles{},
		owners: map[trace.Owner]*lifecycle{},
		grants: map[grantKey]*lifecycle{},
	}
}

// add indexes e and returns the lifecycles it belongs to. Events must be added in trace order.
func (x *lifecycleIndex) add(e *trace.Event) (l lifecycles) {
	call := callKey{e.Client, e.Op}
	if e.Token != 0 && !e.LeaderCheck {
		l.grant = x.grant(e)
	}

	switch {
	case e.Kind == trace.AcquireCalled:
		l.acquire = &lifecycle{}
		x.calls[call] = l
	case e.Kind == trace.ReleaseCalled:
		x.calls[call] = l
	case e.Kind == trace.OutcomeReached && x.calls[call].acquire != nil && x.calls[call].acquire.ended:
		delete(x.calls, call) // The ID was reused by a call whose start was dropped from the window.
	case e.Kind == trace.CancelCalled, e.Kind == trace.OutcomeReached:
		l.acquire = x.calls[call].acquire
		l.grant = cmp.Or(x.calls[call].grant, l.grant)
	case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
		if a := x.calls[call].acquire; a != nil && !a.ended {
			x.owners[e.Owner] = a
		} else if x.owners[e.Owner] == nil {
			x.owners[e.Owner] = &lifecycle{ended: true} // The frame matches no call, so no outcome will follow.
		}
		l.acquire = x.owners[e.Owner]
	case e.Owner.Client != trace.None:
		l.acquire = x.owners[e.Owner]
	}

	if e.Kind == trace.OutcomeReached && l.acquire != nil {
		l.acquire.ended = true
	}
	if (e.Kind == trace.LockFreed || e.Kind == trace.GrantNotFound) && l.grant != nil {
		l.grant.ended = true
	}
	return l
}

// grant returns the lifecycle of the grant that e refers to. Grants are indexed by lock and token, because a forged
// reply can pair a token with an unrelated lock. They are also indexed by token alone, because outcomes do not name a
// lock and a frame may name an unknown one.
func (x *lifecycleIndex) grant(e *trace.Event) *lifecycle {
	l := cmp.Or(x.grants[grantKey{e.Key, e.Token}], &lifecycle{})
	x.grants[grantKey{e.Key, e.Token}] = l
	x.grants[grantKey{trace.None, e.Token}] = l
	return l
}
