package server

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// Owner names one acquire by numbers of the Driver: the client process that made it, and its number there.
type Owner struct {
	Client int16
	N      uint64
}

// Options are the bounds and habits of a service. None has a default.
type Options struct {
	Addrs      []string // one for each node, as clients know it
	Credential string   // what an H must show
	Text       string   // of every E

	Conns        int // sessions at once
	Keys         int // keys with a lock from the start; others get one when they are first asked for
	ProposalsMax int // requests that a node holds; more are answered B
	QueueMax     int // queued acquires of one key; more are answered B
	WaitersMax   int // queued acquires of all keys; more are answered B

	LeaseCap      uint32 // milliseconds; a longer lease is shortened to it
	QueueDies     bool   // a queued acquire dies with its connection
	QueueLost     bool   // a new leader starts with an empty queue
	LeaseRestarts bool   // a new leader restarts the leases in full
	WaitRestart   uint32 // milliseconds that a queued acquire waits under a new leader
	DriftPPM      int64  // bound of the drift of the nodes' clocks
	FirstToken    uint64 // tokens are greater
}

// Server is nodes with their sessions, and the committed state: what a majority of the nodes agrees on, and what only
// the leader changes.
//
// The exported fields are there to be read. To inject faults, a driver may also change Token, and what a node is and
// believes (Up, KnownLeader, Leads, Clock).
type Server struct {
	Driver   Driver // set before Reset; CopyFrom leaves it
	Leader   int16  // the node that can commit, or -1
	Changes  uint32 // of the leader
	Token    uint64 // the last one that was granted
	Nodes    []Node
	Sessions []Session
	Locks    []Lock   // by key
	Waiters  []Waiter // in the order of their commits

	o       Options
	request wire.Request
	event   Event
	frame   []byte
	key     []byte
	owner   []byte
}

// Lock is the lock of one key.
type Lock struct {
	Held   bool
	Lease  uint32 // milliseconds
	Queued int32  // acquires
	Owner  Owner
	Token  uint64
	Began  clock.Time // when it was granted
	Ends   clock.Time // when the lease ends, on the leader's clock
}

// Waiter is a queued acquire.
type Waiter struct {
	Key   int32
	Lease uint32 // milliseconds
	Owner Owner
	Reply ReplyTo
	Ends  clock.Time // when the wait ends, on the leader's clock
}

// Reset makes the service new: all nodes are up with clocks that show the time, there are no sessions, and no node
// leads. It panics on options out of bounds.
func (s *Server) Reset(o *Options) {
	if len(o.Addrs) == 0 || min(o.Conns, o.Keys, o.ProposalsMax, o.QueueMax, o.WaitersMax) < 0 {
		panic(fmt.Sprintf("service: options out of bounds: %d nodes, Conns %d, Keys %d, ProposalsMax %d, QueueMax %d, "+
			"WaitersMax %d", len(o.Addrs), o.Conns, o.Keys, o.ProposalsMax, o.QueueMax, o.WaitersMax))
	}
	s.o = *o
	s.Leader, s.Changes, s.Token = -1, 0, o.FirstToken
	s.Nodes = state.Resize(s.Nodes, len(o.Addrs))
	for i := range s.Nodes {
		s.Nodes[i] = Node{Up: true, KnownLeader: -1, Proposals: s.Nodes[i].Proposals[:0]}
	}
	s.Sessions = state.Resize(s.Sessions, o.Conns)
	for i := range s.Sessions {
		s.Sessions[i] = Session{Partial: s.Sessions[i].Partial[:0]}
	}
	s.Locks = state.Resize(s.Locks, o.Keys)
	clear(s.Locks)
	s.Waiters = s.Waiters[:0]
}

// local returns what the clock of node n shows.
func (s *Server) local(n int16, now clock.Time) clock.Time { return s.Nodes[n].Clock.Local(now) }
