package reference

import (
	"cmp"

	"ticketing/client/demux"
	"ticketing/client/wire"
)

// An acquire is a pending A request.
type acquire struct {
	progress
	op        demux.OpID // 0 once the caller has its outcome
	key       string
	owner     uint64
	lease     demux.Time // whole seconds
	grace     demux.Time // how long after the wait a reply may still arrive
	waitEnd   demux.Time // time of the call plus the wait
	callerEnd demux.Time // the caller's own deadline, or Never
	replyEnd  demux.Time // when the reply is missing; set when the frame is written
}

// kept reports whether a has outlived its caller's deadline and only waits for its reply (rule deadline).
func (a *acquire) kept() bool { return a.op == 0 }

// acquire queues an acquire, or refuses it at once.
func (c *Core) acquire(in *demux.Input) {
	switch {
	case c.closing:
		c.complete("shut-down", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseClosed})
		return
	case len(c.acquires) == c.opts.MaxAcquires:
		c.complete("own-capacity", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseFull})
		return
	}

	wait := max(second, roundUp(milliseconds(in.Wait))) // rule seconds
	a := acquire{
		op:        in.Op,
		key:       in.Key,
		owner:     c.newOwner(),
		lease:     roundUp(milliseconds(in.Lease)),
		grace:     demux.Time(c.opts.Grace) + wait/1000,
		waitEnd:   after(c.now, wait),
		callerEnd: cmp.Or(in.Deadline, demux.Never),
	}
	a.queueEnd = min(a.callerEnd, after(c.now, max(wait, demux.Time(c.opts.ConnectTimeout))))
	a.enqueue()
	c.acquires = append(c.acquires, a)
}

// wireWait returns the wait for a frame that is written now: the rest of the wait, shortened so that the server's
// timeout arrives before the caller's deadline (rule deadline). It is never 0, which would wait forever.
func (a *acquire) wireWait(now demux.Time) demux.Time {
	wait := roundUp(a.waitEnd - now)
	if a.callerEnd != demux.Never {
		wait = min(wait, roundDown(a.callerEnd-now-a.grace))
	}
	return max(second, wait)
}

func (c *Core) endAcquire(rule string, a *acquire, outcome demux.Effect) {
	if !a.kept() {
		c.complete(rule, a.op, outcome)
	}
	c.settled = true
	a.settle()
}

// expireAcquire handles the timer of an acquire. If only the caller has run out of time, a sent acquire keeps waiting
// for its reply, so that the connection can stay open (rule deadline).
func (c *Core) expireAcquire(a *acquire) {
	if a.stage != sent || a.deadline == a.replyEnd {
		c.giveUpAcquire(a, demux.CauseDeadline)
		return
	}

	c.inputRule = "deadline"
	c.complete("deadline", a.op, demux.Effect{Outcome: demux.Indeterminate})
	a.op = 0
	a.deadline = a.replyEnd
}

// giveUpAcquire abandons an acquire because of a cancel, its deadline, or Close.
func (c *Core) giveUpAcquire(a *acquire, cause demux.Cause) {
	switch a.stage {
	case unsent:
		c.endAcquire(ruleOf(cause), a, demux.Effect{Outcome: demux.NotSent, Cause: cause})
	case writing:
		if a.remembered == demux.CauseNone {
			c.remember(&a.progress, cause)
			c.giveUpConn("sent-per-frame", a.gen, cause)
		}
	case sent:
		c.endAcquire(ruleOf(cause), a, demux.Effect{Outcome: demux.Indeterminate})
		c.giveUpConn(ruleOf(cause), a.gen, cause)
	}
}

// replyToAcquire settles the acquire that an A, T or B frame answers, and reports whether there is one. Replies match
// by key and owner, never by order (rules match, no-fifo, wrong-key).
func (c *Core) replyToAcquire(n *conn, m *wire.Message) bool {
	for i := range c.acquires {
		a := &c.acquires[i]
		if !a.on(n) || a.owner != m.Owner || a.key != string(m.Key) {
			continue
		}

		switch m.Op {
		case wire.OpGranted:
			c.granted(a, m)
		case wire.OpTimedOut:
			c.inputRule = "values"
			c.endAcquire("values", a, demux.Effect{Outcome: demux.TimedOut})
		case wire.OpBusy:
			c.inputRule = "busy"
			c.endAcquire("busy", a, demux.Effect{Outcome: demux.Busy})
		}
		return true
	}
	return false
}

// granted delivers a grant with the full lease that was asked for (rule lease-start). If the caller has left, the grant
// is an orphan.
func (c *Core) granted(a *acquire, m *wire.Message) {
	rule := a.matchRule()
	if a.deadline <= c.now {
		rule = "grant-wins"
	}
	leaseMillis := uint32(a.lease / milliseconds(1))
	c.endAcquire(rule, a, demux.Effect{Outcome: demux.Granted, Token: m.Token, Lease: leaseMillis})

	if a.kept() {
		c.inputRule = "deadline"
		c.orphaned(m)
	} else {
		c.hold(a.key, m.Token, a.lease)
	}
}
