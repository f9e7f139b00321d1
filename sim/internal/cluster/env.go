package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
)

// env holds what all parts of a cluster share: parameters, virtual time, the source of draws, and the event log.
//
// Everything that is going to happen has a slot in the queue: a numbered timer, which is either idle or armed with a
// window of time. Each step of the cluster fires one slot. Package state explains the struct tags, which say why a
// field need not be copied or encoded for the model checker.
type env struct {
	p            Params           `state:"config"`
	names        Names            `state:"config"` // the addresses that clients are configured with, and the right secret
	keyIndex     map[string]int16 `state:"config"` // the index of each key in Params.Keys
	queue        clock.Queue
	firstSlot    slots                   `state:"config"`
	uses         [numSlotKinds]slotUse   `state:"own"`
	probes       *probe.Counts           `state:"own"`
	budgets      Budgets                 // what remains of Params.Budgets
	src          choice.Source           `state:"config"`
	healthy      bool                    // no burst of faults is under way
	opsLeft      int                     // what remains of Params.Ops
	quiescentBy  clock.Time              `state:"report"` // see Params.QuiescentIn
	incarnations [trace.MaxClients]uint8 // how many times each client has restarted
	owners       ownerTable              `state:"derived: the clients"`
	dialect      *dialect                `state:"config"`
	requests     []numberedRequest       `state:"unused: wire 0.4"`
	log          log
	clientLogs   clientLogs                      `state:"own"`
	inClient     bool                            `state:"scratch"` // code of a client is running
	watch        func(inClient bool)             `state:"own"`
	onStep       func(step int64, at clock.Time) `state:"own"`
	ending       ending                          `state:"report"`
	parsed       wire.Message                    `state:"scratch"` // for parsing
	addr         []byte                          `state:"scratch"` // see setAddr
	event        trace.Event                     `state:"scratch"` // the event under construction; see begin
}

// A component is embedded in each part of a cluster. It gives access to the shared env, and makes draws on the stream
// of that part. A seed yields a separate sequence of random numbers for each stream, so an extra draw on one stream
// does not change the draws on the others.
type component struct {
	*env
	stream choice.Stream
}

// withStream returns a component that draws on stream s.
func (e *env) withStream(s choice.Stream) component { return component{env: e, stream: s} }

// choose draws a number in [0, n). The name identifies the draw in replay files.
func (c component) choose(name string, n int) int {
	return c.src.Choose(choice.Label{Stream: c.stream, Name: name}, n)
}

// chance returns true with probability prob/choice.ProbOne, which must not be 0.
func (c component) chance(name string, prob uint16) bool {
	return c.src.Choose(choice.Label{Stream: c.stream, Name: name, Probability: prob}, 2) == 1
}

// confirm returns true in every run that is drawn from a seed. It exists to put a draw into the recording, which the
// shrinker can change to false when it minimizes a failing run. For example, a caller confirms each new round, so the
// shrinker can end a long workload early. In a scope, confirm returns true without a draw.
func (c component) confirm(name string) bool { return c.p.IsScope() || c.chance(name, choice.ProbOne) }

// chooseWhere draws a number in [0, n) for which fits is true. It returns -1, without a draw, if there is none.
func (c component) chooseWhere(name string, n int, fits func(i int) bool) int {
	count := 0
	for i := range n {
		if fits(i) {
			count++
		}
	}
	if count == 0 {
		return -1
	}

	skip := c.choose(name, count)
	for i := 0; ; i++ {
		if !fits(i) {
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
// It does not pass the whole window to the queue. In each step the queue draws one of the slots whose window has begun,
// all with the same probability. In a busy cluster, a slot with a window of 0 to 10 s would therefore fire within a few
// steps, and long delays would hardly occur. So arm divides the window into equal parts and draws one of them. A scope
// has only one part, so that the model checker tries every order that the whole window allows.
func (c component) arm(slot int, in Window) {
	from, span := c.queue.Now()+in.Min, in.Max-in.Min
	if span > 0 {
		parts := c.queue.Instants()
		span /= clock.Time(parts)
		from += span * clock.Time(c.choose("clock.part", parts))
	}
	c.queue.Set(slot, from, from+span)
}

// expectWorkUntil notes that the cluster has a reason to be busy until the given time, such as a new acquire or a
// burst. Work that remains Params.QuiescentIn after the latest such time is a liveness failure; see Cluster.Overdue.
func (e *env) expectWorkUntil(busyUntil clock.Time) {
	e.quiescentBy = max(e.quiescentBy, busyUntil+e.p.QuiescentIn)
}

// drawDrift draws how much faster than virtual time a clock runs, in parts per million, between -bound and bound.
func (e *env) drawDrift(bound int64) int64 {
	if bound == 0 {
		return 0
	}
	drifts := [...]int64{0, bound, -bound, bound / 2, -bound / 2}
	return drifts[e.withStream(choice.Clocks).choose("clock.rate", len(drifts))]
}

// clientHost returns the network host of a client. Clients are numbered after the nodes.
func (e *env) clientHost(client int) network.Host { return network.Host(e.p.Nodes + client) }

// Choose implements choice.Source. The clients are given the env and not the source itself, so that Cluster.SetSource
// also redirects the draws of clients that have already started.
func (e *env) Choose(l choice.Label, n int) int { return e.src.Choose(l, n) }
