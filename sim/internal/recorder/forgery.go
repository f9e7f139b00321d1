package recorder

import (
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/trace"
)

// replyForged records a forged reply so that the checker does not blame the client for trusting it. Normally we mark
// the reply's grant as tainted, which exempts it from checking.
//
// If a caller already received the grant, tainting could hide a real bug: the client might release the duplicate while
// its caller still holds the lock. We keep checking such a grant, but record later release results as Indeterminate. We
// taint the grant only in the two cases that could fool a correct client:
//
//   - The forged reply matches a pending acquire, so it looks real to a client with bounded memory. The client delivers
//     the grant to a second caller, or releases it if that caller gave up.
//   - The client does not know that anyone holds the lock, so it releases the grant as an orphan.
func (r *Recorder) replyForged(e *trace.Event) {
	switch id := grantIn(e); {
	case e.Key == trace.None:
		// A reply for an unknown key cannot match any operation.
	case r.deliveredByAnyClient(id):
		r.update(id, func(use *grantUse) {
			use.forged = true
			use.believable = use.believable || e.Frame == wire.OpGranted && r.mayMatchAcquire(e)
		})
	default:
		r.taint(id)
	}
}

// deliveredByAnyClient reports whether any caller received a grant with the key and token of id.
func (r *Recorder) deliveredByAnyClient(id grantID) bool {
	for id.client = range trace.MaxClients {
		if r.grants[id].delivered {
			return true
		}
	}
	return false
}

// mayMatchAcquire reports whether a client could match the given reply to a pending acquire. An unanswered acquire is
// considered pending even if its connection has been lost.
func (r *Recorder) mayMatchAcquire(e *trace.Event) bool {
	acquire, written := r.owners[e.Owner]
	if !written {
		return true // The server may have guessed the client's next owner.
	}
	op := &r.h.Ops[acquire.index]
	answered := op.Token != 0 || op.Outcome == model.TimedOut || op.Outcome == model.Busy
	return !answered && op.Key == int32(e.Key)
}

// grantDelivered records that a caller received a grant. It taints the grant if it may have come from a forged reply.
func (r *Recorder) grantDelivered(id grantID) {
	r.update(id, func(use *grantUse) {
		use.delivered, use.protected = true, true
		if use.believable {
			r.taint(id)
		}
	})
}

// laneReleaseStarted taints a grant if a forged reply gave the client a valid reason to release it.
func (r *Recorder) laneReleaseStarted(id grantID) {
	if use := r.grants[id]; use.believable || use.forged && !use.protected {
		r.taint(id)
	}
}

// forgetDelivered records that a crashed client no longer knows which grants its callers received.
func (r *Recorder) forgetDelivered(client int16) {
	for i := range r.h.Ops {
		if op := &r.h.Ops[i]; op.Client == int32(client) && op.Outcome == model.Granted {
			r.update(grantOf(op), func(use *grantUse) { use.protected = false })
		}
	}
}

func (r *Recorder) taint(id grantID) {
	r.h.Taints = append(r.h.Taints, model.Taint{Token: id.token, Key: id.key})
}
