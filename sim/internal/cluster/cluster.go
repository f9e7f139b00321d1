package cluster

import (
	"cmp"
	"fmt"
	"math/bits"

	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// NewCore creates the client core under test.
type NewCore func(demux.Options) (demux.Core, error)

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

// New returns a cluster that runs the cores created by newCore and reports its events to monitors.
func New(newCore NewCore, monitors ...invariant.Monitor) *Cluster {
	w := &Cluster{}
	e := &w.env

	w.servers = servers{
		component: e.on(choice.Server),
		net:       &w.net,
		clients:   &w.clients,
		byzantine: &w.byzantine,
		paused:    &w.nemesis.pause,
	}
	w.servers.server.Driver = &w.servers
	w.clients = clients{
		component: e.on(choice.Clocks),
		newCore:   newCore,
		net:       &w.net,
		sessions:  &w.servers.server,
		workload:  &w.workload,
	}
	w.workload = workload{component: e.on(choice.Workload), clients: &w.clients}
	w.byzantine = byzantine{component: e.on(choice.Server), servers: &w.servers, clients: &w.clients}
	w.nemesis = nemesis{
		component: e.on(choice.Server),
		net:       &w.net,
		servers:   &w.servers,
		clients:   &w.clients,
		workload:  &w.workload,
		byzantine: &w.byzantine,
		pause:     pause{component: e.on(choice.Clocks), net: &w.net, servers: &w.servers},
	}

	e.log.subscribe(monitors)
	return w
}

// Reset starts a run with a copy of p, drawing from src. It panics if p is out of bounds, and with a
// [ContractViolation] if a core rejects its options.
func (w *Cluster) Reset(p *Params, src choice.Source) {
	p.check()

	e := &w.env
	e.p = *p
	e.src = src
	e.healed = false
	e.owners.copyFrom(&ownerTable{})
	e.useNames(cmp.Or(p.Names, shortNames))

	e.p.Net.Hosts = p.Nodes + p.Clients
	e.slot.layout(p)
	w.net.Reset(e.p.Net, e.slot[networkSlot])
	e.queue.Reset(e.slot[networkSlot]+w.net.Slots(), p.Instants)

	e.log.reset(&e.p) // before the cores, whose Reset may panic
	w.nemesis.reset()
	w.byzantine.left = p.Server.Byzantine.Budget
	w.servers.reset()
	w.clients.reset()
	w.workload.reset()

	w.servers.becomeLeader(int16(w.servers.choose("server.elect", p.Nodes)))
	w.nemesis.armNext()
	if p.HealAt > 0 {
		e.queue.Set(e.slot[endOfFaults], p.HealAt, p.HealAt)
	}
	w.workload.start()
}

func (p *Params) check() {
	ok := p.Nodes >= 1 && p.Nodes <= MaxNodes && p.Clients >= 1 && p.Clients <= MaxClients &&
		p.Callers >= 1 && p.Callers <= MaxCallers && len(p.Keys) >= 1 && len(p.Keys) <= MaxKeys &&
		p.Ops >= 0 && p.Ops <= 1000
	if !ok {
		panic(fmt.Sprintf("cluster: parameters out of bounds: %d nodes, %d clients, %d callers, %d keys, %d operations",
			p.Nodes, p.Clients, p.Callers, len(p.Keys), p.Ops))
	}
}

// Step executes the next scheduled action. If there is none, it emits RunEnded and returns false.
func (w *Cluster) Step() bool {
	e := &w.env
	id, ok := e.queue.Take(e.src)
	if !ok {
		e.begin(trace.RunEnded)
		e.emit()
		return false
	}

	e.log.step++
	if w.nemesis.pause.postpone(id) {
		return true
	}

	switch kind, i := e.slot.kindOf(id); kind {
	case networkSlot:
		w.deliver(w.net.Take(&e.queue, e.src, id))
	case clientTimer:
		w.clients.tick(i)
	case refusedDial:
		w.clients.ended(i, w.clients.all[i].refused)
	case callerTurn:
		w.workload.act(&w.workload.all[i])
	case nodeWork:
		w.servers.work(int16(i))
	case leaderTimer:
		w.servers.expire()
	case election:
		w.servers.elect()
	case nemesisTurn:
		w.nemesis.act()
	case nodeRestart:
		w.nemesis.restartNode()
	case endOfPause:
		w.nemesis.pause.end()
	case endOfFaults:
		w.nemesis.heal()
	}
	w.clients.emitFaults()
	return true
}

// deliver routes a network event to the node or the client.
func (w *Cluster) deliver(e *network.Event) {
	switch {
	case e.Kind == network.EventNone:
	case e.Side == network.Acceptor:
		w.servers.handle(e)
	default:
		w.clients.handle(int(w.clients.dialers[e.Conn].client), e)
	}
}

// Listen adds a listener. Call it before Reset.
func (w *Cluster) Listen(l Listener) {
	w.env.log.listeners = append(w.env.log.listeners, l)
}

// SetTrace sets a function that receives every event, after the monitors and listeners. Nil turns tracing off.
func (w *Cluster) SetTrace(trace func(*trace.Event)) {
	w.env.log.trace = trace
}

// SetSource replaces the source of all further draws.
func (w *Cluster) SetSource(src choice.Source) { w.env.src = src }

// Now returns the virtual time.
func (w *Cluster) Now() clock.Time { return w.env.queue.Now() }

// Steps returns the number of steps since Reset.
func (w *Cluster) Steps() int64 { return w.env.log.step }

// Hash returns the hash of the events since Reset. Equal runs have equal hashes on every platform.
func (w *Cluster) Hash() uint64 { return w.env.log.hash }

// SetProbes makes the cluster, its network and its client cores count their coverage probes in c. Nil turns counting
// off. Reset and CopyFrom keep the setting.
func (w *Cluster) SetProbes(c *probe.Counts) {
	w.net.SetProbes(c)
	w.clients.probes = c
	all := w.clients.all[:cap(w.clients.all)] // Reset reuses the cores beyond the length
	for i := range all {
		c.Attach(all[i].core)
	}
}

// Core returns the core of client c.
func (w *Cluster) Core(c int) demux.Core { return w.clients.all[c].core }

// Params returns the parameters of the run, as completed by Reset. The cluster zeroes some probabilities when their
// faults stop. The caller must not modify them.
func (w *Cluster) Params() *Params { return &w.env.p }

// Failure returns the first divergence from the reference model or, if there is none, a violated invariant. It returns
// nil if there is neither.
func (w *Cluster) Failure() *trace.Failure {
	if f := w.divergence(); f != nil {
		return f
	}
	for _, m := range w.env.log.monitors {
		if f := m.Failure(); f != nil {
			return f
		}
	}
	return nil
}

// PendingWork describes, for people, what keeps the cluster from being quiescent.
func (w *Cluster) PendingWork() []string {
	p := &w.env.p
	lines := []string{fmt.Sprintf("the faults ended at %s s, and at %s s there is still work", trace.Seconds(p.HealAt),
		trace.Seconds(w.Now()))}
	for i := range w.clients.all {
		c := &w.clients.all[i]
		open := 0
		for k := range p.Callers {
			open += bits.OnesCount8(w.workload.of(i, k).open)
		}
		if open > 0 || c.closing && !c.closed {
			lines = append(lines, fmt.Sprintf("client %d: %d operations have no outcome, closed=%v", i, open, c.closed))
		}
	}
	return lines
}
