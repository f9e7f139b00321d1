package recorder

import (
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/trace"
)

// replyForged prevents the checker from blaming a client for trusting the forged reply e. Normally it taints the token,
// which exempts the whole grant from checking.
//
// If a caller already received the grant, however, the grant is still checked, and only the later results of releasing
// it become Indeterminate. Otherwise a forged duplicate would hide a bug in which the client frees a lock its own
// caller holds. A delivered grant is tainted only in two cases that a correct client cannot prevent:
//
//   - The forgery may match a pending acquire. The client then delivers the grant to a second caller, or releases it if
//     that caller gave up. A client with bounded memory cannot distinguish this reply from a real one.
//   - A client that is unaware of the holder mistakes the grant for an orphan and releases it.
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

// mayMatchAcquire reports whether the reply e could match an unanswered acquire. It ignores connections, so an acquire
// still matches after its connection is lost.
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
