package demux

import (
	"cmp"
	"time"
)

// WithFixed returns o with a fixed value in place of each zero field. The rule scripts and other tests that expect
// exact times use it so that they do not depend on the defaults. Leave these values alone when a default changes.
//
// MaxLane stays zero, so that it follows MaxAcquires.
func (o Options) WithFixed() Options {
	const ms, s = time.Millisecond, time.Second
	o.MaxAcquires = cmp.Or(o.MaxAcquires, 1024)
	o.MaxHeld = cmp.Or(o.MaxHeld, 4096)
	o.MaxClosing = cmp.Or(o.MaxClosing, 4)
	o.MaxWrite = cmp.Or(o.MaxWrite, 65536)

	o.Grace = cmp.Or(o.Grace, 1500*ms)
	o.ReplyStall = cmp.Or(o.ReplyStall, 2*s)
	o.ReplyStallMax = cmp.Or(o.ReplyStallMax, max(o.ReplyStall, 30*s))
	o.Heartbeat = cmp.Or(o.Heartbeat, 10*s)
	o.ConnectTimeout = cmp.Or(o.ConnectTimeout, 10*s)
	o.DialTimeout = cmp.Or(o.DialTimeout, 2*s)
	o.DialTimeoutMax = cmp.Or(o.DialTimeoutMax, max(o.DialTimeout, 30*s))
	o.WriteStall = cmp.Or(o.WriteStall, 5*s)
	o.CancelGrace = cmp.Or(o.CancelGrace, 250*ms)
	o.CloseGrace = cmp.Or(o.CloseGrace, s)
	o.LaneTimeout = cmp.Or(o.LaneTimeout, 30*s)
	o.DialSpacing = cmp.Or(o.DialSpacing, 5*ms)

	b := &o.Backoff
	b.Moved = cmp.Or(b.Moved, Backoff{10 * ms, s})
	b.NoLeader = cmp.Or(b.NoLeader, Backoff{100 * ms, 2 * s})
	b.NotActive = cmp.Or(b.NotActive, Backoff{250 * ms, 2 * s})
	b.Auth = cmp.Or(b.Auth, Backoff{s, 60 * s})
	b.Broken = cmp.Or(b.Broken, Backoff{100 * ms, 2 * s})
	b.Lost = cmp.Or(b.Lost, Backoff{50 * ms, 2 * s})
	b.Own = cmp.Or(b.Own, Backoff{10 * ms, s})
	return o
}
