package env

import (
	"ticketing/network"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
)

// The event queue has a fixed number of slots, one for each action that can be scheduled, such as client 2's timer or
// the next nemesis turn. A slot is either idle or armed to fire within a time window, and each cluster step fires one
// slot. The parts of the cluster name a slot by its kind and its index within the kind, which is 0 if there is only
// one. The queue knows slots only by ID.

// A SlotKind identifies the purpose of an event queue slot. Slot IDs are assigned in order of kind, so reordering the
// constants would break replay files. A new kind can go anywhere before networkSlot.
type SlotKind int

// The kinds of slot. Each comment says what happens when a slot fires.
const (
	ClientTimer   SlotKind = iota // per client: its requested wakeup
	RefusedDial                   // per client: the failure of a dial that never reached the network
	CallerTurn                    // per caller: its next turn
	NodeWork                      // per node: its next commit
	LateChallenge                 // per connection: a delayed challenge
	DelayedReply                  // per connection: delayed replies
	LeaderTimer                   // the next expiry of a lease or wait
	Election                      // the end of an election
	StartOfBurst                  // the start of the run's only fault burst; see NemesisParams.OnceAt
	NemesisTurn                   // the nemesis's next turn in the current fault burst
	LeaderFreeze                  // the leader's freeze at the end of the recovery phase; see Params.FreezeIn
	NodeRestart                   // the crashed node's restart
	EndOfPause                    // the end of the current process pause
	EndOfBurst                    // the end of the current fault burst
	networkSlot                   // package network's slots; must come last
	numSlotKinds
)

// A SlotUse tells the event loop how to handle one kind of slot. The argument i is the slot's index within its kind.
type SlotUse struct {
	Count func(p *config.Params) int // the number of slots in a run
	Fire  func(i int)                // runs the slot's action
	Host  func(i int) network.Host   // the host whose pause postpones the action; nil if pauses do not apply
}

// One is the SlotUse.Count of a kind with a single slot.
func One(*config.Params) int { return 1 }

// OneUnlessScope is like One, for a slot that no scope uses. Even an idle slot lengthens every encoded state.
func OneUnlessScope(p *config.Params) int {
	if p.IsScope() {
		return 0
	}
	return 1
}

// Register sets the handler for a kind of slot. Every kind needs one before the first Reset.
func (e *Env) Register(kind SlotKind, use SlotUse) { e.uses[kind] = use }

// layOutSlots assigns a contiguous range of slot IDs to each kind, in order.
func (e *Env) layOutSlots() {
	for kind := range networkSlot {
		e.firstSlot[kind+1] = e.firstSlot[kind] + e.uses[kind].Count(&e.Params)
	}
}

// useOf returns the SlotUse for the given slot ID and the slot's index within its kind.
func (e *Env) useOf(id int) (use *SlotUse, i int) {
	kind := networkSlot
	for id < e.firstSlot[kind] {
		kind--
	}
	return &e.uses[kind], id - e.firstSlot[kind]
}

// Arm schedules a slot to fire after a random delay within the given window, replacing any earlier schedule.
//
// To spread delays evenly, Arm divides the window into equal parts and passes just one part to the queue. Otherwise
// long delays would be rare, because the queue may fire any eligible slot at each step. In a busy cluster, a slot with
// a window of 0 to 10 s would fire almost immediately.
//
// During model checking the window is not divided, so that every ordering it allows is explored.
func (h Handle) Arm(kind SlotKind, i int, in config.Window) {
	from, span := h.Now()+in.Min, in.Max-in.Min
	if span > 0 {
		parts := h.Queue.Instants()
		span /= clock.Time(parts)
		from += span * clock.Time(h.Choose("clock.part", parts))
	}
	h.ArmAt(kind, i, from, from+span)
}

// ArmAt schedules a slot to fire between the given times, replacing any earlier schedule.
func (e *Env) ArmAt(kind SlotKind, i int, from, to clock.Time) {
	e.Queue.Set(e.firstSlot[kind]+i, from, to)
}

// Disarm cancels a slot's action, if it is scheduled.
func (e *Env) Disarm(kind SlotKind, i int) { e.Queue.Clear(e.firstSlot[kind] + i) }

// Armed reports whether a slot's action is scheduled.
func (e *Env) Armed(kind SlotKind, i int) bool { return e.Queue.Armed(e.firstSlot[kind] + i) }

// Fire runs the action of the slot that the queue has just returned. If the action belongs to a paused process, Fire
// postpones it until the pause ends.
func (e *Env) Fire(id int) {
	if e.pause.active && e.Now() < e.pause.until && e.isSlotPaused(id) {
		e.Queue.Set(id, e.pause.until, e.pause.until)
		return
	}

	use, i := e.useOf(id)
	use.Fire(i)
	e.EmitLostBytes()
}
