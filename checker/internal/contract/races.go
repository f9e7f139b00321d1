package contract

import (
	"ticketing/checker/internal/check"
	"ticketing/checker/internal/facts"
	"ticketing/client/wire"
	"ticketing/model/rule"
	"ticketing/model/trace"
)

// racedGrant tracks a grant that matches a request but never reaches the caller, because a cancellation, deadline or
// client timeout preceded it or raced with it (rule orphan).
//
// The trace does not show which event the client saw first, so the checker accepts either reaction:
//
//   - If the request was still pending, the client must release the grant.
//   - Otherwise the grant is unmatched, and the client must close the connection.
//
// Doing neither is a violation. Tracking one grant at a time is enough to catch a client that leaks them.
type racedGrant struct {
	owed     bool
	name     facts.Name // the grant's key and token
	delivery facts.Mark `state:"neutral: its connection is encoded"`
	at       facts.Moment
	missed   bool // the client was able to write but did not react within its slack

	freedAt facts.Moment `state:"unused: slack"` // when a background release was last answered
}

// observe processes the current event. It must run after orphans.observe, which determines whether the release lane may
// have overflowed.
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

// mayNotFit reports whether the client may drop the grant because its release lane is full. A ready client writes its
// queued releases, so the lane can be full only if the trace shows recent background releases or the client may be
// pausing after an error reply.
func (k *racedGrant) mayNotFit(v *check.View, lane *orphans) bool {
	inUse := !v.HasReacted(k.freedAt) || facts.First(v.Requests, isBackgroundRelease) != nil
	return lane.overflows > 0 && (inUse || v.HasErrorReplies())
}

// isResolvedBy reports whether the current event releases the grant or closes its connection in time.
func (k *racedGrant) isAnsweredBy(v *check.View) bool {
	e := v.Event
	return e.Kind == trace.FrameWritten && facts.NameOf(e) == k.name ||
		e.Kind == trace.ConnClosed && e.Conn == k.delivery.Conn && !k.missed
}

// isCopiedBy reports whether e delivers the same token again, in which case the client may assume the lock is in use.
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

	// The client may pick any connection for the release, so all of them must be ready. The release is also waived if
	// it may have timed out while the client was blocked on a write or held up. Time spent unblocked does not count
	// toward that timeout, because this check may run long after the release was due.
	if !k.missed {
		free := v.Now().Free - k.at.Free
		k.owed = isReady(v) && !v.MayHavePassed(k.at, patience(v)+free)
		k.missed = k.owed && !v.IsWriting() && v.HasReacted(k.at)
	}
	if k.missed && v.HasPassed(k.at, v.Traits.ShortestTimeout) {
		v.Omit(rule.Orphan, v.EventOf(&k.delivery), facts.MarkOfKind(trace.OutcomeReached),
			"the caller never received this grant, and the client neither released it nor closed the connection")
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
