// Package env holds what all parts of a cluster share: the parameters, virtual time, random draws, fault rates, the
// network and the event log. It uses packages config and frames, and reaches the other parts only through the slot
// handlers that they register.
//
// Each part is given a [Handle], with which it does four things:
//
//   - It draws random choices (draw.go).
//   - It schedules its future actions, by arming slots in the event queue (slots.go). A paused process's actions are
//     postponed (pause.go).
//   - It asks whether a fault occurs, and records the fault (fault.go).
//   - It emits events to the invariant checker and the other observers (log.go).
//
// Start with slots.go, which lists every action that can be scheduled.
package env

import (
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/frames"
)

// An Env is the environment of one cluster. Its struct tags record why a field need not be copied or encoded for the
// model checker; see package state.
type Env struct {
	Params config.Params `state:"config"`
	Source choice.Source `state:"config"` // draw through a [Handle]; the field is for passing to Net and Queue
	Queue  clock.Queue   // schedule through a [SlotKind]; the field is for passing to Net
	Net    network.Net
	Frames frames.Decoder
	Probes *probe.Counts `state:"own"`

	firstSlot   [numSlotKinds]int     `state:"config"` // the ID of the first slot of each kind
	uses        [numSlotKinds]SlotUse `state:"own"`
	pause       pause
	dialers     []frames.Dialer // indexed by network connection
	healthy     bool            // no fault burst is in progress
	dialsLeft   int             `state:"unexplored: no scope limits its dials"` // see CountDial
	opsLeft     int             // remaining acquires and releases; starts at Params.Ops
	budgets     config.Budgets  // remaining injections of each fault that Params.Budgets limits
	serverFault fault.Fault     `state:"report"`
	quiescentBy clock.Time      `state:"report"` // see Params.QuiescentIn
	log         log
	event       trace.Event `state:"scratch"` // the event under construction; see Begin
}

// Init prepares e for its first run. The function deliver receives the network's events.
func (e *Env) Init(deliver func(*network.Event)) {
	e.log = newLog()
	e.initNetwork(deliver)
	e.Register(EndOfPause, SlotUse{Count: One, Fire: func(int) { e.EndPause() }})
}

// Reset starts a run with a copy of p, drawing from src. It leaves the log to StartLog.
func (e *Env) Reset(p *config.Params, src choice.Source) {
	e.Params = *p
	e.Params.Net.Hosts = p.Nodes + p.Clients
	e.Source = src
	e.Frames.Reset(p)

	e.pause = pause{}
	e.healthy = !p.IsScope() // A scope is one long fault burst. In other runs, the nemesis starts the bursts.
	e.dialsLeft = 0
	e.opsLeft = p.Ops
	e.budgets = p.Budgets
	e.serverFault = fault.None
	e.quiescentBy = p.QuiescentIn

	e.layOutSlots()
	e.resetNetwork()
	// The network's slots come last in the queue, and their count is known only after the network's reset.
	e.Queue.Reset(e.firstSlot[networkSlot]+e.Net.Slots(), p.Instants)
}

// CopyFrom makes e a copy of src, reusing e's memory. It keeps e's step count, hash, probes, listeners and trace
// function.
func (e *Env) CopyFrom(src *Env) {
	e.Params = src.Params
	e.Source = src.Source
	e.Queue.CopyFrom(&src.Queue)
	e.Net.CopyFrom(&src.Net)
	e.Frames.CopyFrom(&src.Frames)

	e.firstSlot = src.firstSlot
	e.pause = src.pause
	e.dialers = append(e.dialers[:0], src.dialers...)
	e.healthy = src.healthy
	e.dialsLeft = src.dialsLeft
	e.opsLeft = src.opsLeft
	e.budgets = src.budgets
	e.serverFault = src.serverFault
	e.quiescentBy = src.quiescentBy
	e.log.checker.CopyFrom(src.log.checker)
}

// Encode appends e's state for the model checker, except for the invariant checker's.
func (e *Env) Encode(to *state.Encoder) {
	to.Bool(e.healthy)
	to.Uint(uint64(e.opsLeft))
	for f, budget := range &e.Params.Budgets {
		if budget > 0 { // Unlimited faults have no counter to encode.
			to.Uint(uint64(e.budgets[f]))
		}
	}
	to.Dst = e.Queue.AppendState(to.Dst)
	to.Dst = e.Net.AppendState(e.Now(), to.Dst)
	e.pause.encode(to, e.Now())
	for i := range e.dialers {
		to.Uint(uint64(e.dialers[i].Client + 1))
	}
}

// Now returns the virtual time.
func (e *Env) Now() clock.Time { return e.Queue.Now() }

// HitIf increments the coverage probe p if hit is true.
func (e *Env) HitIf(hit bool, p probe.Probe) {
	if hit {
		e.Probes.Hit(p)
	}
}

// OpsLeft returns how many more acquires and releases the workload is to make. It is always 0 in a model checker scope.
func (e *Env) OpsLeft() int { return e.opsLeft }

// SpendOps reduces OpsLeft by n, but not below 0.
func (e *Env) SpendOps(n int) { e.opsLeft = max(0, e.opsLeft-n) }

// ExpectWorkUntil gives the run more time to finish, for example because a new acquire or fault burst has started. The
// run will not be considered stuck before busyUntil plus Params.QuiescentIn.
func (e *Env) ExpectWorkUntil(busyUntil clock.Time) {
	e.quiescentBy = max(e.quiescentBy, busyUntil+e.Params.QuiescentIn)
}

// QuiescentBy returns the time at which a run with pending work is considered stuck.
func (e *Env) QuiescentBy() clock.Time { return e.quiescentBy }
