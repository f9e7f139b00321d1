package reference

import (
	"slices"

	"ticketing/client/demux"
)

const (
	noHint     = -1
	numClasses = 7 // number of back-off classes
)

// nextDial says which address is dialed next, and when.
type nextDial struct {
	hint      int             // an index into Options.Addrs, or noHint
	cursor    int             // round-robin index, used when there is no hint
	notBefore demux.Time      // earliest time of the next dial
	doublings [numClasses]int // doublings of each class's delay since a connection was last proven
}

// wantsDial reports whether the client will dial as soon as the back-off allows (rules pacing, generations).
func (c *Core) wantsDial() bool {
	return !c.closing && c.current() == nil && len(c.conns) < c.opts.MaxClosing && c.anyQueued()
}

// anyQueued reports whether the client has something to send.
func (c *Core) anyQueued() bool {
	return c.orphanQueued() ||
		slices.ContainsFunc(c.releases, func(r release) bool { return r.stage == unsent }) ||
		slices.ContainsFunc(c.acquires, func(a acquire) bool { return a.stage == unsent })
}

func (c *Core) orphanQueued() bool {
	return slices.ContainsFunc(c.orphans, func(o orphan) bool { return o.stage == unsent })
}

// dial connects to the leader hint if there is one, and otherwise to the next address in round-robin order (rule
// one-hint).
func (c *Core) dial() {
	if !c.wantsDial() || c.next.notBefore > c.now {
		return
	}

	c.dials++
	n := c.addConn()
	n.gen = c.dials
	n.checkEnd = after(c.now, demux.Time(c.opts.DialTimeout))
	n.addr = c.next.hint
	n.hinted = c.next.hint != noHint

	rule := "one-hint"
	if !n.hinted {
		n.addr = c.next.cursor
		c.next.cursor = (c.next.cursor + 1) % len(c.opts.Addrs)
		rule = "pacing"
	}

	c.next.hint = noHint
	c.next.notBefore = after(c.now, demux.Time(c.opts.DialSpacing))
	c.emit(rule, demux.Effect{Kind: demux.EffectDial, Gen: n.gen, Addr: n.addr})
}

// delayDial applies exponential back-off after a connection has ended (rule pacing).
func (c *Core) delayDial(n *conn, reason demux.Reason) {
	if n.hinted && !n.proven {
		c.next.hint = noHint // do not follow a chain of hints (rule one-hint)
	}

	class, backoff := c.backoff(reason)
	delay := demux.Time(backoff.Base) << c.next.doublings[class]
	if delay < demux.Time(backoff.Cap) {
		c.next.doublings[class]++
	}

	delay = min(delay, demux.Time(backoff.Cap))
	if c.opts.Jitter != 0 { // the upper half of the delay is random
		delay = delay/2 + demux.Time(splitMix64(c.opts.Jitter, uint64(c.dials)+1)%uint64(delay/2+1))
	}
	c.next.notBefore = max(c.next.notBefore, after(c.now, delay))
}

// backoff returns the back-off class of a reason, and the settings of that class.
func (c *Core) backoff(reason demux.Reason) (class int, b demux.Backoff) {
	all := &c.opts.Backoff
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

// splitMix64 returns the nth output of the SplitMix64 generator for a seed.
func splitMix64(seed, n uint64) uint64 {
	x := seed + n*0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
