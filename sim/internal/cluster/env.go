package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// env holds what all parts of a cluster share: parameters, virtual time, the source of draws, and the event log.
type env struct {
	p            Params `state:"config"`
	names        Names  `state:"config"` // the addresses that clients are configured with, and the right secret
	queue        clock.Queue
	slot         slots                   `state:"config"`
	uses         [numSlotKinds]slotUse   `state:"own"`
	probes       *probe.Counts           `state:"own"`
	budgets      Budgets                 // what remains of Params.Budgets
	src          choice.Source           `state:"config"`
	healed       bool                    // no burst of faults is under way
	opsLeft      int                     // what remains of Params.Ops
	quiescentBy  clock.Time              `state:"report"` // see Params.QuiescentIn
	incarnations [trace.MaxClients]uint8 // how many times each client has restarted
	owners       ownerTable              `state:"derived: the clients"`
	dialect      *dialect                `state:"config"`
	requests     []numberedRequest       `state:"unused: wire 0.4"`
	log          log
	clientLogs   clientLogs          `state:"own"`
	inClient     bool                `state:"scratch"` // code of a client is running
	watch        func(inClient bool) `state:"own"`
	ending       ending              `state:"report"`
	parsed       wire.Message        `state:"scratch"` // for parsing
	addr         []byte              `state:"scratch"` // see setAddr
	event        trace.Event         `state:"scratch"` // the event under construction; see begin
}

// A component is embedded in each part of a cluster. It gives access to the shared env, and makes draws on the
// part's own stream.
type component struct {
	*env
	stream choice.Stream
}

// on returns a component that draws on stream s.
func (e *env) on(s choice.Stream) component { return component{env: e, stream: s} }

// choose draws a number in [0, n).
func (c component) choose(name string, n int) int {
	return c.src.Choose(choice.Label{Stream: c.stream, Name: name}, n)
}

// chance returns true with probability prob/choice.ProbOne, which must not be 0.
func (c component) chance(name string, prob uint16) bool {
	return c.src.Choose(choice.Label{Stream: c.stream, Name: name, Probability: prob}, 2) == 1
}

// confirm is a draw that a seed always answers with true. It lets a shrinker leave out what would be certain otherwise.
func (c component) confirm(name string) bool { return c.p.IsScope() || c.chance(name, choice.ProbOne) }

// chooseWhere draws a number in [0, n) for which fits is true. It returns -1 if there is none.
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

	for i, k := 0, c.choose(name, count); ; i++ {
		if fits(i) {
			if k--; k < 0 {
				return i
			}
		}
	}
}

// arm schedules a slot within a window relative to now.
//
// The queue is as likely to take one open window as another, so in a busy cluster each ends almost at its start. So arm
// first draws a part of the window. A scope has only one part, and gets its interleavings from the whole window.
func (c component) arm(slot int, in Window) {
	from, span := c.queue.Now()+in.Min, in.Max-in.Min
	if parts := c.queue.Instants(); span > 0 {
		span /= clock.Time(parts)
		from += span * clock.Time(c.choose("clock.part", parts))
	}
	c.queue.Set(slot, from, from+span)
}

// extendDeadline notes that the cluster has a reason to be busy until the given time.
func (e *env) extendDeadline(busyUntil clock.Time) {
	e.quiescentBy = max(e.quiescentBy, busyUntil+e.p.QuiescentIn)
}

// clockRate draws the drift of a clock, within ±bound parts per million.
func (e *env) clockRate(bound int64) int64 {
	if bound == 0 {
		return 0
	}
	return [...]int64{0, bound, -bound, bound / 2, -bound / 2}[e.on(choice.Clocks).choose("clock.rate", 5)]
}

// clientHost returns the network host of a client. Clients are numbered after the nodes.
func (e *env) clientHost(client int) network.Host { return network.Host(e.p.Nodes + client) }

// Choose implements choice.Source for the clients. It follows Cluster.SetSource.
func (e *env) Choose(l choice.Label, n int) int { return e.src.Choose(l, n) }
