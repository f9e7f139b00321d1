package timeline

import (
	"cmp"

	"ticketing/client/wire"
	"ticketing/model/trace"
)

// A life is all that happens to one acquire or to one grant. That of an acquire has the call, its frames, the server's
// commits, the replies and the outcome. That of a grant has every event with its token, and the calls that release it.
type life struct {
	over  bool // the acquire has returned, or the server has freed the lock
	named bool // the violation is about it
}

// lives holds the lives that one event belongs to. Either may be nil. A commit, reply or outcome that grants a lock
// belongs to both, and so links an acquire with its grant.
type lives struct{ acquire, grant *life }

func (l lives) named() bool {
	return l.acquire != nil && l.acquire.named || l.grant != nil && l.grant.named
}

func (l lives) goOn() bool {
	return l.acquire != nil && !l.acquire.over || l.grant != nil && !l.grant.over
}

func (l lives) name() {
	for _, one := range []*life{l.acquire, l.grant} {
		if one != nil {
			one.named = true
		}
	}
}

// A lifeIndex assigns events to lives.
type lifeIndex struct {
	calls  map[callKey]lives // the latest call with each ID
	owners map[trace.Owner]*life
	grants map[grantKey]*life
}

// A grantKey identifies a grant. With the key trace.None, it stands for the latest that has the token.
type grantKey struct {
	key   int16
	token uint64
}

type callKey struct {
	client int16
	op     trace.OpID
}

func newLifeIndex() lifeIndex {
	return lifeIndex{calls: map[callKey]lives{}, owners: map[trace.Owner]*life{}, grants: map[grantKey]*life{}}
}

// add returns the lives of the next event.
func (x *lifeIndex) add(e *trace.Event) (l lives) {
	call := callKey{e.Client, e.Op}
	if e.Token != 0 && !e.LeaderCheck {
		l.grant = x.grant(e)
	}

	switch {
	case e.Kind == trace.AcquireCalled:
		l.acquire = &life{}
		x.calls[call] = l
	case e.Kind == trace.ReleaseCalled:
		x.calls[call] = l
	case e.Kind == trace.OutcomeReached && x.calls[call].acquire != nil && x.calls[call].acquire.over:
		delete(x.calls, call) // The ID is in use again, by a call that a long run has forgotten.
	case e.Kind == trace.CancelCalled, e.Kind == trace.OutcomeReached:
		l.acquire = x.calls[call].acquire
		l.grant = cmp.Or(x.calls[call].grant, l.grant)
	case e.Kind == trace.FrameWritten && e.Frame == wire.OpAcquire:
		if a := x.calls[call].acquire; a != nil && !a.over {
			x.owners[e.Owner] = a
		} else if x.owners[e.Owner] == nil {
			x.owners[e.Owner] = &life{over: true} // It matches no call, and so will get no outcome.
		}
		l.acquire = x.owners[e.Owner]
	case e.Owner.Client != trace.None:
		l.acquire = x.owners[e.Owner]
	}

	if e.Kind == trace.OutcomeReached && l.acquire != nil {
		l.acquire.over = true
	}
	if (e.Kind == trace.LockFreed || e.Kind == trace.GrantNotFound) && l.grant != nil {
		l.grant.over = true
	}
	return l
}

// grant returns the life of the token in e. A forged reply can pair a token with another lock, whose holder has
// nothing to do with it. An outcome names no lock, and a frame may name an unknown one.
func (x *lifeIndex) grant(e *trace.Event) *life {
	l := cmp.Or(x.grants[grantKey{e.Key, e.Token}], &life{})
	x.grants[grantKey{e.Key, e.Token}] = l
	x.grants[grantKey{trace.None, e.Token}] = l
	return l
}
