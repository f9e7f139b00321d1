package reference

import (
	"slices"

	"ticketing/client/demux"
)

const (
	noHint  = -1
	classes = 7 // of reasons for which a connection ends, each with a delay of its own
)

// nextDial says which address is dialled next, and when.
type nextDial struct {
	hint int          // an index into Options.Addrs, or noHint
	turn int          // the index that is dialled without a hint
	gate demux.Time   // no dial before it
	ends [classes]int // how often the delay of each class has doubled since the last proof
}

// wantsDial reports whether a dial waits for nothing but its time (pacing, generations).
func (c *Core) wantsDial() bool {
	return !c.closing && c.current() == nil && len(c.conns) < c.o.MaxClosing &&
		(c.releaseQueued() || c.acquireQueued() || c.orphanQueued())
}

func (c *Core) releaseQueued() bool {
	return slices.ContainsFunc(c.releases, func(r release) bool { return r.stage == unsent })
}

func (c *Core) acquireQueued() bool {
	return slices.ContainsFunc(c.acquires, func(a acquire) bool { return a.stage == unsent })
}

func (c *Core) orphanQueued() bool {
	return slices.ContainsFunc(c.orphans, func(l orphan) bool { return l.stage == unsent })
}

// dial connects to the hinted address, or else to the one whose turn it is (one-hint).
func (c *Core) dial() {
	if !c.wantsDial() || c.next.gate > c.now {
		return
	}
	c.dials++
	n, rule := c.addConn(), "one-hint"
	n.gen, n.until = c.dials, after(c.now, demux.Time(c.o.DialTimeout))
	n.addr, n.hinted = c.next.hint, true
	if c.next.hint == noHint {
		n.addr, n.hinted = c.next.turn, false
		c.next.turn = (c.next.turn + 1) % len(c.o.Addrs)
		rule = "pacing"
	}
	c.next.hint = noHint
	c.next.gate = after(c.now, demux.Time(c.o.DialSpacing))
	c.emit(rule, demux.Effect{Kind: demux.EffectDial, Gen: n.gen, Addr: n.addr})
}

// delayDial makes the next dial wait for as long as the end of a connection asks (pacing). The delay doubles each time.
func (c *Core) delayDial(n *conn, reason demux.Reason) {
	if n.hinted && !n.proven {
		c.next.hint = noHint // also one that this connection gave
	}
	class, backoff := c.backoff(reason)
	delay := demux.Time(backoff.Base) << c.next.ends[class]
	if delay < demux.Time(backoff.Cap) {
		c.next.ends[class]++
	}
	delay = min(delay, demux.Time(backoff.Cap))
	if c.o.Jitter != 0 { // the upper half of the delay is random
		delay = delay/2 + demux.Time(splitMix64(c.o.Jitter, uint64(c.dials)+1)%uint64(delay/2+1))
	}
	c.next.gate = max(c.next.gate, after(c.now, delay))
}

func (c *Core) backoff(reason demux.Reason) (class int, b demux.Backoff) {
	all := &c.o.Backoff
	switch reason {
	case demux.ReasonMoved:
		return 0, all.Moved
	case demux.ReasonNoLeader:
		return 1, all.NoLeader
	case demux.ReasonNotActive:
		return 2, all.NotActive
	case demux.ReasonAuth:
		return 3, all.Auth
	case demux.ReasonFatal, demux.ReasonUnmatched:
		return 4, all.Broken
	case demux.ReasonCancel, demux.ReasonDeadline:
		return 5, all.Own
	}
	return 6, all.Lost
}

// splitMix64 is number n of the sequence of a seed.
func splitMix64(seed, n uint64) uint64 {
	x := seed + n*0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
