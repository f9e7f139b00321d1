package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/model/wire04"
	"ticketing/network"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/state"
)

// A Cluster is a simulated lock server with its clients, network and workload. It is not safe for concurrent use.
//
//  1. Create it once with [New].
//  2. For each run, call Reset, then Step until it returns false.
//  3. Read Failures and Hash.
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

// New returns a cluster that runs clients created by the given adapter.
func New(a *adapter.Adapter) *Cluster {
	c := &Cluster{}
	e := &c.env

	// Assign each component a random stream. c.nemesis and c.byzantine share the server's stream. c.clients uses the
	// clock stream because it chooses clock offsets and drift.
	c.servers = servers{
		component: e.withStream(choice.Server),
		net:       &c.net,
		clients:   &c.clients,
		byzantine: &c.byzantine,
		paused:    &c.nemesis.pause,
	}
	c.servers.server.Host = &c.servers
	c.clients = clients{
		component: e.withStream(choice.Clocks),
		adapter:   a,
		net:       &c.net,
		servers:   &c.servers,
		workload:  &c.workload,
	}
	c.workload = workload{component: e.withStream(choice.Workload), clients: &c.clients, nemesis: &c.nemesis}
	c.byzantine = byzantine{component: e.withStream(choice.Server), servers: &c.servers, clients: &c.clients}
	c.nemesis = nemesis{
		component: e.withStream(choice.Server),
		net:       &c.net,
		servers:   &c.servers,
		clients:   &c.clients,
		workload:  &c.workload,
		byzantine: &c.byzantine,
	}

	c.net.Faults = networkFaults{component: e.withStream(choice.Network), clients: &c.clients}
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
	e.healthy = !p.IsScope() // A scope is one long fault burst. In other runs, the nemesis starts the bursts.
	e.opsLeft = p.Ops
	e.budgets = p.Budgets
	e.quiescentBy = p.QuiescentIn
	e.ending = ending{}
	e.clientLogs = clientLogs{}
	e.owners = state.Clear(e.owners)
	e.dialect = dialects[p.Traits.Wire]
	e.requests = e.requests[:0]
	e.useNames(cmp.Or(p.Names, ShortNames))
	e.indexKeys()

	e.p.Net.Hosts = p.Nodes + p.Clients
	e.layOutSlots()
	c.net.Reset(e.p.Net, e.firstSlot[networkSlot])
	// The network's slots come last in the queue, and their count is known only after c.net.Reset.
	slotCount := e.firstSlot[networkSlot] + e.uses[networkSlot].count()
	e.queue.Reset(slotCount, p.Instants)

	beginStep(e, 0)
	e.log.reset(&e.p, &e.names, !c.clients.adapter.Core)
	c.nemesis.nemesisState = nemesisState{}
	c.servers.reset()
	c.clients.reset()
	c.workload.reset()

	// Validate only after resetting every component, so that an early return leaves no state from the previous run.
	if p.Traits.Wire == trace.Wire04 {
		if err := wire04.CheckCluster(p.Nodes, e.names.Secret); err != nil {
			e.ending.err = err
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

// check panics if a size in p is out of bounds.
func (p *Params) check() {
	within := func(n, limit int) bool { return 1 <= n && n <= limit }
	ok := within(p.Nodes, trace.MaxNodes) &&
		within(p.Clients, trace.MaxClients) &&
		within(p.Callers, maxCallers) && p.Crowd < maxCallers &&
		within(len(p.Keys), trace.MaxKeys) &&
		p.Ops >= 0
	if !ok {
		panic(fmt.Sprintf("cluster: parameters out of bounds: %d nodes, %d clients, %d callers, %d keys, %d operations",
			p.Nodes, p.Clients, p.Callers, len(p.Keys), p.Ops))
	}
}

// Step executes the next scheduled action. If nothing is scheduled, it emits RunEnded and returns false. It also
// returns false once a client cannot continue, in which case Failures or Err gives the reason. Other failures do not
// end the run.
func (c *Cluster) Step() bool {
	defer c.recoverClient()
	if c.env.ending.halted() {
		return false
	}
	return c.step()
}

// step advances virtual time to the next scheduled action and runs it. If the action belongs to a paused process, it is
// postponed instead. step returns false if nothing is scheduled.
func (c *Cluster) step() bool {
	e := &c.env
	id, ok := e.queue.Take(e.src)
	if !ok {
		e.ending.quiescent = true
		e.begin(trace.RunEnded)
		e.emit()
		return false
	}

	beginStep(e, e.log.step+1)
	if c.nemesis.postponeIfPaused(id) {
		return true
	}

	use, i := e.useOf(id)
	use.fire(i)
	c.clients.emitLostBytes()
	return true
}

// beginStep marks the start of a step. The step number matches the one shown in reports and traces; step 0 is setup.
//
// The manual tells users to set a breakpoint with "break cluster.beginStep if step == 5". For that to work, the
// function must not be inlined, and neither it nor its step parameter may be renamed.
//
//go:noinline
func beginStep(e *env, step int64) {
	e.log.step = step
	if e.onStep != nil {
		e.onStep(step, e.queue.Now())
	}
}

// deliver routes a network event to the node or the client, depending on which end of the connection it occurred at.
func (c *Cluster) deliver(event *network.Event) {
	switch {
	case event.Kind == network.EventNone:
	case event.Side == network.Acceptor:
		c.servers.handle(event)
	default:
		c.clients.handle(int(c.clients.dialers[event.Conn].client), event)
	}
}

// Listen adds a listener. Call it before Reset.
func (c *Cluster) Listen(l Listener) {
	c.env.log.listeners = append(c.env.log.listeners, l)
}

// SetTrace sets a function to be called for every event, after the invariant checker and the listeners have seen the
// event. Passing nil disables tracing.
func (c *Cluster) SetTrace(trace func(*trace.Event)) {
	c.env.log.trace = trace
}

// SetOnStep sets a callback that runs at the start of every step. Passing nil removes it. Reset and CopyFrom preserve
// the callback.
func (c *Cluster) SetOnStep(onStep func(step int64, at clock.Time)) { c.env.onStep = onStep }

// SetSource sets the source for all subsequent random draws.
func (c *Cluster) SetSource(src choice.Source) { c.env.src = src }

// Now returns the virtual time.
func (c *Cluster) Now() clock.Time { return c.env.queue.Now() }

// Steps returns the number of steps since Reset.
func (c *Cluster) Steps() int64 { return c.env.log.step }

// Hash returns a hash of the events since Reset. The same run produces the same hash on every platform.
func (c *Cluster) Hash() uint64 { return c.env.log.hash }

// SetProbes sets the coverage counters used by the cluster, its network and its clients. Passing nil disables counting.
// Reset and CopyFrom preserve the setting.
func (c *Cluster) SetProbes(counts *probe.Counts) {
	c.net.SetProbes(counts)
	c.env.probes = counts
	for i := range c.clients.all {
		counts.Attach(c.clients.all[i].process.Client)
	}
}

// Client returns the i'th instance of the client under test, for 0 <= i < Params.Clients.
func (c *Cluster) Client(i int) adapter.Client { return c.clients.all[i].process.Client }

// Deadlines returns the time at which each client next wants to be woken, as last reported by its Deadline method. Each
// time is on that client's local clock. These are not the deadlines that callers pass to Acquire.
func (c *Cluster) Deadlines() (all [trace.MaxClients]clock.Time) {
	for i := range c.clients.all {
		all[i] = c.clients.all[i].wake
	}
	return all
}

// Close releases the clients' resources. A later Reset creates new clients.
func (c *Cluster) Close() error {
	var errs []error
	// Include the slice's spare capacity, which still holds processes if an earlier run had more clients.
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

// Params returns the run's parameters, including the fields that Reset filled in. The caller must not modify them.
func (c *Cluster) Params() *Params { return &c.env.p }

// Overdue reports whether the cluster has reached its deadline for becoming quiescent; see Params.QuiescentIn.
func (c *Cluster) Overdue() bool { return c.Now() >= c.env.quiescentBy }

// pendingCallsMax is the number of calls that PendingWork names for each client.
const pendingCallsMax = 4

// PendingWork returns a human-readable description of the work that keeps the cluster from becoming quiescent.
func (c *Cluster) PendingWork() []string {
	p := &c.env.p
	lines := []string{fmt.Sprintf("no faults or new acquires since %s s, but work is still pending at %s s",
		trace.Seconds(c.env.quiescentBy-p.QuiescentIn), trace.Seconds(c.Now()))}
	for i := range c.clients.all {
		client := &c.clients.all[i]
		var open []string
		for k := range p.allCallers() {
			for part := range trace.NumParts {
				if c.workload.of(i, k).open&(1<<part) != 0 {
					open = append(open, "the "+trace.OperationText(int16(i), trace.OpOf(k, part)))
				}
			}
		}
		if len(open) > pendingCallsMax {
			open = append(open[:pendingCallsMax], fmt.Sprint(len(open)-pendingCallsMax, " more"))
		}
		if client.closing && !client.closed {
			open = append(open, fmt.Sprintf("client %d's Close", i))
		}
		if open != nil {
			lines = append(lines, "these calls have not returned: "+strings.Join(open, ", "))
		}
		if !client.closed {
			lines = append(lines, c.env.log.checker.DescribeDials(i)...)
		}
	}
	return lines
}
