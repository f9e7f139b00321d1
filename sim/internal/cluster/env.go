package cluster

import (
	"ticketing/client/wire"
	"ticketing/model/fault"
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
	src          choice.Source           `state:"config"`
	healed       bool                    // the faults have stopped
	incarnations [trace.MaxClients]uint8 // how many times each client has restarted
	owners       ownerTable              `state:"derived: the clients"`
	dialect      *dialect                `state:"config"`
	requests     []numberedRequest       `state:"unused: wire 0.4"`
	log          log
	inClient     bool                `state:"scratch"` // code of a client is running
	watch        func(inClient bool) `state:"own"`
	ending       ending              `state:"report"`
	parsed       wire.Message        `state:"scratch"` // for parsing
	event        trace.Event         `state:"scratch"` // the event under construction; see begin
}

// A slotKind is the purpose of a slot in the event queue.
type slotKind int

const (
	clientTimer slotKind = iota
	refusedDial
	callerTurn
	nodeWork
	lateChallenge
	leaderTimer
	election
	nemesisTurn
	nodeRestart
	endOfPause
	endOfFaults
	networkSlot // the network owns all remaining slots
	numSlotKinds
)

// slots holds the ID of the first slot of each kind.
type slots [numSlotKinds]int

func (s *slots) layout(p *Params) {
	challenges := 0 // every slot slows the queue down, so only the runs that need these have them
	if p.Server.LateChallengeProb > 0 || p.Nemesis.PauseNodeProb > 0 {
		challenges = p.Net.Conns
	}

	counts := [...]int{
		clientTimer:   p.Clients,
		refusedDial:   p.Clients,
		callerTurn:    p.Clients * p.Callers,
		nodeWork:      p.Nodes,
		lateChallenge: challenges,
		leaderTimer:   1,
		election:      1,
		nemesisTurn:   1,
		nodeRestart:   1,
		endOfPause:    1,
		endOfFaults:   1,
	}
	for kind, n := range counts {
		s[kind+1] = s[kind] + n
	}
}

// kindOf returns the kind of a slot and its index within that kind.
func (s *slots) kindOf(id int) (kind slotKind, i int) {
	kind = networkSlot
	for id < s[kind] {
		kind--
	}
	return kind, id - s[kind]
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

// chance returns true with probability prob/choice.ProbOne. It makes no draw if prob is 0.
func (c component) chance(name string, prob uint16) bool {
	return prob != 0 && c.src.Choose(choice.Label{Stream: c.stream, Name: name, Probability: prob}, 2) == 1
}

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

// fault is like chance, and emits FaultInjected if the result is true.
func (c component) fault(f fault.Fault, prob uint16) bool {
	if !c.chance(f.String(), prob) {
		return false
	}
	c.begin(trace.FaultInjected).Fault = f
	c.emit()
	return true
}

// arm schedules a slot within a window relative to now.
func (e *env) arm(slot int, in Window) {
	now := e.queue.Now()
	e.queue.Set(slot, now+in.Min, now+in.Max)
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
