// Package reference is the Ticketing protocol as a program: a client core that is written to be read.
//
// To look a rule up, search for its ID. Rules has a sentence for each. Each file has one concern:
//
//   - acquire.go, release.go: the requests of callers, from the call to the outcome
//   - orphan.go: grants that arrive for no caller, and grants that callers hold
//   - connection.go, write.go, reply.go: a connection, what is written on it, and what is read
//   - dial.go: when the client dials, and which address
//   - timer.go, close.go: what happens when time is over, and at the end
//   - frame.go: the frames, byte by byte
//
// The specification shares no code with the client that ships. Pair runs the two on the same inputs and reports the
// first step in which the client does something else.
//
// Where the protocol leaves a choice, package demux says what every core does.
package reference

import (
	"slices"

	"ticketing/client/demux"
)

// Core is the specification as a client core. Each effect carries the rule that demands it.
//
// All tables are in order of arrival. A request keeps its place until it is settled: so rule unsent-moves needs no
// code.
type Core struct {
	o   demux.Options
	now demux.Time

	acquires []acquire
	releases []release
	calls    []call // of Release: several can share one release
	owners   uint64 // acquires that got an owner so far

	orphans []orphan
	held    []grant
	mark    uint64 // see held-grant

	conns []conn // from dial to InputClosed, at most MaxClosing
	dials demux.Generation
	next  nextDial

	closing  bool       // Close was called
	closeOp  demux.OpID // and is not settled
	closeEnd demux.Time // when the last connection is closed in any case

	// These describe the current step only.
	settled    bool // a request was settled
	effects    []demux.Effect
	rules      []string // the rule of each effect
	frameRules []string // the rule of each frame that was written
	inputRule  string   // the rule under which the input was handled; may be empty

	owner []byte // see ownerOf
}

// New returns a core. Its errors are those of demux.Options.WithDefaults.
func New(o demux.Options) (*Core, error) {
	o, err := o.WithDefaults()
	if err != nil {
		return nil, err
	}
	c := new(Core)
	c.Reset(o)
	return c, nil
}

// Reset makes c the core that New(o) returns. It panics where New returns an error.
func (c *Core) Reset(o demux.Options) {
	o, err := o.WithDefaults()
	if err != nil {
		panic(err)
	}
	o.Addrs = append(c.o.Addrs[:0], o.Addrs...)
	*c = Core{
		o: o, next: nextDial{hint: noHint}, owners: o.First, dials: demux.Generation(o.First),
		acquires: c.acquires[:0], releases: c.releases[:0], calls: c.calls[:0],
		orphans: c.orphans[:0], held: c.held[:0], conns: c.conns[:0],
		effects: c.effects[:0], rules: c.rules[:0], frameRules: c.frameRules[:0], owner: c.owner,
	}
}

// CopyFrom makes c equal to src, which must be a *Core.
func (c *Core) CopyFrom(src demux.Core) {
	s, old := src.(*Core), *c
	*c = *s
	c.o.Addrs = append(old.o.Addrs[:0], s.o.Addrs...)
	c.acquires = append(old.acquires[:0], s.acquires...)
	c.releases = append(old.releases[:0], s.releases...)
	c.calls = append(old.calls[:0], s.calls...)
	c.orphans = append(old.orphans[:0], s.orphans...)
	c.held = append(old.held[:0], s.held...)

	c.effects = old.effects[:0]
	c.rules = old.rules[:0]
	c.frameRules = old.frameRules[:0]
	c.owner = old.owner

	c.conns = old.conns[:0]
	for i := range s.conns {
		n := c.addConn()
		read, data := n.read, n.data
		*n = s.conns[i]
		n.read, n.data = append(read, n.read...), append(data, n.data...)
	}
}

// Step handles the input, then the timers that are due, then dials or writes. An input comes before the timers, so a
// reply that has arrived counts even if its request is overdue (grant-wins).
func (c *Core) Step(now demux.Time, in *demux.Input) []demux.Effect {
	c.now = max(c.now, now) // clock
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
		return
	case demux.InputRelease:
		c.release(in)
		return
	case demux.InputCancel:
		c.cancel(in.Op)
		return
	case demux.InputClose:
		c.close(in.Op)
		return
	case demux.InputTick:
		return
	}
	n := c.conn(in.Gen)
	if n == nil {
		c.inputRule = "generations"
		return
	}
	switch in.Kind {
	case demux.InputOpened:
		if n.state == dialling {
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
		if a := &c.acquires[i]; a.op == op {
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

func (c *Core) complete(rule string, op demux.OpID, how demux.Effect) {
	how.Kind, how.Op = demux.EffectComplete, op
	c.emit(rule, how)
	c.settled = true
}

// forgetSettled removes what was settled in this step. Until then pointers into the tables stay valid.
func (c *Core) forgetSettled() {
	if !c.settled {
		return
	}
	c.settled = false
	c.acquires = slices.DeleteFunc(c.acquires, func(a acquire) bool { return a.stage == settled })
	c.releases = slices.DeleteFunc(c.releases, func(r release) bool { return r.stage == settled })
	c.calls = slices.DeleteFunc(c.calls, func(k call) bool { return k.op == 0 })
}
