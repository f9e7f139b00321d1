package cluster

import (
	"strings"

	"ticketing/model/trace"
	"ticketing/model/wire03"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
)

// The BadArgument fault passes an argument that the wire cannot carry, which the client must refuse (rule terms). Each
// bad argument is derived from the call's valid one. If a client trims the key or lets the lease wrap around, its
// request therefore still has the call's tag, and the report can name the call.

// spoilArgument replaces the key, lease or wait of the acquire in e and in with one that the wire cannot carry.
func (w *workload) spoilArgument(e *trace.Event, in *adapter.Input) {
	switch format := w.p.Traits.Wire; w.choose("caller.which-argument", 4) {
	case 0:
		in.Lease = w.drawTooLong(in.Lease, format.MaxLease())
	case 1:
		in.Wait = w.drawTooLong(in.Wait, format.MaxWait())
	default:
		in.Key = w.drawBadKey(in.Key)
	}
	e.Word, e.Wait, e.Lease = []byte(in.Key), in.Wait, in.Lease
}

// drawTooLong returns a duration beyond limit to replace a valid one. Both durations are in milliseconds.
func (w *workload) drawTooLong(valid uint32, limit clock.Time) uint32 {
	const day = 24 * 3600 * 1000
	modulus := uint32(w.p.Traits.Wire.MaxWait()/clock.Millisecond) + 1000 // the field wraps around here
	tooLong := [...]uint32{uint32(limit/clock.Millisecond) + 1000, modulus + valid, day, 7 * day}
	return tooLong[w.choose("caller.too-long", len(tooLong))]
}

// drawBadKey returns an invalid variation of key. A driver gets only keys that are too long, because its line protocol
// cannot carry the others.
func (w *workload) drawBadKey(key string) string {
	excess := wire03.MaxKey + 1 - len(key)
	bad := []string{
		key + strings.Repeat("~", excess),
		key + strings.Repeat("é", (excess+1)/2), // too many bytes, but not too many characters
		key + strings.Repeat("~", 256),          // longer than a frame, and its length wraps around in one byte
	}
	if !w.p.Traits.Sockets {
		bad = append(bad, "", key+" ", " "+key, key+" x", key+"\r", key+"\n", key+"\nx", key+"\xff", key+"\xc3")
	}
	return bad[w.choose("caller.bad-key", len(bad))]
}
