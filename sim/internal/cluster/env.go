package cluster

import (
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
)

// env is what all parts of a world share: its parameters, its time, its choices and its log.
type env struct {
	p        Params
	queue    clock.Queue
	slot     slots
	src      choice.Source
	healed   bool              // the faults have stopped
	lives    [MaxClients]uint8 // how often each client process was restarted
	owners   ownerTable
	prefixes *Prefixes
	redacted []byte // buffer of redact
	log      log
	event    trace.Event // the next one
}

// slotKind says what a slot of the queue is for.
type slotKind int

const (
	clientTimer slotKind = iota
	refusedDial
	callerTurn
	nodeWork
	serviceTimer
	election
	nemesisTurn
	nodeRestart
	endOfPause
	endOfFaults
	networkSlot // all others
	numSlotKinds
)

// slots says where the slots of each kind begin.
type slots [numSlotKinds]int

func (s *slots) layout(p *Params) {
	for kind, n := range [...]int{p.Clients, p.Clients, p.Clients * p.Callers, p.Nodes, 1, 1, 1, 1, 1, 1} {
		s[kind+1] = s[kind] + n
	}
}

// kindOf is what a slot is for, and its number among those of the kind.
func (s *slots) kindOf(id int) (kind slotKind, i int) {
	kind = networkSlot
	for id < s[kind] {
		kind--
	}
	return kind, id - s[kind]
}

func (e *env) choose(s choice.Stream, name string, n int) int {
	return e.src.Choose(choice.Label{Stream: s, Name: name}, n)
}

// chance decides whether something of these odds happens. At odds of zero it is not asked.
func (e *env) chance(s choice.Stream, name string, odds uint16) bool {
	return odds != 0 && e.src.Choose(choice.Label{Stream: s, Name: name, Probability: odds}, 2) == 1
}

// pick chooses one of the numbers below n that fit. It returns -1 if none does.
func (e *env) pick(s choice.Stream, name string, n int, fits func(i int) bool) int {
	count := 0
	for i := range n {
		if fits(i) {
			count++
		}
	}
	if count == 0 {
		return -1
	}
	for i, k := 0, e.choose(s, name, count); ; i++ {
		if fits(i) {
			if k--; k < 0 {
				return i
			}
		}
	}
}

// fault decides whether a fault of these odds happens, and emits it.
func (e *env) fault(s choice.Stream, name string, odds uint16) bool {
	if !e.chance(s, name, odds) {
		return false
	}
	e.begin(trace.FaultInjected).Fault = name
	e.emit()
	return true
}

// arm makes a slot due within a window that begins now.
func (e *env) arm(slot int, in Window) {
	now := e.queue.Now()
	e.queue.Set(slot, now+in.Min, now+in.Max)
}

// clockRate draws the drift of a clock, in parts per million, within the bound.
func (e *env) clockRate(bound int64) int64 {
	if bound == 0 {
		return 0
	}
	return [...]int64{0, bound, -bound, bound / 2, -bound / 2}[e.choose(choice.Clocks, "clock.rate", 5)]
}

// clientHost is the network host of a client. Nodes are the hosts before.
func (e *env) clientHost(client int) network.Host { return network.Host(e.p.Nodes + client) }

// coreOp converts an operation ID of the trace to the ID that the core sees.
func (e *env) coreOp(op trace.OpID) demux.OpID { return demux.OpID(op << e.p.OpShift) }

// traceOp is the inverse of coreOp.
func (e *env) traceOp(op demux.OpID) trace.OpID { return trace.OpID(op >> e.p.OpShift) }
