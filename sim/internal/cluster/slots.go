package cluster

import "ticketing/network"

// The event queue has a fixed number of slots, one for each thing that can be scheduled, such as the timer of client 2
// or the next turn of the nemesis. A slot is either idle, or armed with the window of time in which it will fire. The
// queue knows slots only by their IDs. This file assigns the IDs, and says what happens when each slot fires.

// A slotKind is the purpose of a slot in the event queue. The IDs are assigned kind after kind, so replay files depend
// on this order.
type slotKind int

const (
	clientTimer   slotKind = iota // per client: the time at which it has asked to be woken
	refusedDial                   // per client: the failure of a dial that never reached the network
	callerTurn                    // per caller: its next turn
	nodeWork                      // per node: its next commit
	lateChallenge                 // per connection: a challenge that has been delayed
	heldReply                     // per connection: the replies that the node is holding back
	leaderTimer                   // the next expiry of a lease or wait
	election                      // the end of an election
	nemesisTurn                   // the next turn of the nemesis
	nodeRestart                   // the restart of the crashed node
	endOfPause                    // the resumption of the paused process
	endOfBurst                    // the end of the current burst of faults
	networkSlot                   // the slots of package network, which must come last
	numSlotKinds
)

// A slotUse is all that the event loop knows about the slots of one kind. Its functions take the index of a slot
// within the kind.
type slotUse struct {
	count func() int               // the number of slots in this run
	fire  func(i int)              // takes the step of a slot that is due
	host  func(i int) network.Host // the process whose pause delays that step; nil if there is none
}

// slotUses returns the table that connects the event queue to the parts of c. For each kind of slot, it says how many
// there are, which method handles one that fires, and which process does that work.
func (c *Cluster) slotUses() [numSlotKinds]slotUse {
	e, p := &c.env, &c.env.p
	one := func() int { return 1 }
	perClient := func() int { return p.Clients }
	sessionHost := func(conn int) network.Host { return network.Host(c.servers.server.Sessions[conn].Node) }

	return [...]slotUse{
		clientTimer: {count: perClient, fire: c.clients.tick, host: e.clientHost},
		refusedDial: {count: perClient, fire: c.clients.endRefused, host: e.clientHost},
		callerTurn: {
			count: func() int { return p.Clients * p.allCallers() },
			fire:  func(i int) { c.workload.act(&c.workload.all[i]) },
			host:  func(i int) network.Host { return e.clientHost(i / p.allCallers()) },
		},
		nodeWork: {
			count: func() int { return p.Nodes },
			fire:  func(n int) { c.servers.work(int16(n)) },
			host:  func(n int) network.Host { return network.Host(n) },
		},
		lateChallenge: {
			count: c.servers.lateChallengeSlots,
			fire:  func(conn int) { c.servers.challenge(int32(conn)) },
			host:  sessionHost,
		},
		heldReply: {
			count: c.servers.heldReplySlots,
			fire:  func(conn int) { c.servers.sendHeld(int32(conn)) },
			host:  sessionHost,
		},
		leaderTimer: {
			count: one,
			fire:  func(int) { c.servers.expire() },
			host:  func(int) network.Host { return network.Host(c.servers.server.Leader) },
		},
		election:    {count: one, fire: func(int) { c.servers.elect() }},
		nemesisTurn: {count: one, fire: func(int) { c.nemesis.act() }},
		nodeRestart: {count: one, fire: func(int) { c.nemesis.restartNode() }},
		endOfPause:  {count: one, fire: func(int) { c.nemesis.endPause() }},
		endOfBurst:  {count: one, fire: func(int) { c.nemesis.endBurst() }},
		networkSlot: {
			count: c.net.Slots,
			fire:  func(i int) { c.deliver(c.net.Take(&e.queue, e.src, e.firstSlot[networkSlot]+i)) },
			host:  func(i int) network.Host { return c.net.HostOf(e.firstSlot[networkSlot] + i) },
		},
	}
}

// slots holds the ID of the first slot of each kind.
type slots [numSlotKinds]int

// layOutSlots assigns the IDs of the slots for a run: those of each kind follow those of the previous kind.
func (e *env) layOutSlots() {
	for kind := range networkSlot {
		e.firstSlot[kind+1] = e.firstSlot[kind] + e.uses[kind].count()
	}
}

// hasSlots reports whether the run has any slots of a kind other than networkSlot.
func (e *env) hasSlots(kind slotKind) bool { return e.firstSlot[kind] < e.firstSlot[kind+1] }

// useOf returns the use of the slot with the given ID, and the index of the slot within its kind.
func (e *env) useOf(id int) (use *slotUse, i int) {
	kind := networkSlot
	for id < e.firstSlot[kind] {
		kind--
	}
	return &e.uses[kind], id - e.firstSlot[kind]
}
