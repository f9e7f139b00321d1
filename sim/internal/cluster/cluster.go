package cluster

import (
	"ticketing/model/trace"
	"ticketing/model/wire04"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/clients"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
	"ticketing/sim/internal/cluster/forger"
	"ticketing/sim/internal/cluster/nemesis"
	"ticketing/sim/internal/cluster/servers"
	"ticketing/sim/internal/cluster/workload"
)

// A Cluster is a simulated lock server with its clients, network and workload. It is not safe for concurrent use.
//
//  1. Create it once with [New].
//  2. For each run, call Reset, then Step until it returns false.
//  3. Read Failures and Hash.
//
// For model checking, CopyFrom clones a cluster and AppendState encodes its state.
type Cluster struct {
	env      env.Env
	servers  servers.Servers
	clients  clients.Clients
	workload workload.Workload
	forger   forger.Forger
	nemesis  nemesis.Nemesis

	adapter *adapter.Adapter                `state:"own"`
	onStep  func(step int64, at clock.Time) `state:"own"`
	ending  ending                          `state:"report"`
}

// New returns a cluster that runs clients created by the given adapter.
func New(a *adapter.Adapter) *Cluster {
	c := &Cluster{adapter: a}
	e := &c.env
	e.Init(c.deliver)

	// Assign each part a random stream. The nemesis and the forger share the servers' stream. The clients use the clock
	// stream because they choose clock offsets and drift.
	c.servers.Init(e.WithStream(choice.Server), &c.forger)
	c.clients.Init(e.WithStream(choice.Clocks), a, &c.servers, &c.workload)
	c.workload.Init(e.WithStream(choice.Workload), &c.clients, &c.servers, c.nemesis.CountGrant)
	c.forger.Init(e.WithStream(choice.Server), &c.servers, &c.clients, &c.workload)
	c.nemesis.Init(e.WithStream(choice.Server), &c.servers, &c.clients, &c.workload, &c.forger)
	return c
}

// Reset starts a run with a copy of p, drawing from src. It panics if p is out of bounds.
func (c *Cluster) Reset(p *config.Params, src choice.Source) {
	p.Check()
	defer c.recoverClient()

	c.ending = ending{}
	c.env.Reset(p, src)
	beginStep(c, 0)
	c.env.StartLog(!c.adapter.Core)
	c.nemesis.Reset()
	c.servers.Reset()
	c.clients.Reset()
	c.workload.Reset()

	// Validate only after resetting every part, so that an early return leaves no state from the previous run.
	if p.Traits.Wire == trace.Wire04 {
		if err := wire04.CheckCluster(p.Nodes, p.Secret()); err != nil {
			c.ending.err = err
			return
		}
	}

	c.servers.Start()
	c.nemesis.Start()
	c.workload.Start()
	for i := range p.Clients {
		c.clients.Start(i)
	}
}

// Step advances virtual time to the next scheduled action and runs it. If nothing is scheduled, it emits RunEnded and
// returns false. It also returns false once a client cannot continue, in which case Failures or Err gives the reason.
// Other failures do not end the run.
func (c *Cluster) Step() bool {
	defer c.recoverClient()
	if c.Halted() {
		return false
	}

	e := &c.env
	slot, ok := e.Queue.Take(e.Source)
	if !ok {
		c.ending.quiescent = true
		e.Begin(trace.RunEnded)
		e.Emit()
		return false
	}
	beginStep(c, e.Step()+1)
	e.Fire(slot)
	return true
}

// beginStep marks the start of a step. The step number matches the one shown in reports and traces; step 0 is setup.
//
// The manual tells users to set a breakpoint with "break cluster.beginStep if step == 5". For that to work, the
// function must not be inlined, and neither it nor its step parameter may be renamed.
//
//go:noinline
func beginStep(c *Cluster, step int64) {
	c.env.SetStep(step)
	if c.onStep != nil {
		c.onStep(step, c.Now())
	}
}

// deliver routes a network event to the node or the client, depending on which end of the connection it occurred at.
func (c *Cluster) deliver(event *network.Event) {
	switch {
	case event.Kind == network.EventNone:
	case event.Side == network.Acceptor:
		c.servers.Deliver(event)
	default:
		c.clients.Deliver(event)
	}
}

// SetSource sets the source for all subsequent random draws.
func (c *Cluster) SetSource(src choice.Source) { c.env.Source = src }

// Now returns the virtual time.
func (c *Cluster) Now() clock.Time { return c.env.Now() }

// Steps returns the number of steps since Reset.
func (c *Cluster) Steps() int64 { return c.env.Step() }

// Params returns the run's parameters, including the fields that Reset filled in. The caller must not modify them.
func (c *Cluster) Params() *config.Params { return &c.env.Params }

// Close releases the clients' resources. A later Reset creates new clients.
func (c *Cluster) Close() error { return c.clients.Close() }
