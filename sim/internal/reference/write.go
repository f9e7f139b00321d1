package reference

import (
	"bytes"
	"slices"
	"time"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

// A stage says how far the frame of a request has progressed (rule sent-per-frame).
type stage uint8

const (
	unsent  stage = iota // not handed to a transport, or no byte of it was accepted
	writing              // part of a write in flight
	sent                 // its first byte was accepted, and its connection is open
	settled              // the request leaves its table at the end of the step
)

// progress is the state that all kinds of request have in common.
type progress struct {
	stage      stage
	gen        demux.Generation // the connection that it was handed to
	start      int              // where its frame begins in the write
	deadline   demux.Time       // when its timer fires (rules deadline, lane-end)
	queueEnd   demux.Time       // the deadline that applies whenever it is unsent
	remembered demux.Cause      // why to give up the request once its write completes, or CauseNone
}

// on reports whether the request is being written or was sent on n, so that a reply on n can match it (rule
// register-first).
func (p *progress) on(n *conn) bool { return (p.stage == writing || p.stage == sent) && p.gen == n.gen }

// matchRule returns the rule under which a reply matches the request at its current stage.
func (p *progress) matchRule() string {
	if p.stage == writing {
		return "register-first"
	}
	return "match"
}

// queuedFor returns the progress of a new request that waits for a connection for at most timeout.
func (c *Core) queuedFor(timeout time.Duration) progress {
	end := after(c.now, demux.Time(timeout))
	return progress{deadline: end, queueEnd: end}
}

func (p *progress) enqueue() {
	p.stage = unsent
	p.gen = 0
	p.start = 0
	p.deadline = p.queueEnd
}

func (p *progress) settle() {
	p.stage = settled
	p.deadline = demux.Never
}

// remember defers giving up a request until its write completes, which decides the outcome.
func (c *Core) remember(p *progress, cause demux.Cause) {
	p.remembered = cause
	p.deadline = demux.Never
	if cause != demux.CauseClosed {
		c.inputRule = "sent-per-frame"
	}
}

// ruleOf returns the rule under which a request is given up for a cause.
func ruleOf(cause demux.Cause) string {
	switch cause {
	case demux.CauseCancelled:
		return "cancel"
	case demux.CauseDeadline:
		return "deadline"
	}
	return "shut-down"
}

// write starts a write on the open connection, with as many queued frames as fit (rule order).
func (c *Core) write() {
	n := c.current()
	if n == nil || n.state != open || n.writing {
		return
	}

	b := batch{core: c, conn: n}
	n.data = n.data[:0]
	switch n.phase {
	case checkNeeded:
		c.addCheck(&b)
	case ready:
		c.addReleases(&b)
		c.addAcquires(&b)
	}
	if len(n.data) == 0 {
		return
	}

	n.writing = true
	n.writeEnd = after(c.now, demux.Time(c.opts.WriteStall))
	c.emit("order", demux.Effect{Kind: demux.EffectWrite, Gen: n.gen, Data: n.data})
}

// addReleases adds the queued releases of the lane, and then those of callers.
func (c *Core) addReleases(b *batch) {
	for i := range c.orphans {
		if o := &c.orphans[i]; o.stage == unsent && b.addRelease("orphan", &o.progress, o.key, o.token) {
			b.conn.writingLane = true
		}
	}

	for i := range c.releases {
		if r := &c.releases[i]; r.stage == unsent {
			rule := "order"
			if r.tries > 0 {
				rule = "release-again"
			}
			if b.addRelease(rule, &r.progress, r.key, r.token) {
				r.deadline = after(c.now, demux.Time(c.opts.Grace))
			}
		}
	}
}

// addAcquires adds the queued acquires.
func (c *Core) addAcquires(b *batch) {
	for i := range c.acquires {
		a := &c.acquires[i]
		if a.stage != unsent {
			continue
		}

		wait := a.wireWait(c.now)
		m := wire.Message{
			Op:    wire.OpAcquire,
			Key:   []byte(a.key),
			Owner: a.owner,
			Wait:  uint16(wait / second),
			Lease: uint16(a.lease / second),
		}
		if !b.add("order", &a.progress, &m) {
			return
		}

		a.replyEnd = after(c.now, wait+a.grace)
		a.deadline = min(a.replyEnd, a.callerEnd)
	}
}

// fieldRule returns the rule that governs the field in which got differs from want, a frame of the last step. It
// returns "" unless both are frames of the same acquire: they have the same key and owner, or they differ only in an
// owner that no other acquire is about to use.
func (c *Core) fieldRule(got, want *wire.Message) string {
	if got.Op != wire.OpAcquire || want.Op != wire.OpAcquire || !bytes.Equal(got.Key, want.Key) {
		return ""
	}

	aboutToUse := func(a acquire) bool { return a.owner == got.Owner && a.stage != sent }
	switch {
	case got.Owner == want.Owner && got.Wait != want.Wait:
		return "deadline"
	case got.Owner == want.Owner && got.Lease != want.Lease:
		return "seconds"
	case got.Wait == want.Wait && got.Lease == want.Lease && !slices.ContainsFunc(c.acquires, aboutToUse):
		return "owners"
	}
	return ""
}

// A batch collects the frames of one write.
type batch struct {
	core *Core
	conn *conn
	full bool // a frame did not fit, and no later frame may overtake it
}

// add appends the frame of a request if it fits, and reports whether it did.
func (b *batch) add(rule string, p *progress, m *wire.Message) bool {
	data := wire.Append(b.conn.data, m)
	b.full = b.full || len(data) > b.core.opts.MaxWrite
	if b.full {
		return false
	}

	p.stage = writing
	p.gen = b.conn.gen
	p.start = len(b.conn.data)
	b.conn.data = data
	b.core.frameRules = append(b.core.frameRules, rule)
	return true
}

func (b *batch) addRelease(rule string, p *progress, key string, token uint64) bool {
	return b.add(rule, p, &wire.Message{Op: wire.OpRelease, Key: []byte(key), Token: token})
}

// wrote handles the completion of a write. The number of accepted bytes is an upper bound (rule write-doubt). The
// driver has already delivered the replies that arrived earlier (rule drain).
func (c *Core) wrote(n *conn, accepted int, failed bool) {
	if !n.writing {
		return
	}
	c.inputRule = "sent-per-frame"
	n.writing = false
	n.writingLane = false

	for i := range c.releases {
		switch r := &c.releases[i]; {
		case r.stage != writing || r.gen != n.gen:
		case accepted > r.start:
			r.stage = sent
			r.tries++
		default:
			r.enqueue()
		}
	}

	for i := range c.acquires {
		switch a := &c.acquires[i]; {
		case a.stage != writing || a.gen != n.gen:
		case accepted > a.start:
			a.stage = sent
		default:
			a.enqueue()
		}
	}

	switch {
	case n.state == closing:
		c.endSent(n)
	case failed || accepted < len(n.data):
		c.closeConn("torn-stream", n, demux.ReasonTorn)
	}
	c.giveUpRemembered()
}

// giveUpRemembered gives up the requests that were cancelled, timed out or closed while they were being written (rule
// sent-per-frame).
func (c *Core) giveUpRemembered() {
	for i := range c.releases {
		r := &c.releases[i]
		if r.stage == writing {
			continue
		}
		for j := range c.calls {
			if k := &c.calls[j]; k.cancelled && k.waitsFor(r) {
				c.cancelCall(k, r)
			}
		}
		if r.remembered != demux.CauseNone && r.stage != settled {
			c.giveUpRelease(r, r.remembered)
		}
	}

	for i := range c.acquires {
		if a := &c.acquires[i]; a.remembered != demux.CauseNone && a.stage != writing && a.stage != settled {
			c.giveUpAcquire(a, a.remembered)
		}
	}
}
