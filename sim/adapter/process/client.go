package process

import (
	"cmp"
	"fmt"
	"time"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/internal/lines"
)

// A driver may sleep before it is ready: this long in virtual time, and this often.
const (
	readyTimeout  = time.Minute
	readyTicksMax = 1000
)

// A client is an [adapter.Client] that runs a driver.
type client struct {
	driver *driver
	child  *child.Process // nil before Start and after Close
	traits trace.Traits   // as the child announced them
	addrs  int            // how many it was given
	calls  calls
	log    driverLog

	origin   trace.Time // the reading of the client's clock at which the child's clock was 0
	started  trace.Time // its reading at Start
	starting bool       // the effects of Start have not been returned yet
	effects  []adapter.Effect
}

// Start implements [adapter.Client].
func (c *client) Start(now trace.Time, s *adapter.Setup) error {
	ready, err := c.launch(now, s)
	if err := cmp.Or(c.driver.checkUnchanged(), err); err != nil { // A change may also be why it does not start.
		return err
	}
	if ready != c.driver.ready {
		return fmt.Errorf("the driver announced %.200q and now %.200q; do not change it while it is tested",
			c.driver.ready, ready)
	}
	c.addrs = len(s.Addrs)
	err = c.collect(c.child.Send(now-c.origin, lines.New(s.Secret, s.Addrs)))
	c.starting = len(c.effects) > 0
	return err
}

// launch replaces the child with a new one, and returns its "ready" line. That takes no time on the client's clock.
func (c *client) launch(now trace.Time, s *adapter.Setup) (ready string, err error) {
	c.Close()
	*c = client{driver: c.driver, calls: newCalls(), origin: now, started: now}

	var out child.Output
	c.child, out, err = child.Start(child.Config{
		Library: c.driver.library, Argv: shellArgv(c.driver.command),
		Seed: s.Seed, Source: s.Source, Reserve: s.Reserve, Used: c.driver.used,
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
	return "", fmt.Errorf("the driver does not start: %w", c.log.quoteIn(withRemedy(err)))
}

// checkGreeting returns an error unless the driver's protocol starts with one "ready" line.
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

// deliver passes an input to the child, at the given reading of the child's clock.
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

// collect appends what the child has done to c.effects: first its I/O, and then the returns.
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
	const horizon = 100 * 365 * 24 * time.Hour // a later timer stands for "never", and could overflow
	switch {
	case c.starting:
		return c.started
	case c.child == nil || c.child.Deadline() > horizon:
		return trace.Never
	}
	return c.origin + c.child.Deadline()
}

// Findings implements [adapter.SelfChecker]. Of all that a process can leak, only its sockets are visible.
func (c *client) Findings() []*trace.Failure {
	if c.child == nil {
		return nil
	}
	if f := c.child.LeakedSockets(c.calls.openMax, c.addrs); f != nil {
		return []*trace.Failure{f}
	}
	return nil
}

// Close ends the child. The client can be started again.
func (c *client) Close() error {
	p := c.child
	if p == nil {
		return nil
	}
	c.child = nil
	return p.Close()
}
