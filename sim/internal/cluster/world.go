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

// NewCore makes the client core that a world runs.
type NewCore func(demux.Options) (demux.Core, error)

// Cluster is one simulated service with its clients, network and callers: plain data and pure steps.
//
//  1. Make one with New, once; it is reused.
//  2. Reset it to the parameters that a scenario drew.
//  3. Step it until it reports false.
//  4. Read Failure, History and Hash.
//
// A world is cloned by CopyFrom and identified by AppendState. History, hash, counters and trace are no part of the
// state: a clone starts without them.
type Cluster struct {
	env       env
	net       network.Net
	servers   servers
	clients   clients
	callers   workload
	nemesis   nemesis
	byzantine byzantine
}

// New makes a world that runs the cores that newCore makes, watched by audits.
func New(newCore NewCore, audits ...invariant.Monitor) *Cluster {
	w := &Cluster{}
	e := &w.env
	w.servers = servers{env: e, net: &w.net, byzantine: &w.byzantine, clients: &w.clients, paused: &w.nemesis.pause}
	w.servers.service.Driver = &w.servers
	w.clients = clients{env: e, newCore: newCore, net: &w.net, sessions: &w.servers.service, callers: &w.callers}
	w.callers = workload{env: e, clients: &w.clients}
	w.byzantine = byzantine{env: e, servers: &w.servers, clients: &w.clients}
	w.nemesis = nemesis{env: e, net: &w.net, servers: &w.servers, clients: &w.clients, callers: &w.callers,
		byzantine: &w.byzantine, pause: pause{env: e, net: &w.net, servers: &w.servers}}
	e.log.audits = audits
	e.log.subscribe()
	return w
}

// Reset makes the world new: p is what it is made of, and src answers its questions. It panics on parameters out of
// bounds, and with Misuse if a core refuses its options.
func (w *Cluster) Reset(p *Params, src choice.Source) {
	p.check()
	e := &w.env
	e.p, e.src, e.healed = *p, src, false
	e.owners.copyFrom(&ownerTable{})
	e.useNames(cmp.Or(p.Names, shortNames))
	e.p.Net.Hosts = p.Nodes + p.Clients
	e.slot.layout(p)
	w.net.Reset(e.p.Net, e.slot[networkSlot])
	e.queue.Reset(e.slot[networkSlot]+w.net.Slots(), p.Instants)
	e.log.reset(&e.p) // a core can fail from here on
	w.nemesis.reset()
	w.byzantine.left = p.Server.Byzantine.Budget
	w.servers.reset()
	w.clients.reset()
	w.callers.reset()
	w.servers.becomeLeader(int16(e.choose(choice.Server, "service.elect", p.Nodes)))
	w.nemesis.armNext()
	if p.HealAt > 0 {
		e.queue.Set(e.slot[endOfFaults], p.HealAt, p.HealAt)
	}
	w.callers.start()
}

func (p *Params) check() {
	ok := p.Nodes >= 1 && p.Nodes <= MaxNodes && p.Clients >= 1 && p.Clients <= MaxClients &&
		p.Callers >= 1 && p.Callers <= MaxCallers && len(p.Keys) >= 1 && len(p.Keys) <= MaxKeys &&
		p.Ops >= 0 && p.Ops <= 1000
	if !ok {
		panic(fmt.Sprintf("sim: parameters out of bounds: %d nodes, %d clients, %d callers, %d keys, %d operations",
			p.Nodes, p.Clients, p.Callers, len(p.Keys), p.Ops))
	}
}

// Step takes what is due next. It reports false when nothing can happen any more.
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
		w.callers.act(i/e.p.Callers, i%e.p.Callers)
	case nodeWork:
		w.servers.work(int16(i))
	case serviceTimer:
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

// deliver passes what the network did to the side that it concerns.
func (w *Cluster) deliver(e *network.Event) {
	switch {
	case e.Kind == network.EventNone:
	case e.Side == network.Acceptor:
		w.servers.handle(e)
	default:
		w.clients.handle(int(w.clients.dialers[e.Conn].client), e)
	}
}

// Listen adds a listener after the others, from the next Reset on.
func (w *Cluster) Listen(l Listener) {
	w.env.log.listeners = append(w.env.log.listeners, l)
	w.env.log.subscribe()
}

// SetTrace makes every event go to trace as it happens, after audits and listeners; nil ends that.
func (w *Cluster) SetTrace(trace func(*trace.Event)) {
	w.env.log.trace = trace
	w.env.log.subscribe()
}

// SetSource makes src answer from here on.
func (w *Cluster) SetSource(src choice.Source) { w.env.src = src }

func (w *Cluster) Now() clock.Time { return w.env.queue.Now() }

// Steps is how many steps were taken since Reset.
func (w *Cluster) Steps() int64 { return w.env.log.step }

// Hash is the hash of all events since Reset: equal for equal runs, on every platform.
func (w *Cluster) Hash() uint64 { return w.env.log.hash }

// Net is the network, for its counts.
func (w *Cluster) Net() *network.Net { return &w.net }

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

func (w *Cluster) Core(c int) demux.Core { return w.clients.all[c].core }

func (w *Cluster) Params() *Params { return &w.env.p }

// Failure is the first contradiction that an audit found, or nil.
func (w *Cluster) Failure() *trace.Failure {
	if f := w.divergence(); f != nil {
		return f
	}
	for _, a := range w.env.log.audits {
		if f := a.Failure(); f != nil {
			return f
		}
	}
	return nil
}

// PendingWork says what a world still does that should be quiescent.
func (w *Cluster) PendingWork() []string {
	p := &w.env.p
	lines := []string{fmt.Sprintf("the faults ended at %s s, and at %s s there is still work", trace.Seconds(p.HealAt),
		trace.Seconds(w.Now()))}
	for i := range w.clients.all {
		c, open := &w.clients.all[i], 0
		for k := range p.Callers {
			open += bits.OnesCount8(w.callers.of(i, k).open)
		}
		if open > 0 || c.closing && !c.closed {
			lines = append(lines, fmt.Sprintf("client %d: %d operations have no outcome, closed=%v", i, open, c.closed))
		}
	}
	return lines
}
