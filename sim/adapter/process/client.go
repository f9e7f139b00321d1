package process

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/internal/lines"
)

// Limits on how long, in virtual time, and how many times a driver may sleep before it is ready.
const (
	readyTimeout  = time.Minute
	readyTicksMax = 1000
)

// A client is an [adapter.Client] that runs a driver.
type client struct {
	driver *driver
	child  *child.Process // nil before Start and after Close
	traits trace.Traits   // as announced by the child
	addrs  int            // number of node addresses given to the child
	calls  calls
	log    driverLog

	interrupt context.Context // may be nil

	origin   trace.Time // time on the client's clock when the child's clock was 0
	started  trace.Time // time on the client's clock at Start
	starting bool       // the effects of Start have not been returned yet
	effects  []adapter.Effect
}

// SetInterrupt implements [adapter.Interrupter].
func (c *client) SetInterrupt(ctx context.Context) { c.interrupt = ctx }

// Start implements [adapter.Client].
func (c *client) Start(now trace.Time, s *adapter.Setup) error {
	ready, err := c.launch(now, s)
	if err := cmp.Or(c.driver.checkUnchanged(), err); err != nil { // a code change may explain a failed launch
		return err
	}
	if ready != c.driver.ready {
		return fmt.Errorf("the driver first announced %.200q but now announces %.200q; do not modify it during a test",
			c.driver.ready, ready)
	}
	c.addrs = len(s.Addrs)
	err = c.collect(c.child.Send(now-c.origin, lines.New(s.Secret, s.Addrs)))
	c.starting = len(c.effects) > 0
	return err
}

// launch replaces the child with a new process and returns its "ready" line. The client's clock does not advance.
func (c *client) launch(now trace.Time, s *adapter.Setup) (ready string, err error) {
	c.Close()
	*c = client{driver: c.driver, interrupt: c.interrupt, calls: newCalls(), origin: now, started: now}

	var out child.Output
	c.child, out, err = child.Start(child.Config{
		Library: c.driver.library, Argv: []string{"/bin/sh", "-c", c.driver.command},
		Seed: s.Seed, Source: s.Source, Reserve: s.Reserve, Used: c.driver.used, Interrupt: c.interrupt,
	})
	for ticks := 0; err == nil; ticks++ {
		c.effects = append(c.effects, out.Effects...)
		if protocol := c.log.addStep(out); len(protocol) > 0 {
			return protocol[0], c.checkGreeting(protocol)
		}
		wake := c.child.Deadline()
		if wake > readyTimeout || ticks == readyTicksMax {
			return "", c.log.quoteIn(errNotReady)
		}
		c.origin = now - wake
		out, err = c.child.Step(wake, &adapter.Input{Kind: adapter.Tick})
	}
	c.log.addStep(out)
	return "", c.startError(err)
}

// checkGreeting returns an error unless the driver's initial protocol output is exactly one "ready" line.
func (c *client) checkGreeting(printed []string) (err error) {
	c.traits, err = lines.ParseReady(printed[0])
	if err == nil && len(printed) > 1 {
		err = fmt.Errorf(`unexpected line %.120q after "ready"`, printed[1])
	}
	if err != nil {
		return c.log.quoteIn(err)
	}
	return nil
}

// Step implements [adapter.Client].
func (c *client) Step(now trace.Time, in *adapter.Input) ([]adapter.Effect, error) {
	if !c.starting {
		c.effects = c.effects[:0]
	}
	c.starting = false
	err := c.collect(c.deliver(now-c.origin, in))
	return c.effects, err
}

// deliver passes an input to the child. now is the time on the child's clock.
func (c *client) deliver(now trace.Time, in *adapter.Input) (child.Output, error) {
	switch in.Kind {
	case adapter.Acquire:
		wait, lease := time.Duration(in.Wait)*time.Millisecond, time.Duration(in.Lease)*time.Millisecond
		return c.child.Send(now, lines.Acquire(c.calls.begin(in), in.Key, wait, lease))
	case adapter.Release:
		return c.child.Send(now, lines.Release(c.calls.begin(in), c.calls.granted[in.Grant]))
	case adapter.Cancel:
		return c.child.Send(now, lines.Cancel(c.calls.latest[in.Op]))
	}
	return c.child.Step(now, in)
}

// collect appends the child's effects to c.effects, with network I/O first and call results last.
func (c *client) collect(out child.Output, err error) error {
	protocol := c.log.addStep(out)
	if err != nil {
		return c.stepError(err)
	}
	c.effects = append(c.effects, out.Effects...)
	for _, line := range protocol {
		r, err := lines.ParseReturn(line)
		if err != nil {
			return c.log.quoteIn(err)
		}
		if r.Crashed {
			return c.callCrashed(r)
		}
		e, err := c.calls.end(r)
		if err != nil {
			return c.log.quoteIn(fmt.Errorf("unexpected line %.120q: %w", line, err))
		}
		c.effects = append(c.effects, e)
	}
	return nil
}

// Deadline implements [adapter.Client].
func (c *client) Deadline() trace.Time {
	const horizon = 100 * 365 * 24 * time.Hour // treat later timers as "never" to avoid overflow
	switch {
	case c.starting:
		return c.started
	case c.child == nil || c.child.Deadline() > horizon:
		return trace.Never
	}
	return c.origin + c.child.Deadline()
}

// Findings implements [adapter.SelfChecker]. Socket leaks are the only leaks visible from outside the process.
func (c *client) Findings() []*trace.Failure {
	if c.child == nil {
		return nil
	}
	if f := c.child.LeakedSockets(c.calls.openMax, c.addrs); f != nil {
		return []*trace.Failure{f}
	}
	return nil
}

// Close kills the child process. The client can be restarted afterward.
func (c *client) Close() error {
	p := c.child
	if p == nil {
		return nil
	}
	c.child = nil
	return p.Close()
}
