package reference

import (
	"strconv"

	"ticketing/client/demux"
)

// An acquire is a pending call of Acquire.
type acquire struct {
	progress
	op      demux.OpID
	key     string
	number  uint64     // the counter in its owner
	lease   uint32     // milliseconds
	waitEnd demux.Time // time of the call plus the wait
	grace   demux.Time // how long after the wait a reply may still arrive
}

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

	wait := milliseconds(in.Wait)
	grace := demux.Time(c.opts.Grace) + wait/1000
	if in.Deadline != 0 { // shorten the wait, so that the server's timeout arrives before the caller's deadline
		wait = max(0, min(wait, max(0, in.Deadline)-after(c.now, grace)))
	}

	c.owners++
	waitEnd := after(c.now, wait)
	c.acquires = append(c.acquires, acquire{
		progress: progress{deadline: after(waitEnd, grace)},
		op:       in.Op,
		key:      in.Key,
		number:   c.owners,
		lease:    in.Lease,
		waitEnd:  waitEnd,
		grace:    grace,
	})
}

// ownerOf returns the owner that identifies an acquire to the server (rule owners). The result is valid until the next
// call.
func (c *Core) ownerOf(a *acquire) []byte {
	c.owner = append(append(c.owner[:0], c.opts.Prefix...), '-')
	c.owner = strconv.AppendUint(c.owner, a.number, 10)
	return c.owner
}

func (c *Core) endAcquire(rule string, a *acquire, outcome demux.Effect) {
	c.complete(rule, a.op, outcome)
	a.settle()
}

// giveUpAcquire abandons an acquire because of a cancel, its deadline, or Close.
func (c *Core) giveUpAcquire(a *acquire, cause demux.Cause) {
	switch a.stage {
	case unsent:
		c.endAcquire(ruleOf(cause), a, demux.Effect{Outcome: demux.NotSent, Cause: cause})
	case writing:
		c.remember(&a.progress, cause)
	case sent:
		c.endAcquire(ruleOf(cause), a, demux.Effect{Outcome: demux.Indeterminate})
		c.giveUpConn(cause)
	}
}

// replyToAcquire settles the acquire that an A, T or B frame answers, and reports whether there is one. Replies match
// by key and owner, never by order (rules match, no-fifo, wrong-key).
func (c *Core) replyToAcquire(n *conn, f *Frame) bool {
	for i := range c.acquires {
		a := &c.acquires[i]
		if !a.on(n) || a.key != string(f.Key) || string(c.ownerOf(a)) != string(f.Owner) {
			continue
		}

		switch f.Op {
		case OpGranted: // the caller gets the lease that the server named (rule lease-start)
			rule := a.matchRule()
			if a.remembered != demux.CauseNone {
				rule = "grant-wins"
			}
			c.endAcquire(rule, a, demux.Effect{Outcome: demux.Granted, Token: f.Token, Lease: f.Lease})
			c.hold(a.key, f.Token, f.Lease)
		case OpTimedOut:
			c.inputRule = "values"
			c.endAcquire("values", a, demux.Effect{Outcome: demux.TimedOut})
		case OpBusy:
			c.inputRule = "busy"
			c.endAcquire("busy", a, demux.Effect{Outcome: demux.Busy})
		}
		return true
	}
	return false
}
