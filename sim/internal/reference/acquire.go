package reference

import (
	"strconv"

	"ticketing/client/demux"
)

// acquire is an acquire that is not settled.
type acquire struct {
	progress
	op      demux.OpID
	key     string
	number  uint64 // of its owner
	lease   uint32
	waitEnd demux.Time // the call + the wait
	grace   demux.Time
}

func (c *Core) acquire(in *demux.Input) {
	switch {
	case c.closing:
		c.complete("shut-down", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseClosed})
		return
	case len(c.acquires) == c.o.MaxAcquires:
		c.complete("own-capacity", in.Op, demux.Effect{Outcome: demux.NotSent, Cause: demux.CauseFull})
		return
	}
	wait := milliseconds(in.Wait)
	grace := demux.Time(c.o.Grace) + wait/1000
	if in.Deadline != 0 { // of the caller: the service's T has to come before it
		wait = max(0, min(wait, max(0, in.Deadline)-after(c.now, grace)))
	}
	c.owners++
	waitEnd := after(c.now, wait)
	c.acquires = append(c.acquires, acquire{
		progress: progress{limit: after(waitEnd, grace)},
		op:       in.Op, key: in.Key, number: c.owners, lease: in.Lease, waitEnd: waitEnd, grace: grace,
	})
}

// ownerOf is the owner that names an acquire to the service (owners). It is valid until the next call.
func (c *Core) ownerOf(a *acquire) []byte {
	c.owner = append(append(c.owner[:0], c.o.Prefix...), '-')
	c.owner = strconv.AppendUint(c.owner, a.number, 10)
	return c.owner
}

func (c *Core) endAcquire(rule string, a *acquire, how demux.Effect) {
	c.complete(rule, a.op, how)
	a.settle()
}

// giveUpAcquire ends an acquire that was cancelled, is overdue, or meets Close.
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

// replyToAcquire settles the acquire that an A, T or B answers, and reports whether there is one. Key and owner decide,
// not the order (match, no-fifo, wrong-key).
func (c *Core) replyToAcquire(n *conn, f *Frame) bool {
	for i := range c.acquires {
		a := &c.acquires[i]
		if !a.on(n) || a.key != string(f.Key) || string(c.ownerOf(a)) != string(f.Owner) {
			continue
		}
		switch f.Op {
		case OpGranted: // even if a cancel is remembered (grant-wins); with the lease as it was named (lease-start)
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
