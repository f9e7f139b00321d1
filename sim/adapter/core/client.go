package core

import (
	"fmt"
	"io"

	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/reference"
	"ticketing/sim/state"
)

// A Client is one core in a simulation. It implements [adapter.Client] and all its optional interfaces.
type Client struct {
	newCore  func(demux.Options) (demux.Core, error) `state:"own"`
	core     demux.Core
	lockstep *reference.Lockstep // pairs core with the reference model
	probes   *probe.Counts       `state:"own"`
	run

	// Scratch space for one step.
	input   demux.Input      `state:"scratch"`
	effects []adapter.Effect `state:"scratch"`
}

// run is the part of a Client that Start resets and CopyFrom assigns.
type run struct {
	setup    adapter.Setup    `state:"config"`
	now      trace.Time       `state:"report"` // the clock in the latest step
	steps    int              `state:"lossy: decides when the core is checked for leaks"`
	acquires uint64           `state:"report"` // calls so far; each has issued at most one owner
	finding  *adapter.Finding `state:"report"`
}

// Start implements [adapter.Client].
func (c *Client) Start(now trace.Time, s *adapter.Setup) error {
	c.run = run{setup: *s, now: now}
	c.SetProbes(s.Probes)
	if c.core == nil {
		return c.create()
	}
	c.active().Reset(Options(s))
	return nil
}

// create creates the core and its reference model.
func (c *Client) create() error {
	o := Options(&c.setup)
	model, err := reference.New(o)
	if err != nil {
		return err
	}
	core, err := c.newCore(o)
	if err != nil {
		return adapter.ContractViolation("the core rejects valid options: " + err.Error())
	}

	c.core = core
	c.lockstep = reference.NewLockstep(core, model)
	c.probes.Attach(core)
	return nil
}

// active returns the core, in lockstep with the reference model if the run asks for that.
func (c *Client) active() demux.Core {
	if c.setup.Reference {
		return c.lockstep
	}
	return c.core
}

// Step implements [adapter.Client]. The enumerations of package demux have the same values as those of packages adapter
// and trace, which a test verifies.
func (c *Client) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	c.now = now
	c.steps++
	if in.Kind == adapter.Acquire {
		c.acquires++
	}

	to := &c.input
	to.Kind = demux.InputKind(in.Kind)
	to.Failed = in.Failed
	to.Op = demux.OpID(in.Op << c.setup.OpShift)
	to.Gen = demux.Generation(in.Conn)
	to.Key = in.Key
	to.Token = in.Token
	to.Wait = in.Wait
	to.Lease = in.Lease
	to.Deadline = demux.Time(in.Deadline)
	to.Data = in.Data
	to.N = in.N

	c.effects = c.translate(c.effects, c.active().Step(demux.Time(now), to))
	if c.setup.Reference && c.finding == nil {
		c.finding = c.check()
	}
	return c.effects, nil
}

// translate converts effects of the core, reusing the memory of buf.
func (c *Client) translate(buf []adapter.Effect, effects []demux.Effect) []adapter.Effect {
	buf = state.Resize(buf, len(effects))
	for i := range effects {
		from, to := &effects[i], &buf[i]
		to.Kind = adapter.EffectKind(from.Kind)
		to.Outcome = trace.Outcome(from.Outcome)
		to.Op = c.traceOp(from.Op)
		to.Conn = trace.ConnID(from.Gen)
		to.Token = from.Token
		to.Data = from.Data
		to.Reason = trace.Reason(from.Reason)
		to.Cause = trace.Cause(from.Cause)
		to.Resent = from.Resent
		to.Tries = from.Tries
		to.Lease = from.Lease
		to.Addr = ""
		if from.Kind == demux.EffectDial {
			to.Addr = c.addr(from.Addr)
		}
	}
	return buf
}

// addr returns the configured address with index i. A faulty core may name any index.
func (c *Client) addr(i int) string {
	if i < 0 || i >= len(c.setup.Addrs) {
		return fmt.Sprint("address ", i)
	}
	return c.setup.Addrs[i]
}

// traceOp converts an operation ID of the core to that of the trace.
func (c *Client) traceOp(op demux.OpID) trace.OpID { return trace.OpID(op >> c.setup.OpShift) }

// Deadline implements [adapter.Client].
func (c *Client) Deadline() trace.Time { return trace.Time(c.core.Deadline()) }

// AcquireOf implements [adapter.Attributor].
func (c *Client) AcquireOf(owner uint64) trace.OpID { return c.traceOp(c.core.AcquireOf(owner)) }

// CopyFrom implements [adapter.Cloner].
func (c *Client) CopyFrom(src adapter.Client) {
	from := src.(*Client)
	c.run = from.run
	if c.core == nil {
		if err := c.create(); err != nil {
			panic(err) // src was created with the same options
		}
	}
	c.active().CopyFrom(from.active())
}

// AppendState implements [adapter.Cloner].
func (c *Client) AppendState(now trace.Time, dst []byte) []byte {
	return c.active().AppendState(demux.Time(now), dst)
}

// SetProbes makes the core count its coverage probes in counts, which may be nil. CopyFrom keeps the setting.
func (c *Client) SetProbes(counts *probe.Counts) {
	c.probes = counts
	counts.Attach(c.core)
}

// Orphans implements [adapter.Inspector].
func (c *Client) Orphans(yield func(key string, token uint64)) {
	c.lockstep.Entries(func(e demux.Entry) {
		if e.Kind == demux.EntryOrphan {
			yield(e.Key, e.Token)
		}
	})
}

// Dump implements [adapter.Inspector].
func (c *Client) Dump(now trace.Time, out io.Writer) {
	if c.setup.Reference {
		fmt.Fprintf(out, "  the tables of the reference model: %s\n", c.lockstep.Tables())
	}
	present := *c // describes times relative to now
	present.now = now
	c.lockstep.Entries(func(e demux.Entry) { fmt.Fprintf(out, "  %s\n", present.describeEntry(&e)) })
}

// FullTables describes, for people, how full the tables of the reference model are. It returns "" unless one is nearly
// full.
func (c *Client) FullTables() string {
	if !c.setup.Reference || !c.lockstep.NearlyFull() {
		return ""
	}
	return c.lockstep.Tables()
}
