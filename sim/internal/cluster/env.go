package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// env holds the state shared by all cluster components: the parameters, virtual time, random source and event log.
//
// Every future action has a slot in the event queue. A slot is a numbered timer that is either idle or armed to fire
// within a time window, and each cluster step fires one slot.
//
// The struct tags record why a field need not be copied or encoded for the model checker; see package state.
type env struct {
	p            Params           `state:"config"`
	names        Names            `state:"config"` // the clients' configured addresses and the correct secret
	keyIndex     map[string]int16 `state:"config"` // the index of each key in Params.Keys
	queue        clock.Queue
	firstSlot    slots                   `state:"config"`
	uses         [numSlotKinds]slotUse   `state:"own"`
	probes       *probe.Counts           `state:"own"`
	budgets      Budgets                 // counts down from Params.Budgets
	src          choice.Source           `state:"config"`
	healthy      bool                    // no fault burst is in progress
	opsLeft      int                     // counts down from Params.Ops
	quiescentBy  clock.Time              `state:"report"` // see Params.QuiescentIn
	incarnations [trace.MaxClients]uint8 // how many times each client has restarted
	owners       ownerTable              `state:"derived: the clients"`
	dialect      *dialect                `state:"config"`
	requests     []numberedRequest       `state:"unused: wire 0.4"`
	log          log
	clientLogs   clientLogs                      `state:"own"`
	inClient     bool                            `state:"scratch"` // client code is running
	watch        func(inClient bool)             `state:"own"`
	onStep       func(step int64, at clock.Time) `state:"own"`
	ending       ending                          `state:"report"`
	parsed       wire.Message                    `state:"scratch"` // for parsing
	addr         []byte                          `state:"scratch"` // see setAddr
	event        trace.Event                     `state:"scratch"` // the event under construction; see begin
}

// A component is embedded in each part of a cluster to provide the shared env and a random stream. Each stream is an
// independent sequence derived from the seed, so adding a draw to one stream does not affect the others.
type component struct {
	*env
	stream choice.Stream
}

// withStream returns a component that draws from stream s.
func (e *env) withStream(s choice.Stream) component { return component{env: e, stream: s} }

// choose draws a number in [0, n). The name identifies the draw in replay files.
func (c component) choose(name string, n int) int {
	return c.src.Choose(choice.Label{Stream: c.stream, Name: name}, n)
}

// chance returns true with probability prob/choice.ProbOne. prob must not be 0.
func (c component) chance(name string, prob uint16) bool {
	return c.src.Choose(choice.Label{Stream: c.stream, Name: name, Probability: prob}, 2) == 1
}

// confirm gives the shrinker a way to skip an action. It always returns true in a seeded run, but it records a draw
// that the shrinker can flip to false when minimizing a failure. For example, callers confirm each new round, which
// lets the shrinker cut a long workload short. In a model checker scope, confirm returns true without drawing.
func (c component) confirm(name string) bool { return c.p.IsScope() || c.chance(name, choice.ProbOne) }

// chooseWhere returns a random i in [0, n) for which eligible(i) is true. If there is none, it returns -1 without
// drawing.
func (c component) chooseWhere(name string, n int, eligible func(i int) bool) int {
	count := 0
	for i := range n {
		if eligible(i) {
			count++
		}
	}
	if count == 0 {
		return -1
	}

	skip := c.choose(name, count)
	for i := 0; ; i++ {
		if !eligible(i) {
			continue
		}
		if skip == 0 {
			return i
		}
		skip--
	}
}

// arm schedules a slot to fire after a delay within the given window.
//
// To spread delays evenly, arm splits the window into equal parts and passes one random part to the queue. Passing the
// whole window would make long delays rare: at each step the queue picks uniformly among the slots whose windows are
// open, so in a busy cluster a slot with a window of 0 to 10 s would fire within a few steps. Scopes use a single part,
// so that the model checker tries every ordering the window allows.
func (c component) arm(slot int, in Window) {
	from, span := c.queue.Now()+in.Min, in.Max-in.Min
	if span > 0 {
		parts := c.queue.Instants()
		span /= clock.Time(parts)
		from += span * clock.Time(c.choose("clock.part", parts))
	}
	c.queue.Set(slot, from, from+span)
}

// expectWorkUntil records that the cluster may legitimately be busy until busyUntil, for example because of a new
// acquire or a fault burst. It extends the quiescence deadline to at least Params.QuiescentIn after that time; see
// Cluster.Overdue.
func (e *env) expectWorkUntil(busyUntil clock.Time) {
	e.quiescentBy = max(e.quiescentBy, busyUntil+e.p.QuiescentIn)
}

// drawDrift returns a random clock drift in [-bound, bound], in parts per million. A clock with positive drift runs
// faster than virtual time.
func (e *env) drawDrift(bound int64) int64 {
	if bound == 0 {
		return 0
	}
	drifts := [...]int64{0, bound, -bound, bound / 2, -bound / 2}
	return drifts[e.withStream(choice.Clocks).choose("clock.rate", len(drifts))]
}

// clientHost returns the network host of a client. Clients are numbered after the nodes.
func (e *env) clientHost(client int) network.Host { return network.Host(e.p.Nodes + client) }

// Choose implements choice.Source. Clients draw through env instead of using the source directly, so that
// Cluster.SetSource also affects clients that are already running.
func (e *env) Choose(l choice.Label, n int) int { return e.src.Choose(l, n) }
