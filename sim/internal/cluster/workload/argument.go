package workload

import (
	"fmt"
	"slices"
	"strings"

	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
)

// The BadArgument fault passes an argument that the wire cannot carry, which the client must refuse (rule terms). If it
// writes a request anyway, we try to attribute that to the call. Otherwise the reply would seem to complete the wrong
// call, and one mistake would be reported under several rules. A bad key is therefore a variation of the call's valid
// one, and a call with too long a lease claims any request for its key that matches no tag.

// spoilArgument replaces the key, lease or wait of v's acquire with one that the wire cannot carry.
func (w *Workload) spoilArgument(v *caller, args *call) {
	const badLease, badWait = 0, 1 // Any other draw spoils the key, as do these two if they do not apply.
	traits := &w.p.Traits
	cancelIsOff := traits.Cancel && !w.env.Enabled(fault.Cancel) // The client can cancel, but this run must not.
	switch drawn := w.env.Choose("caller.which-argument", 4); {
	case drawn == badLease && w.mayPassBadLease(v):
		v.badLease = w.drawTooLong(args.Lease, traits.Wire.MaxLease())
		args.Lease = v.badLease
	case drawn == badWait && !cancelIsOff:
		args.Wait = w.drawTooLong(args.Wait, traits.Wire.MaxWait())
		if traits.Cancel {
			// Give up on a call that is not refused. A client could spend hours redialing, and exhaust the run's steps.
			w.schedule(v, config.Exactly(traits.LongestTimeout))
		} else {
			v.badWaitEnds = w.env.Now() + clock.Time(args.Wait)*clock.Millisecond
		}
	default:
		args.Key = w.drawBadKey(args.Key)
	}
	args.fault = fault.BadArgument
	v.invalid = true
}

// NoteInvalidCall adds a note to a client's panic if one of its pending calls has a bad argument. Without the note, the
// reader would look for the cause in ordinary calls.
func (w *Workload) NoteInvalidCall(f *trace.Failure) {
	if f == nil || f.Property != adapter.PropertyPanic || len(f.Clients) == 0 {
		return
	}
	client := f.Clients[0]
	if v := w.findCaller(int(client), func(v *caller) bool { return v.state == acquiring && v.invalid }); v != nil {
		note := fmt.Sprintf("the pending %s is invalid on purpose (%v): the wire cannot carry its key, wait or lease, "+
			"so the client must refuse it with an error",
			trace.OperationText(client, trace.OpOf(v.index, trace.PartAcquire)), fault.BadArgument)
		f.Notes = slices.Insert(slices.Clip(f.Notes), min(1, len(f.Notes)), note) // The panic's message stays first.
	}
}

// mayPassBadLease reports whether v's call would get the request of a client that caps its lease at the wire's limit.
func (w *Workload) mayPassBadLease(v *caller) bool {
	capped := tag{client: v.client, key: v.key, lease: uint32(w.p.Traits.Wire.MaxLease() / clock.Millisecond)}
	return w.badLeaseOp(v.client, v.key) == 0 && (capped == v.tag() || w.isFree(capped))
}

// badLeaseOp returns client c's pending acquire of key whose lease is too long, or 0. There is at most one.
func (w *Workload) badLeaseOp(c int, key int16) trace.OpID {
	v := w.findCaller(c, func(v *caller) bool { return v.state == acquiring && v.key == key && v.badLease != 0 })
	if v == nil {
		return 0
	}
	return trace.OpOf(v.index, trace.PartAcquire)
}

// drawTooLong returns a duration beyond limit to replace a valid one. Both durations are in milliseconds.
func (w *Workload) drawTooLong(valid uint32, limit clock.Time) uint32 {
	const day = 24 * 3600 * 1000
	// The wire's wait field wraps around to 0 at modulus, so a client that truncates modulus+valid sends a valid value.
	modulus := uint32(w.p.Traits.Wire.MaxWait()/clock.Millisecond) + 1000
	longest := uint32(limit / clock.Millisecond)
	tooLong := [...]uint32{longest + 1000, longest + 1, modulus + valid, day, 7 * day}
	return tooLong[w.env.Choose("caller.too-long", len(tooLong))]
}

// drawBadKey returns an invalid variation of key. A driver gets only keys that are too long, because its line protocol
// cannot carry the others.
func (w *Workload) drawBadKey(key string) string {
	excess := wire03.MaxKey + 1 - len(key)
	bad := []string{
		key + strings.Repeat("~", excess),
		key + strings.Repeat("é", (excess+1)/2), // too many bytes, but not too many characters
		key + strings.Repeat("~", 256),          // longer than a frame, and its length wraps around in one byte
	}
	if !w.p.Traits.Sockets {
		bad = append(bad, "", key+" ", " "+key, key+" x", key+"\r", key+"\n", key+"\nx", key+"\xff", key+"\xc3")
	}
	return bad[w.env.Choose("caller.bad-key", len(bad))]
}

// allowShortenedWait gives the run time for a request that v's client is writing, if v asked for too long a wait and
// cannot cancel. A client may shorten a wait that is barely too long, because it has to round to whole seconds. A
// request that ends earlier than that violates rule terms, and simulating its hours would only slow down the sweep.
func (w *Workload) allowShortenedWait(v *caller, wait clock.Time) {
	if ends := w.env.Now() + wait; v.badWaitEnds != 0 && v.badWaitEnds-ends <= clock.Second {
		w.env.ExpectWorkUntil(ends)
	}
}
