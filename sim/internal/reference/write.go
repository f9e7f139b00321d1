package reference

import "ticketing/client/demux"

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
	deadline   demux.Time       // when the request is given up (rules deadline, lane-end)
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

func (p *progress) backToQueue() {
	p.stage = unsent
	p.gen = 0
	p.start = 0
}

func (p *progress) settle() {
	p.stage = settled
	p.deadline = demux.Never
}

// remember defers giving up a request until its write completes. A reply can still settle it before then. Only the
// first cause is kept.
func (c *Core) remember(p *progress, cause demux.Cause) {
	if p.remembered == demux.CauseNone {
		p.remembered = cause
		p.deadline = demux.Never
	}
	c.inputRule = "sent-per-frame"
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
	if !n.greeted {
		b.add("order", new(progress), "H", "1", c.opts.Credential)
	}
	c.addReleases(&b)
	c.addAcquires(&b)
	if len(n.data) == 0 {
		return
	}

	n.greeted = true
	n.writing = true
	n.deadline = after(c.now, demux.Time(c.opts.WriteStall))
	c.emit("order", demux.Effect{Kind: demux.EffectWrite, Gen: n.gen, Data: n.data})
}

// addReleases adds the queued releases of the lane, and then those of callers.
func (c *Core) addReleases(b *batch) {
	for i := range c.orphans {
		if o := &c.orphans[i]; o.stage == unsent && b.add("orphan", &o.progress, "R", o.key, o.token) {
			b.conn.writingLane = true
		}
	}

	for i := range c.releases {
		if r := &c.releases[i]; r.stage == unsent {
			rule := "order"
			if r.tries > 0 {
				rule = "release-again"
			}
			b.add(rule, &r.progress, "R", r.key, r.token)
		}
	}
}

// addAcquires adds the queued acquires that probation allows. Each asks for the rest of its wait (rule deadline).
func (c *Core) addAcquires(b *batch) {
	n := b.conn

	for i := range c.acquires {
		a := &c.acquires[i]
		if a.stage != unsent || c.onProbation(n) {
			continue
		}

		rule := "order"
		if !n.proven && n.probationEnd != 0 {
			rule = "probation" // probation has ended without a reply
		}
		waitMillis := max(0, a.waitEnd-c.now) / milliseconds(1)
		if !b.add(rule, &a.progress, "A", a.key, c.ownerOf(a), uint64(waitMillis), uint64(a.lease)) {
			return
		}

		a.deadline = after(c.now, waitMillis*milliseconds(1)+a.grace)
		if n.probationEnd == 0 {
			n.probationEnd = after(c.now, demux.Time(c.opts.Probe))
		}
	}
}

// A batch collects the frames of one write.
type batch struct {
	core *Core
	conn *conn
	full bool // a frame did not fit, and no later frame may overtake it
}

// add appends the frame of a request if it fits, and reports whether it did.
func (b *batch) add(rule string, p *progress, fields ...any) bool {
	data := appendFrame(b.conn.data, fields...)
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

// onProbation reports whether n must not carry another acquire yet (rule probation).
func (c *Core) onProbation(n *conn) bool {
	return !n.proven && n.probationEnd != 0 && n.probationEnd > c.now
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
			r.backToQueue()
		}
	}

	for i := range c.acquires {
		switch a := &c.acquires[i]; {
		case a.stage != writing || a.gen != n.gen:
		case accepted > a.start:
			a.stage = sent
		default:
			a.backToQueue()
			a.deadline = after(a.waitEnd, a.grace)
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
