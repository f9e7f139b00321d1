// Package reference is the reference model of the client: a second implementation of [demux.Core], written for clarity
// and not for speed. It shares only the codec with the production core. [Lockstep] runs both on the same inputs and
// reports the first step in which they diverge.
//
// The model implements the rules of the protocol (package rule). Where the protocol leaves a choice, it follows the
// policy documented in package demux. To find the code for a rule, search for the rule's ID.
//
//   - core.go: the state, and the phases of a step
//   - acquire.go, release.go: callers' requests, from call to outcome
//   - orphan.go: held grants, and grants that arrive for no caller
//   - connection.go, write.go, reply.go: connections, and what is written to and read from them
//   - handshake.go: the challenge and the leader check
//   - dial.go: when to dial, and which address
//   - timer.go, close.go: timeouts and shutdown
//   - state.go, entry.go: the state, encoded for the model checker and listed for comparison
//   - lockstep.go, divergence.go, format.go: the comparison with a client
package reference

import (
	"slices"

	"ticketing/client/demux"
)

// Core is the reference model. It implements [demux.Core], and attaches to each effect the rule that causes it.
//
// All tables are in order of arrival. A request keeps its position until it is settled, so rule unsent-moves needs no
// code.
type Core struct {
	opts demux.Options `state:"config"`
	now  demux.Time

	acquires []acquire
	releases []release
	calls    []call // pending calls of Release; several can share one release
	issued   uint64 // number of owners made so far

	orphans   []orphan
	held      []grant
	highWater uint64 // the lane releases no token up to this one (rule held-grant)

	conns []conn // from dial to InputClosed, at most MaxClosing
	dials demux.Generation
	next  nextDial

	closing  bool       // Close was called
	closeOp  demux.OpID // the pending call of Close, or 0
	closeEnd demux.Time // end of the grace period of Close

	// These describe the current step only.
	settled    bool           `state:"scratch"` // a request was settled
	effects    []demux.Effect `state:"scratch"`
	rules      []string       `state:"scratch"` // the rule of each effect
	frameRules []string       `state:"scratch"` // the rule of each frame that was written
	inputRule  string         `state:"scratch"` // the rule under which the input was handled; may be empty
}

// New returns a reference model, or the error of [demux.Options.WithDefaults].
func New(o demux.Options) (*Core, error) {
	o, err := o.WithDefaults()
	if err != nil {
		return nil, err
	}
	c := new(Core)
	c.Reset(o)
	return c, nil
}

// Reset makes c equal to New(o) and reuses its memory. It panics on options that New rejects.
func (c *Core) Reset(o demux.Options) {
	o, err := o.WithDefaults()
	if err != nil {
		panic(err)
	}
	o.Addrs = append(c.opts.Addrs[:0], o.Addrs...)

	*c = Core{
		opts:  o,
		next:  nextDial{hint: noHint},
		dials: demux.Generation(o.First),

		// Keep the memory.
		acquires:   c.acquires[:0],
		releases:   c.releases[:0],
		calls:      c.calls[:0],
		orphans:    c.orphans[:0],
		held:       c.held[:0],
		conns:      c.conns[:0],
		effects:    c.effects[:0],
		rules:      c.rules[:0],
		frameRules: c.frameRules[:0],
	}
}

// CopyFrom makes c equal to src, which must be a *Core.
func (c *Core) CopyFrom(src demux.Core) {
	s := src.(*Core)
	old := *c
	*c = *s

	c.opts.Addrs = append(old.opts.Addrs[:0], s.opts.Addrs...)
	c.acquires = append(old.acquires[:0], s.acquires...)
	c.releases = append(old.releases[:0], s.releases...)
	c.calls = append(old.calls[:0], s.calls...)
	c.orphans = append(old.orphans[:0], s.orphans...)
	c.held = append(old.held[:0], s.held...)

	c.effects = old.effects[:0]
	c.rules = old.rules[:0]
	c.frameRules = old.frameRules[:0]

	c.conns = old.conns[:0]
	for i := range s.conns {
		n := c.addConn()
		read, data := n.read, n.data
		*n = s.conns[i]
		n.read = append(read, n.read...)
		n.data = append(data, n.data...)
	}
}

// Step handles the input, fires the timers that are due, and then dials or writes. Because the input comes first, a
// reply counts even if its request is overdue (rule grant-wins). The effects are valid until the next Step.
func (c *Core) Step(now demux.Time, in *demux.Input) []demux.Effect {
	c.now = max(c.now, now) // rule clock
	c.effects = c.effects[:0]
	c.rules = c.rules[:0]
	c.frameRules = c.frameRules[:0]
	c.inputRule = ""

	c.handle(in)
	c.fireTimers()
	c.dial()
	c.write()
	c.forgetSettled()
	c.settleClose()
	return c.effects
}

func (c *Core) handle(in *demux.Input) {
	switch in.Kind {
	case demux.InputAcquire:
		c.acquire(in)
	case demux.InputRelease:
		c.release(in)
	case demux.InputCancel:
		c.cancel(in.Op)
	case demux.InputClose:
		c.close(in.Op)
	case demux.InputTick: // only the timers act
	default:
		c.handleConnEvent(in)
	}
}

func (c *Core) handleConnEvent(in *demux.Input) {
	n := c.conn(in.Gen)
	if n == nil {
		c.inputRule = "generations"
		return
	}

	switch in.Kind {
	case demux.InputOpened:
		if n.state == dialing {
			n.state = open
		} else {
			c.inputRule = "generations"
		}
	case demux.InputReceived:
		c.received(n, in.Data)
	case demux.InputWrote:
		c.wrote(n, in.N, in.Failed)
	case demux.InputClosed:
		c.closed(n)
	}
}

func (c *Core) cancel(op demux.OpID) {
	c.inputRule = "cancel"
	for i := range c.acquires {
		// If the caller's deadline has passed, the timer ends the acquire instead (rule deadline).
		if a := &c.acquires[i]; !a.kept() && a.op == op && a.callerEnd > c.now {
			c.giveUpAcquire(a, demux.CauseCancelled)
		}
	}
	for i := range c.calls {
		if k := &c.calls[i]; k.op == op {
			c.cancelCall(k, c.releaseOf(k))
		}
	}
}

func (c *Core) emit(rule string, e demux.Effect) {
	c.effects = append(c.effects, e)
	c.rules = append(c.rules, rule)
}

func (c *Core) complete(rule string, op demux.OpID, outcome demux.Effect) {
	outcome.Kind = demux.EffectComplete
	outcome.Op = op
	c.emit(rule, outcome)
	c.settled = true
}

// forgetSettled removes the requests that were settled in this step. Removal is deferred so that pointers into the
// tables stay valid during a step.
func (c *Core) forgetSettled() {
	if !c.settled {
		return
	}
	c.settled = false
	c.acquires = slices.DeleteFunc(c.acquires, func(a acquire) bool { return a.stage == settled })
	c.releases = slices.DeleteFunc(c.releases, func(r release) bool { return r.stage == settled })
	c.calls = slices.DeleteFunc(c.calls, func(k call) bool { return k.op == 0 })
}
