package cluster

import "ticketing/network"

// A slotKind is the purpose of a slot in the event queue. Replay files depend on the order.
type slotKind int

const (
	clientTimer slotKind = iota
	refusedDial
	callerTurn
	nodeWork
	lateChallenge
	heldReply
	leaderTimer
	election
	nemesisTurn
	nodeRestart
	endOfPause
	endOfFaults
	networkSlot
	numSlotKinds
)

// A slotUse is all that the event loop knows about the slots of one kind. Its functions take the index of a slot
// within the kind.
type slotUse struct {
	count func() int               // the number of slots in this run
	fire  func(i int)              // takes the step of a slot that is due
	host  func(i int) network.Host // the process whose pause delays that step; nil if there is none
}

// slotUses returns the use of each kind of slot.
func (c *Cluster) slotUses() [numSlotKinds]slotUse {
	e, p := &c.env, &c.env.p
	one := func() int { return 1 }
	perClient := func() int { return p.Clients }
	sessionHost := func(conn int) network.Host { return network.Host(c.servers.server.Sessions[conn].Node) }

	return [...]slotUse{
		clientTimer: {count: perClient, fire: c.clients.tick, host: e.clientHost},
		refusedDial: {count: perClient, fire: c.clients.endRefused, host: e.clientHost},
		callerTurn: {
			count: func() int { return p.Clients * p.Callers },
			fire:  func(i int) { c.workload.act(&c.workload.all[i]) },
			host:  func(i int) network.Host { return e.clientHost(i / p.Callers) },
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
		endOfFaults: {count: one, fire: func(int) { c.nemesis.heal() }},
		networkSlot: {
			count: c.net.Slots,
			fire:  func(i int) { c.deliver(c.net.Take(&e.queue, e.src, e.slot[networkSlot]+i)) },
			host:  func(i int) network.Host { return c.net.HostOf(e.slot[networkSlot] + i) },
		},
	}
}

// slots holds the ID of the first slot of each kind.
type slots [numSlotKinds]int

// layOutSlots numbers the slots of a run, kind after kind.
func (e *env) layOutSlots() {
	for kind := range networkSlot {
		e.slot[kind+1] = e.slot[kind] + e.uses[kind].count()
	}
}

// useOf returns the use of a slot and its index within its kind.
func (e *env) useOf(id int) (use *slotUse, i int) {
	kind := networkSlot
	for id < e.slot[kind] {
		kind--
	}
	return &e.uses[kind], id - e.slot[kind]
}
