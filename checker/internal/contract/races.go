package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// racedGrant follows a grant that answers a request, and that the caller does not get, because a cancel, its deadline
// or a timer of the client has come first or at about the same time (orphan).
//
// The trace does not tell which of the two the client has seen first. If it still has the request when it reads the
// grant, it has to release that. If not, the grant is unmatched, and it has to close the connection. Either answer
// passes, but a client that stays connected and releases nothing has given neither.
//
// One grant is followed at a time, which is enough to find a client that drops them.
type racedGrant struct {
	owed     bool
	name     facts.Name // of its release
	delivery facts.Mark `state:"neutral: its connection is encoded"`
	at       facts.Moment
	missed   bool // the client has been able to write for one slack, and has not answered

	freedAt facts.Moment `state:"unused: slack"` // when the release of another orphan last got its reply
}

// observe has to see an event after the orphans, which know whether the lane may have overflowed.
func (k *racedGrant) observe(v *check.View, lane *orphans) {
	e := v.Event
	if k.owed && k.isAnsweredBy(v) {
		v.Count(rule.Orphan)
		k.owed = false
	}
	if !k.owed && (e.Kind == trace.ReplyRead || e.Kind == trace.OutcomeReached) {
		if o, ok := v.OrphanOf(e); ok && o.Matched {
			k.owed, k.name, k.delivery, k.at, k.missed = true, o.Name, o.Delivery, v.Now(), false
		}
	}
	if e.Kind == trace.ReplyRead && v.Request != nil && isBackgroundRelease(v.Request) {
		k.freedAt = v.Now()
	}
	if k.owed && !k.missed && (k.mayNotFit(v, lane) || k.isCopiedBy(e) || !isReady(v)) {
		k.owed = false
	}
}

// mayNotFit reports whether the client may drop the grant because its lane is full. A client that is ready writes what
// it has in its lane, so a full lane shows in the trace, unless the client pauses after an error reply.
func (k *racedGrant) mayNotFit(v *check.View, lane *orphans) bool {
	inUse := !v.HasReacted(k.freedAt) || facts.First(v.Requests, isBackgroundRelease) != nil
	return lane.overflows > 0 && (inUse || v.HasErrorReplies())
}

// isAnsweredBy reports whether the client releases the grant in the current event, or closes its connection in time.
func (k *racedGrant) isAnsweredBy(v *check.View) bool {
	e := v.Event
	return e.Kind == trace.FrameWritten && facts.NameOf(e) == k.name ||
		e.Kind == trace.ConnClosed && e.Conn == k.delivery.Conn && !k.missed
}

// isCopiedBy reports whether e delivers the token once more, so that the client may take it for that of a lock in use.
func (k *racedGrant) isCopiedBy(e *trace.Event) bool {
	return e.Kind == trace.ReplyRead && e.Frame == wire.OpGranted && e.Token == k.name.ID && e.Step > k.delivery.Step
}

func (k *racedGrant) check(v *check.View) {
	if !k.owed {
		return
	}
	if v.Shutdown.Called {
		k.owed = false
		return
	}

	// Any connection may be the one that the client has chosen for the release, so all of them have to be ready. And
	// the orphan must not have timed out while a write was pending or the client was held up. This may run long after
	// the client has had to act, so the time in which it was free to act does not count.
	if !k.missed {
		free := v.Now().Free - k.at.Free
		k.owed = isReady(v) && !v.MayHavePassed(k.at, patience(v)+free)
		k.missed = k.owed && !v.IsWriting() && v.HasReacted(k.at)
	}
	if k.missed && v.HasPassed(k.at, v.Traits.ShortestTimeout) {
		v.Omit(rule.Orphan, v.EventOf(&k.delivery), facts.MarkOfKind(trace.OutcomeReached),
			"its caller does not get this grant, and the client neither releases it nor closes the connection")
		k.owed = false
	}
}

func (k *racedGrant) encode(e *facts.Encoder) {
	e.Flags(k.owed, k.owed && k.missed)
	if k.owed {
		e.Name(k.name)
		e.ConnID(k.delivery.Conn)
		e.Timer(k.at, e.Traits.ShortestTimeout)
	}
}
