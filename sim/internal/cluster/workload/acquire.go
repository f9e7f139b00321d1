package workload

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
)

// acquire makes v call Acquire with a random key, wait and lease. Faults may add a deadline, pass a bad argument or
// a context that is already done, or cancel the call later.
func (w *Workload) acquire(v *caller) {
	p := &w.p.Workload
	v.left = max(0, v.left-1)
	w.env.SpendOps(1)
	w.env.ExpectWorkUntil(w.env.Now())
	v.key = int16(w.env.Choose("caller.key", w.numSharedKeys()))
	wait, lease := w.drawWaitAndLease()
	hasDeadline := w.env.Draws(fault.Deadline)
	if hasDeadline {
		wait = max(wait, p.WaitWithDeadline)
	}

	args := w.beginAcquire(v, wait, lease)
	v.promised = p.Promises > 0 && w.env.Chance("caller.promise", p.Promises)
	args.Promised = v.promised
	if hasDeadline {
		args.fault, args.timeout = fault.Deadline, p.Deadline
	}
	if w.env.Draws(fault.BadArgument) {
		w.spoilArgument(v, &args)
	} else if !hasDeadline {
		w.maybeEndContext(&args)
	}
	w.maybeScheduleCancel(v)
	w.makeCall(v, &args)
}

// beginAcquire opens an acquire of v.key with the given wait and lease, in milliseconds. The result may still be
// modified, and must then be passed to makeCall.
func (w *Workload) beginAcquire(v *caller, wait, lease uint32) call {
	v.lease = trace.RoundUpToSeconds(lease)
	if w.tagged() {
		// Pass durations that need no rounding, because we do not know how this client rounds. The lease is part of the
		// tag and must reach the wire unchanged.
		v.lease = w.uniqueLease(v.tag())
		lease = v.lease
		wait = w.p.Traits.Wire.Wait(wait)
	}
	w.idle.noteAcquire(wait, v.lease)
	v.state = acquiring
	v.open |= 1 << trace.PartAcquire
	v.returned, v.written, v.promised, v.cancelledBy = 0, false, false, fault.None
	v.invalid, v.badLease, v.badWaitEnds, v.attempts = false, 0, 0, attempts{began: w.env.Now()}

	op := trace.OpOf(v.index, trace.PartAcquire)
	return call{Kind: adapter.Acquire, Op: op, Key: w.p.Keys[v.key], Wait: wait, Lease: lease}
}

// drawWaitAndLease returns a random wait and lease, in milliseconds. The wait is WaitsMax, WaitsMax/8 or 0, raised to
// WaitsMin if necessary. The lease is one of four evenly spaced values from LeaseMin to LeaseMax.
func (w *Workload) drawWaitAndLease() (wait, lease uint32) {
	p := &w.p.Workload
	wait = p.WaitsMax
	lease = p.LeaseMin
	if p.WaitsMax > 0 {
		wait = [...]uint32{wait, wait / 8, 0}[w.env.Choose("caller.wait", 3)]
	}
	if p.LeaseMax > p.LeaseMin {
		lease += uint32(uint64(w.env.Choose("caller.lease", 4)) * uint64(p.LeaseMax-p.LeaseMin) / 3)
	}
	return max(wait, p.WaitsMin), lease
}

// acquireReturned handles the result of v's acquire: v either holds the lock or waits before trying again.
func (w *Workload) acquireReturned(v *caller, result *adapter.Effect) {
	if w.tagged() && v.mayWriteAfter(result.Outcome) {
		w.retire(v.tag())
	}
	if result.Outcome == trace.Granted {
		w.beginHold(v, result.Token)
	} else if scheduled := w.maybeRepeatAttempt(v); !scheduled {
		w.backOff(v, result.Outcome)
	}
}

// beginHold records that v was granted a lock with the given token and schedules the release.
func (w *Workload) beginHold(v *caller, token uint64) {
	v.unsent = 0
	// Call mayRelease before setting v.token, or it would mistake this grant for a duplicate.
	mayRelease := w.mayRelease(v.client, token)
	v.state = holding
	v.token = token
	w.hitGrantProbes(v)
	if !w.idle.begun { // A grant can start a fault burst, which would have no calls to disrupt in an idle period.
		w.onGrant()
	}

	switch {
	case w.recovery.inProgress():
		w.holdInRecovery(v, mayRelease)
	case mayRelease:
		w.schedule(v, w.drawHold(v))
	default:
		w.endRound(v, w.p.Workload.Think)
	}
}

// drawHold returns how long v holds the lock that it has just been granted.
func (w *Workload) drawHold(v *caller) config.Window {
	p := &w.p.Workload
	lease, took := clock.Time(v.lease)*clock.Millisecond, w.env.Now()-v.attempts.began
	left, margin := lease-took, lease/500 // Clients allow 0.1% for drift, so end on both sides of that.
	if !p.HoldsFromCall || left < margin || left > holdFromCallMax {
		return p.Hold
	}

	// After a quick acquire, it hardly matters whether a client counts from the call or from the grant.
	prob := uint16(choice.ProbOne / 8)
	if took > lease/10 {
		prob *= 6
	}
	if !w.env.Chance("caller.hold-from-call", prob) {
		return p.Hold
	}
	return config.Window{Min: left - margin, Max: left + margin/2}
}

// holdFromCallMax keeps long leases from making a run outlast Params.QuiescentIn.
const holdFromCallMax = 10 * clock.Second

// mayRelease reports whether client c may be asked to release a newly granted token. A Byzantine node can grant the
// same token twice, but only clients with the RepeatedRelease trait support releasing it twice.
func (w *Workload) mayRelease(c int, token uint64) bool {
	if w.p.Traits.RepeatedRelease {
		return true
	}
	for k := range w.perClient {
		if w.of(c, k).token == token {
			return false
		}
	}
	return true
}

// probeLeaseEnd is hit when a grant arrives at the exact instant an earlier lease expires.
var probeLeaseEnd = probe.New("overlap.lease-end")

// hitGrantProbes hits probeLeaseEnd if v receives its grant just as one of the client's earlier leases expires. It also
// records when the new lease expires.
func (w *Workload) hitGrantProbes(v *caller) {
	now := w.clients.Local(v.client)
	for k := range w.perClient {
		if w.of(v.client, k).until == now {
			w.env.Probes.Hit(probeLeaseEnd)
		}
	}
	v.until = now + clock.Time(v.lease)*clock.Millisecond
}
