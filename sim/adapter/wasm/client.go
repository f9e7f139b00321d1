package wasm

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/wasm/internal/abi"
)

// A client is an [adapter.Client] that runs a guest.
type client struct {
	program *program
	tuned   bool     // the guest uses Setup.Tuning
	machine *machine // nil before Start and after Close

	origin   trace.Time // time on the client's clock at Start
	starting bool       // the effects of Start have not been returned yet
	message  []byte
}

// Start implements [adapter.Client].
func (c *client) Start(now trace.Time, s *adapter.Setup) error {
	message, err := c.setupMessage(s)
	if err != nil {
		return err
	}
	if c.machine == nil || c.machine.crashed || c.machine.memory.spent() {
		c.Close()
		if c.machine, err = newMachine(c.program); err != nil {
			return err
		}
	}

	m := c.machine
	if err := m.reset(s); err != nil {
		return err
	}
	c.origin = now
	m.effects = m.effects[:0]
	err = m.step(message)
	c.starting = len(m.effects) > 0
	return err
}

func (c *client) setupMessage(s *adapter.Setup) (message []byte, err error) {
	setup := abi.Setup{
		Addrs:     s.Addrs,
		Secret:    []byte(s.Secret),
		Seed:      s.Seed,
		OwnerBase: s.OwnerBase,
		NoCancel:  s.NoCancel,
	}
	if c.tuned {
		if setup.Tuning, err = json.Marshal(core.Options(s)); err != nil {
			return nil, err
		}
	}
	return json.Marshal(setup)
}

// Step implements [adapter.Client].
func (c *client) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	m := c.machine
	m.scheduler.advance(max(0, min(now, c.Deadline())-c.origin-m.now))
	m.now = max(m.now, now-c.origin) // the Go runtime needs a monotonic clock
	m.skew += in.Jump
	if !c.starting {
		m.effects = m.effects[:0]
	}
	c.starting = false

	relative := *in
	if in.Deadline != 0 {
		relative.Deadline = cmp.Or(in.Deadline-c.origin, -1) // avoid 0, which means no deadline; negative is fine
	}
	c.message = abi.AppendInput(c.message[:0], &relative)
	err := m.step(c.message)

	// Drop effects on an ended connection. An overdue timer may have triggered them before the guest saw this input.
	if in.Kind == adapter.Ended {
		m.effects = slices.DeleteFunc(m.effects, func(e adapter.Effect) bool { return e.Conn == in.Conn })
	}
	return m.effects, err
}

// Deadline implements [adapter.Client].
func (c *client) Deadline() trace.Time {
	const horizon = 100 * 365 * 24 * time.Hour // treat later timers as "never" to avoid overflow
	switch m := c.machine; {
	case m == nil:
		return trace.Never
	case c.starting:
		return c.origin
	case m.sleep > horizon:
		return trace.Never
	default:
		return c.origin + m.now + m.sleep
	}
}

// Findings implements [adapter.SelfChecker].
func (c *client) Findings() []*trace.Failure {
	if c.machine == nil {
		return nil
	}
	return c.machine.findings
}

// TakeLog implements [adapter.Logger].
func (c *client) TakeLog() []string {
	if c.machine == nil { // Start failed
		return nil
	}
	return c.machine.log.Take()
}

// Close frees the guest's memory. The client can be restarted afterward.
func (c *client) Close() error {
	m := c.machine
	if m == nil {
		return nil
	}
	c.machine = nil
	return m.close()
}
