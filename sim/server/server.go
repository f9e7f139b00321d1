package server

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/sim/clock"
	"ticketing/sim/state"
)

// An Owner identifies one acquire. The Driver assigns it, and the server treats it as opaque.
type Owner struct {
	Client int16
	N      uint64
}

// Options sets a server's limits and policies. There are no defaults.
type Options struct {
	Addrs      []string // advertised address of each node; at least one
	Credential string   // what clients must authenticate with
	Text       string   // free-form text included in every E frame

	Conns        int // number of session slots
	Keys         int // initial size of Server.Locks, which grows on demand
	ProposalsMax int // limit on uncommitted requests per node; further acquires get B
	QueueMax     int // limit on queued acquires per key; further ones get B
	WaitersMax   int // limit on queued acquires in total; further ones get B

	LeaseCap      uint32 `unit:"ms"` // longer leases are capped to this length
	QueueDies     bool   // a queued acquire is dropped when its connection closes
	QueueLost     bool   // a new leader starts with an empty queue
	LeaseRestarts bool   // a new leader restarts the leases in full
	WaitRestart   uint32 // a new leader resets each remaining wait to this many milliseconds
	DriftPPM      int64  // maximum drift of a node's clock, in parts per million
	FirstToken    uint64 // initial value of Server.Token; all granted tokens are higher
}

// A Server consists of nodes, their sessions, and the committed state. The committed state stands for what a majority
// of the nodes has agreed on, and only the leader changes it.
//
// The exported fields are read-only, with these exceptions: to inject faults, a driver may change Token and a node's
// Up, KnownLeader, Leads and Clock.
type Server struct {
	Driver   Driver // must be set before Reset; CopyFrom does not copy it
	Leader   int16  // the node that can commit, or -1
	Changes  uint32 // number of calls to BecomeLeader
	Token    uint64 // the most recently granted token
	Nodes    []Node
	Sessions []Session
	Locks    []Lock   // indexed by key
	Waiters  []Waiter // queued acquires of all keys, in commit order

	opts Options

	// Scratch space, reused to avoid allocations.
	request wire.Request
	event   Event
	frame   []byte
	key     []byte
	owner   []byte
}

// A Lock is the committed state of one key. If Held is false, only Queued is meaningful.
type Lock struct {
	Held   bool
	Lease  uint32 // granted lease, in milliseconds
	Queued int32  // number of waiters for this key
	Owner  Owner
	Token  uint64
	Began  clock.Time // time of the grant, on the global clock
	Ends   clock.Time // when the lease expires, on the leader's clock
}

// A Waiter is a queued acquire.
type Waiter struct {
	Key   int32
	Lease uint32 // requested lease, in milliseconds
	Owner Owner
	Reply ReplyTo
	Ends  clock.Time // when the wait expires, on the leader's clock
}

// Reset reinitializes s, reusing its memory. Afterwards all nodes are up with exact clocks, and there are no sessions,
// grants or leader. Reset panics if o has no address or a negative limit.
func (s *Server) Reset(o *Options) {
	if len(o.Addrs) == 0 || min(o.Conns, o.Keys, o.ProposalsMax, o.QueueMax, o.WaitersMax) < 0 {
		panic(fmt.Sprintf("server: invalid options: %d nodes, Conns %d, Keys %d, ProposalsMax %d, QueueMax %d, "+
			"WaitersMax %d", len(o.Addrs), o.Conns, o.Keys, o.ProposalsMax, o.QueueMax, o.WaitersMax))
	}

	s.opts = *o
	s.Leader = -1
	s.Changes = 0
	s.Token = o.FirstToken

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

// local converts global time to the clock of node n.
func (s *Server) local(n int16, now clock.Time) clock.Time { return s.Nodes[n].Clock.Local(now) }
