package core

import (
	"fmt"

	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
)

// A Client runs one [demux.Core] in a simulation. It implements [adapter.Client], [adapter.Attributor],
// [adapter.Cloner], [adapter.SelfChecker] and [adapter.Inspector].
type Client struct {
	newCore func(demux.Options) (demux.Core, error) `state:"own"`
	core    demux.Core
	probes  *probe.Counts `state:"own"`
	run

	// Scratch space for one step.
	input    demux.Input      `state:"scratch"`
	effects  []adapter.Effect `state:"scratch"`
	findings []*trace.Failure `state:"scratch"`
}

// run is the part of a Client that Start resets and CopyFrom assigns.
type run struct {
	setup adapter.Setup `state:"config"`
	steps int           `state:"unexplored: it only spaces out leak checks, and a scope checks on every step"`

	closing bool `state:"derived: core"` // the core has received InputClose
}

// Start implements [adapter.Client].
func (c *Client) Start(_ trace.Time, s *adapter.Setup) error {
	c.run = run{setup: *s}
	c.findings = nil
	c.probes = s.Probes
	return c.create()
}

func (c *Client) create() error {
	core, err := c.newCore(Options(&c.setup))
	if err != nil {
		return adapter.InterfaceViolation("the core rejects valid options: " + err.Error())
	}
	c.core = core
	c.probes.Attach(core)
	return nil
}

// Step implements [adapter.Client].
func (c *Client) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	c.steps++

	to := &c.input
	to.Kind = inputKindOf(in.Kind)
	to.Failed = in.Failed && in.Kind == adapter.Wrote
	to.Op = demux.OpID(in.Op << c.setup.OpShift)
	to.Gen = demux.Generation(in.Conn)
	to.Key = in.Key
	to.Token = in.Token
	to.Wait = in.Wait
	to.Lease = in.Lease
	to.Deadline = demux.Time(in.Deadline)
	to.Data = in.Data
	to.N = in.N
	to.Promised = in.Promised

	// Like package client, pass on only the first Close. The step must still fire any timers that are due.
	if in.Kind == adapter.Shutdown && c.closing {
		*to = demux.Input{Kind: demux.InputTick}
	}
	c.closing = c.closing || in.Kind == adapter.Shutdown

	effects := c.core.Step(demux.Time(now), to)
	c.effects = c.translate(c.effects, effects)
	c.findings = nil
	c.addFinding(c.checkLeaks())
	for i := range effects {
		c.addFinding(checkDetails(&effects[i]))
	}
	return c.effects, nil
}

func (c *Client) addFinding(f *trace.Failure) {
	if f != nil {
		c.findings = append(c.findings, f)
	}
}

// checkDetails verifies the details of an effect that package client relies on, but that are optional for other clients
// or missing from the trace.
func checkDetails(e *demux.Effect) *trace.Failure {
	switch isClose := e.Kind == demux.EffectClose; {
	case e.Outcome == demux.Granted && e.Lease == 0:
		return adapter.InterfaceViolation("the core returns a grant without its lease")
	case isClose && (e.Reason == demux.ReasonNone || e.Reason >= demux.ReasonLost):
		return adapter.InterfaceViolation("the core closes a connection without a reason of its own")
	case isClose && (e.Reason == demux.ReasonMoved) != (e.Data != nil):
		return adapter.InterfaceViolation("the core must name a leader if and only if it closes for a redirect")
	}
	return nil
}

// leakCheckInterval is the number of steps between checks for leaked slots. One check costs as much as a few steps.
const leakCheckInterval = 16

// checkLeaks looks for leaked table slots, which would otherwise go unnoticed until memory runs out. To save time, we
// normally check only periodically and after Close. Under the model checker, we check on every step.
func (c *Client) checkLeaks() *trace.Failure {
	closed := len(c.effects) > 0 && c.effects[len(c.effects)-1].Outcome == trace.Closed
	if !closed && !c.setup.Scope && c.steps%leakCheckInterval != 0 {
		return nil
	}
	core, ok := c.core.(interface{ FindLeak() *demux.Leak })
	if !ok {
		return nil
	}
	if leak := core.FindLeak(); leak != nil {
		return c.failureOf(leak)
	}
	return nil
}

// failureOf describes a leak in the terms of the trace.
func (c *Client) failureOf(leak *demux.Leak) *trace.Failure {
	client := int16(c.setup.Index)
	f := &trace.Failure{Property: adapter.PropertySlotLeak}
	note := fmt.Sprintf("in client %d, %s", client, leak.Problem)
	if leak.Key != "" {
		f.Request = &trace.Event{Client: client, Op: c.traceOp(leak.Op), Token: leak.Token}
		key := trace.Quote([]byte(leak.Key))
		name := fmt.Sprintf("release of %s with token %d", key, leak.Token)
		if leak.Token == 0 {
			f.Request.Owner = trace.Owner{Client: client, N: leak.Owner}
			name = fmt.Sprintf("acquire of %s with owner %d", key, leak.Owner)
		}
		note = fmt.Sprintf("client %d's %s %s, so it may never be freed", client, name, leak.Problem)
	}

	f.Notes = []string{note}
	if !c.setup.Scope {
		f.Notes = append(f.Notes, fmt.Sprintf("the tables are checked only every %d inputs, so the cause may be in an "+
			"earlier step", leakCheckInterval))
	}
	return f
}

// Findings implements [adapter.SelfChecker].
func (c *Client) Findings() []*trace.Failure { return c.findings }

// translate converts the core's effects to simulator effects, reusing buf.
func (c *Client) translate(buf []adapter.Effect, effects []demux.Effect) []adapter.Effect {
	buf = state.Resize(buf, len(effects))
	for i := range effects {
		from, to := &effects[i], &buf[i]
		to.Kind = effectKindOf(from.Kind)
		to.Outcome = OutcomeOf(from.Outcome)
		to.Op = c.traceOp(from.Op)
		to.Conn = trace.ConnID(from.Gen)
		to.Key = from.Key
		to.Token = from.Token
		to.Data = from.Data
		to.Reason = ""
		if from.Reason != demux.ReasonNone {
			to.Reason = from.Reason.String()
		}
		to.Cause = causeOf(from.Cause)
		if from.Resent {
			to.Cause = trace.CauseResent
		}
		if from.Unreleased > 0 {
			to.Cause = trace.CauseUnreleased
		}
		to.Attempts = from.Attempts
		to.Lease = from.Lease
		to.Addr = ""
		if from.Kind == demux.EffectDial {
			to.Addr = c.addr(from.Addr)
		}
	}
	return buf
}

// addr returns the ith configured address. It tolerates an out-of-range index, which a buggy core may produce.
func (c *Client) addr(i int) string {
	if i < 0 || i >= len(c.setup.Addrs) {
		return fmt.Sprint("address ", i)
	}
	return c.setup.Addrs[i]
}

// traceOp converts a core operation ID to a trace operation ID.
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
	c.core.CopyFrom(from.core)
}

// AppendState implements [adapter.Cloner].
func (c *Client) AppendState(now trace.Time, dst []byte) []byte {
	return c.core.AppendState(demux.Time(now), dst)
}

// SetProbes directs the core's coverage probes to counts, which may be nil. CopyFrom does not change this setting.
func (c *Client) SetProbes(counts *probe.Counts) {
	c.probes = counts
	counts.Attach(c.core)
}

// Orphans implements [adapter.Inspector].
func (c *Client) Orphans(yield func(key string, token uint64)) {
	if core, ok := c.core.(interface{ Orphans(func(string, uint64)) }); ok {
		core.Orphans(yield)
	}
}
