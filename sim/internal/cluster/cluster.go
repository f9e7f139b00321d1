package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/bits"

	"ticketing/checker/invariant"
	"ticketing/client/wire/wire04"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// A Cluster is a simulated lock server with its clients, network and workload. It is not safe for concurrent use.
//
//  1. Create it once with [New].
//  2. For each run, call Reset, then Step until it returns false.
//  3. Read Failure and Hash.
//
// For model checking, CopyFrom clones a cluster and AppendState encodes its state.
type Cluster struct {
	env       env
	net       network.Net
	servers   servers
	clients   clients
	workload  workload
	nemesis   nemesis
	byzantine byzantine
}

// New returns a cluster that runs the clients of a, with all checks on.
func New(a *adapter.Adapter) *Cluster {
	c := &Cluster{}
	e := &c.env

	c.servers = servers{
		component: e.on(choice.Server),
		net:       &c.net,
		clients:   &c.clients,
		byzantine: &c.byzantine,
		paused:    &c.nemesis.pause,
	}
	c.servers.server.Host = &c.servers
	c.clients = clients{
		component: e.on(choice.Clocks),
		adapter:   a,
		net:       &c.net,
		servers:   &c.servers,
		workload:  &c.workload,
	}
	c.workload = workload{component: e.on(choice.Workload), clients: &c.clients, nemesis: &c.nemesis}
	c.byzantine = byzantine{component: e.on(choice.Server), servers: &c.servers, clients: &c.clients}
	c.nemesis = nemesis{
		component: e.on(choice.Server),
		net:       &c.net,
		servers:   &c.servers,
		clients:   &c.clients,
		workload:  &c.workload,
		byzantine: &c.byzantine,
	}

	c.net.Faults = networkFaults{component: e.on(choice.Network), clients: &c.clients}
	e.uses = c.slotUses()
	e.log = newLog()
	return c
}

// Reset starts a run with a copy of p, drawing from src. It panics if p is out of bounds.
func (c *Cluster) Reset(p *Params, src choice.Source) {
	p.check()
	defer c.recoverClient()

	e := &c.env
	e.p = *p
	e.src = src
	e.healed = !p.IsScope()
	e.opsLeft = p.Ops
	e.budgets = p.Budgets
	e.quiescentBy = p.QuiescentIn
	e.ending = ending{}
	e.clientLogs = clientLogs{}
	e.owners = state.Clear(e.owners)
	e.dialect = dialects[p.Traits.Wire]
	e.requests = e.requests[:0]
	e.useNames(cmp.Or(p.Names, ShortNames))

	e.p.Net.Hosts = p.Nodes + p.Clients
	e.layOutSlots()
	c.net.Reset(e.p.Net, e.slot[networkSlot])
	e.queue.Reset(e.slot[networkSlot]+e.uses[networkSlot].count(), p.Instants)

	e.log.reset(&e.p, &e.names)
	c.nemesis.nemesisState = nemesisState{}
	c.servers.reset()
	c.clients.reset()
	c.workload.reset()
	if p.Traits.Wire == trace.Wire04 {
		if e.ending.err = wire04.CheckCluster(p.Nodes, e.names.Secret); e.ending.err != nil {
			return
		}
	}

	c.servers.becomeLeader(int16(c.servers.choose("server.elect", p.Nodes)))
	c.servers.breakFollowers()
	c.nemesis.start()
	c.workload.start()
	for i := range p.Clients {
		c.clients.start(i)
	}
}

func (p *Params) check() {
	ok := p.Nodes >= 1 && p.Nodes <= trace.MaxNodes && p.Clients >= 1 && p.Clients <= trace.MaxClients &&
		p.Callers >= 1 && p.Callers <= maxCallers && len(p.Keys) >= 1 && len(p.Keys) <= maxKeys &&
		p.Ops >= 0
	if !ok {
		panic(fmt.Sprintf("cluster: parameters out of bounds: %d nodes, %d clients, %d callers, %d keys, %d operations",
			p.Nodes, p.Clients, p.Callers, len(p.Keys), p.Ops))
	}
}

// Step executes the next scheduled action. If there is none, it emits RunEnded and returns false. It also returns
// false once a client cannot go on; Failures or Err then says why. Other failures do not end the run.
func (c *Cluster) Step() bool {
	defer c.recoverClient()
	return !c.env.ending.halted() && c.step()
}

func (c *Cluster) step() bool {
	e := &c.env
	id, ok := e.queue.Take(e.src)
	if !ok {
		e.ending.quiescent = true
		e.begin(trace.RunEnded)
		e.emit()
		return false
	}

	e.log.step++
	if c.nemesis.postpone(id) {
		return true
	}

	use, i := e.useOf(id)
	use.fire(i)
	c.clients.emitLosses()
	return true
}

// deliver routes a network event to the node or the client.
func (c *Cluster) deliver(e *network.Event) {
	switch {
	case e.Kind == network.EventNone:
	case e.Side == network.Acceptor:
		c.servers.handle(e)
	default:
		c.clients.handle(int(c.clients.dialers[e.Conn].client), e)
	}
}

// Listen adds a listener. Call it before Reset.
func (c *Cluster) Listen(l Listener) {
	c.env.log.listeners = append(c.env.log.listeners, l)
}

// SetTrace sets a function that receives every event, after the invariant checker and listeners. Nil turns tracing off.
func (c *Cluster) SetTrace(trace func(*trace.Event)) {
	c.env.log.trace = trace
}

// SetSource replaces the source of all further draws.
func (c *Cluster) SetSource(src choice.Source) { c.env.src = src }

// Now returns the virtual time.
func (c *Cluster) Now() clock.Time { return c.env.queue.Now() }

// Steps returns the number of steps since Reset.
func (c *Cluster) Steps() int64 { return c.env.log.step }

// Hash returns the hash of the events since Reset. Equal runs have equal hashes on every platform.
func (c *Cluster) Hash() uint64 { return c.env.log.hash }

// SetProbes makes the cluster, its network and its clients count their coverage probes in counts. Nil turns
// counting off. Reset and CopyFrom keep the setting.
func (c *Cluster) SetProbes(counts *probe.Counts) {
	c.net.SetProbes(counts)
	c.env.probes = counts
	all := c.clients.all[:cap(c.clients.all)] // Reset reuses the processes beyond the length
	for i := range all {
		counts.Attach(all[i].process.Client)
	}
}

// SkipInvariants selects the invariants that later runs do not report.
func (c *Cluster) SkipInvariants(skip invariant.Set) { c.env.log.skip = skip }

// Client returns the client with the given index.
func (c *Cluster) Client(i int) adapter.Client { return c.clients.all[i].process.Client }

// Deadlines returns the time for which each client has last asked to be woken, on its own clock.
func (c *Cluster) Deadlines() (all [trace.MaxClients]clock.Time) {
	for i := range c.clients.all {
		all[i] = c.clients.all[i].wake
	}
	return all
}

// Close releases the resources of the clients. A later Reset creates new ones.
func (c *Cluster) Close() error {
	var errs []error
	for _, cl := range c.clients.all[:cap(c.clients.all)] {
		if closer, ok := cl.process.Client.(io.Closer); ok {
			c.env.enter()
			errs = append(errs, closer.Close())
			c.env.leave()
		}
	}
	c.clients.all = nil
	return errors.Join(errs...)
}

// Params returns the parameters of the run, as completed by Reset. The caller must not modify them.
func (c *Cluster) Params() *Params { return &c.env.p }

// Overdue reports whether the time by which the cluster had to be quiescent has come; see Params.QuiescentIn.
func (c *Cluster) Overdue() bool { return c.Now() >= c.env.quiescentBy }

// PendingWork describes, for people, what keeps the cluster from being quiescent.
func (c *Cluster) PendingWork() []string {
	p := &c.env.p
	lines := []string{fmt.Sprintf("the last fault and the last acquire were by %s s, and at %s s there is still work",
		trace.Seconds(c.env.quiescentBy-p.QuiescentIn), trace.Seconds(c.Now()))}
	for i := range c.clients.all {
		client := &c.clients.all[i]
		open := 0
		for k := range p.Callers {
			open += bits.OnesCount8(c.workload.of(i, k).open)
		}
		if open > 0 || client.closing && !client.closed {
			lines = append(lines, fmt.Sprintf("client %d: %d operations have no outcome, closed=%v",
				i, open, client.closed))
		}
	}
	return lines
}
