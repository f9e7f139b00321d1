package cluster

import "ticketing/network"

// The event queue has a fixed number of slots, one for each action that can be scheduled, such as client 2's timer or
// the next nemesis turn. A slot is either idle or armed to fire within a time window. The queue knows slots only by ID.
// This file assigns the IDs and defines what happens when each slot fires.

// A slotKind identifies the purpose of an event queue slot. Slot IDs are assigned in order of kind, so reordering the
// constants would break replay files.
type slotKind int

const (
	clientTimer   slotKind = iota // per client: its requested wakeup
	refusedDial                   // per client: the failure of a dial that never reached the network
	callerTurn                    // per caller: its next turn
	nodeWork                      // per node: its next commit
	lateChallenge                 // per connection: a delayed challenge
	delayedReply                  // per connection: delayed replies
	leaderTimer                   // the next expiry of a lease or wait
	election                      // the end of an election
	startOfBurst                  // the start of the run's only fault burst; see NemesisParams.OnceAt
	nemesisTurn                   // the nemesis's next turn in the current fault burst
	leaderFreeze                  // the leader's freeze at the end of the recovery phase; see Params.FreezeIn
	nodeRestart                   // the crashed node's restart
	endOfPause                    // the end of the current process pause
	endOfBurst                    // the end of the current fault burst
	networkSlot                   // package network's slots; must come last
	numSlotKinds
)

// A slotUse tells the event loop how to handle one kind of slot. The argument i is the slot's index within its kind.
type slotUse struct {
	count func() int               // the number of slots in this run
	fire  func(i int)              // runs the slot's action
	host  func(i int) network.Host // the host whose pause postpones the action; nil if pauses do not apply
}

// slotUses returns the dispatch table that connects the event queue to c's components. For each kind of slot, it
// specifies the slot count, the handler, and the process the action belongs to.
func (c *Cluster) slotUses() [numSlotKinds]slotUse {
	e, p := &c.env, &c.env.p
	one := func() int { return 1 }
	// Omit the slots that no scope uses, because even an idle slot lengthens every encoded state.
	oneUnlessScope := func() int {
		if p.IsScope() {
			return 0
		}
		return 1
	}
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
		delayedReply: {
			count: c.servers.delayedReplySlots,
			fire:  func(conn int) { c.servers.sendDelayed(int32(conn)) },
			host:  sessionHost,
		},
		leaderTimer: {
			count: one,
			fire:  func(int) { c.servers.expire() },
			host:  func(int) network.Host { return network.Host(c.servers.server.Leader) },
		},
		election:     {count: one, fire: func(int) { c.servers.elect() }},
		startOfBurst: {count: oneUnlessScope, fire: func(int) { c.nemesis.beginBurst() }},
		nemesisTurn:  {count: one, fire: func(int) { c.nemesis.act() }},
		leaderFreeze: {count: oneUnlessScope, fire: func(int) { c.servers.freezeLeader() }},
		nodeRestart:  {count: one, fire: func(int) { c.nemesis.restartNode() }},
		endOfPause:   {count: one, fire: func(int) { c.nemesis.endPause() }},
		endOfBurst:   {count: one, fire: func(int) { c.nemesis.endBurst() }},
		networkSlot: {
			count: c.net.Slots,
			fire:  func(i int) { c.deliver(c.net.Take(&e.queue, e.src, e.firstSlot[networkSlot]+i)) },
			host:  func(i int) network.Host { return c.net.HostOf(e.firstSlot[networkSlot] + i) },
		},
	}
}

// slots holds the ID of the first slot of each kind.
type slots [numSlotKinds]int

// layOutSlots assigns a contiguous range of slot IDs to each kind, in order.
func (e *env) layOutSlots() {
	for kind := range networkSlot {
		e.firstSlot[kind+1] = e.firstSlot[kind] + e.uses[kind].count()
	}
}

// hasSlots reports whether the run has any slots of the given kind, which must not be networkSlot.
func (e *env) hasSlots(kind slotKind) bool { return e.firstSlot[kind] < e.firstSlot[kind+1] }

// useOf returns the slotUse for the given slot ID and the slot's index within its kind.
func (e *env) useOf(id int) (use *slotUse, i int) {
	kind := networkSlot
	for id < e.firstSlot[kind] {
		kind--
	}
	return &e.uses[kind], id - e.firstSlot[kind]
}
