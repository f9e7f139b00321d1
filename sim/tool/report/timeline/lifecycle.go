package timeline

import (
	"cmp"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// A lifecycle groups the events that belong to one acquire or one grant. An acquire's lifecycle includes the call, its
// requests, the server's actions and replies, and the outcome. A grant's lifecycle includes every event that mentions
// its fencing token and every call that releases it.
type lifecycle struct {
	ended      bool // the acquire has returned, or the server has freed the lock
	implicated bool // the acquire or grant is involved in the violation
}

// lifecycles identifies the acquire and the grant that an event belongs to. Either field may be nil. An event that
// grants a lock, such as a "granted" reply, has both fields set and so links the acquire to the resulting grant.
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

	latest := x.calls[call]
	switch {
	case e.Kind == trace.AcquireCalled:
		l.acquire = &lifecycle{}
		x.calls[call] = l
	case e.Kind == trace.ReleaseCalled:
		x.calls[call] = l
	case e.Kind == trace.OutcomeReached && latest.acquire != nil && latest.acquire.ended:
		delete(x.calls, call) // The ID was reused by a call whose start was dropped from the window.
	case e.Kind == trace.CancelCalled, e.Kind == trace.OutcomeReached:
		l.acquire = latest.acquire
		l.grant = cmp.Or(latest.grant, l.grant)
	case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
		if a := latest.acquire; a != nil && !a.ended {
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

// grant returns the lifecycle of the grant that e refers to, creating it if necessary.
//
// Grants are normally looked up by both lock and token, because a forged reply can reuse a token from a different lock.
// However, some events do not identify a lock: a call's outcome carries only the token, and a frame may contain an
// unknown key. To handle these events, each grant is also indexed by its token alone.
func (x *lifecycleIndex) grant(e *trace.Event) *lifecycle {
	l := cmp.Or(x.grants[grantKey{e.Key, e.Token}], &lifecycle{})
	x.grants[grantKey{e.Key, e.Token}] = l
	x.grants[grantKey{trace.None, e.Token}] = l
	return l
}
