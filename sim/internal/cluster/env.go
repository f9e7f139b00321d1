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
	budgets      Budgets                 // remaining injections of each fault that Params.Budgets limits
	src          choice.Source           `state:"config"`
	healthy      bool                    // no fault burst is in progress
	opsLeft      int                     // remaining acquires and releases; starts at Params.Ops
	quiescentBy  clock.Time              `state:"report"` // see Params.QuiescentIn
	incarnations [trace.MaxClients]uint8 // how many times each client has restarted
	owners       ownerTable              `state:"derived: the clients"`
	dialect      *dialect                `state:"config"`
	requests     []numberedRequest       `state:"unexplored: no scope uses wire 0.4"`
	log          log
	clientLogs   clientLogs                      `state:"own"`
	inClient     bool                            `state:"scratch"` // client code is running
	watch        func(inClient bool)             `state:"own"`
	onStep       func(step int64, at clock.Time) `state:"own"`
	ending       ending                          `state:"report"`
	parsed       wire.Message                    `state:"scratch"` // reused for parsing frames, to avoid allocation
	addr         []byte                          `state:"scratch"` // see setAddr
	event        trace.Event                     `state:"scratch"` // the event under construction; see begin
}

// A component gives each part of the cluster access to the shared env and to a random stream. The streams are derived
// independently from the seed, so an extra draw from one stream does not affect the others.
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

// confirm marks an action as optional, so that the shrinker can drop it when minimizing a failing run. It normally
// returns true, but the result is recorded as a random draw that the shrinker can change to false. For example, the
// workload calls confirm before each acquire, which lets the shrinker end a long run early.
//
// During model checking, confirm returns true without recording a draw.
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

// arm schedules an event queue slot to fire after a random delay within the given window.
//
// To spread delays evenly, arm divides the window into equal parts and passes just one part to the queue. Otherwise
// long delays would be rare, because the queue may fire any eligible slot at each step. In a busy cluster, a slot with
// a window of 0 to 10 s would fire almost immediately.
//
// During model checking the window is not divided, so that every ordering it allows is explored.
func (c component) arm(slot int, in Window) {
	from, span := c.queue.Now()+in.Min, in.Max-in.Min
	if span > 0 {
		parts := c.queue.Instants()
		span /= clock.Time(parts)
		from += span * clock.Time(c.choose("clock.part", parts))
	}
	c.queue.Set(slot, from, from+span)
}

// expectWorkUntil gives the run more time to finish, for example because a new acquire or fault burst has started. The
// run will not be considered stuck before busyUntil plus Params.QuiescentIn; see Cluster.Overdue.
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

// Choose implements choice.Source by forwarding to the current source. Clients are given env as their source, so that
// Cluster.SetSource also affects clients that are already running.
func (e *env) Choose(l choice.Label, n int) int { return e.src.Choose(l, n) }
