package recorder

import (
	"ticketing/client/wire"
	"ticketing/model"
	"ticketing/model/trace"
)

// replyForged keeps the checker from blaming a client for believing the forged reply e. Normally it taints the token,
// which exempts the whole grant.
//
// A grant that a caller already received stays in force, however, and only the client's later answers to its releases
// become Indeterminate. Otherwise a forged copy would excuse a client that frees its own caller's lock. Such a grant is
// tainted only if the forgery may have had one of two effects that a correct client cannot prevent:
//
//   - It matches an unanswered acquire. The client then delivers the grant to a second caller, or releases it if that
//     caller has given up. A client with bounded memory cannot tell such a reply from a real one.
//   - A client that does not know the holder takes it for an orphan, and releases it.
func (r *Recorder) replyForged(e *trace.Event) {
	switch id := grantIn(e); {
	case e.Key == trace.None:
		// A reply that names none of the run's keys matches no operation.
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

// mayMatchAcquire reports whether the reply e may match an acquire that has no reply yet. It ignores connections, so it
// also returns true for an acquire that was lost with its connection.
func (r *Recorder) mayMatchAcquire(e *trace.Event) bool {
	acquire, written := r.owners[e.Owner]
	if !written {
		return true // The server may have guessed the client's next owner.
	}
	op := &r.h.Ops[acquire.index]
	answered := op.Token != 0 || op.Outcome == model.TimedOut || op.Outcome == model.Busy
	return !answered && op.Key == int32(e.Key)
}

// grantDelivered records that a caller received a grant, and taints the grant if a forged copy may be the cause.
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

// forgetDelivered records that a client crashed, and so no longer knows which grants its callers received.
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
