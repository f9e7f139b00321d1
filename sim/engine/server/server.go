package server

import (
	"fmt"

	"ticketing/client/wire"
	"ticketing/model/state"
	"ticketing/model/wire04"
	"ticketing/sim/engine/clock"
)

// Options sets a server's limits and policies. The limits have no defaults.
type Options struct {
	Addrs  []string // advertised address of each node; at least one
	Secret string   // shared secret that clients authenticate with; may be empty

	// ChallengeName is the name sent in wire 0.3 challenges. It defaults to wire03.ChallengeName.
	ChallengeName string

	// Wire04 selects wire 0.4 instead of 0.3; see wire04.CheckCluster for its requirements. Regrant and QueueLost are
	// ignored on wire 0.4, where requests have no owner and a new leader never inherits the queue.
	Wire04      bool
	Fingerprint wire04.Fingerprint // identifies the cluster on wire 0.4; defaults to wire04.DefaultFingerprint

	Conns        int // number of session slots
	Keys         int // initial size of Server.Locks, which grows on demand
	ProposalsMax int // limit on uncommitted requests per node; excess acquires are rejected as busy
	QueueMax     int // limit on queued acquires per key; excess acquires are rejected as busy
	WaitersMax   int // limit on total queued acquires; excess acquires are rejected as busy

	Regrant       bool   // treat an acquire with a holder's or waiter's key and owner as a retry (a-owner)
	QueueDies     bool   // a queued acquire is dropped when its connection closes
	QueueLost     bool   // a new leader starts with an empty queue
	LeaseRestarts bool   // a new leader restarts each lease from the beginning
	WaitRestart   uint32 // a new leader restarts each finite wait, extending it to at least this many milliseconds
	DriftPPM      int64  // maximum drift of a node's clock, in parts per million
	FirstToken    uint64 // initial value of Server.Token; all granted tokens are higher
}

// A Server consists of nodes, their sessions, and the committed state. The committed state represents what a majority
// of nodes has agreed on, and only the leader changes it.
//
// The exported fields are read-only, except that a host may inject faults by changing Token or the following Node
// fields: Up, KnownLeader, Leads, Defect and Clock.
type Server struct {
	Host     Host   `state:"own"` // must be set before Reset; CopyFrom does not copy it
	Leader   int16  // the node that can commit, or -1
	Changes  uint32 `state:"report"` // number of calls to BecomeLeader
	Token    uint64 // the most recently granted token
	Nodes    []Node
	Sessions []Session
	Locks    []Lock // indexed by key
	Queued   int    // number of queued acquires across all keys

	opts Options `state:"config"`

	// Scratch space, reused to avoid allocations.
	in, out wire.Message `state:"scratch"`
	event   Event        `state:"scratch"`
	frame   []byte       `state:"scratch"`
	key     []byte       `state:"scratch"`
	text    []byte       `state:"scratch"`
}

// A Lock is the committed state of one key. If Held is false, only Queue is meaningful.
type Lock struct {
	Held  bool
	Lease uint32 // granted lease, in milliseconds
	Owner uint64
	Token uint64
	Began clock.Time // time of the grant, on the global clock
	Ends  clock.Time // when the lease expires, on the leader's clock
	Queue []Waiter   // queued acquires, oldest first
}

// A Waiter is a queued acquire.
type Waiter struct {
	Key   int32
	Lease uint32 // requested lease, in milliseconds
	Owner uint64
	Reply ReplyTo
	Ends  clock.Time // when the wait expires, on the leader's clock, or clock.Never

	excess uint32 // milliseconds by which the wait exceeds Options.WaitRestart
}

// Reset reinitializes the server, reusing its memory. Afterward, all nodes are up and their clocks match global time.
// There is no leader, and there are no sessions or grants. Reset panics if o.Addrs is empty or any limit is negative.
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
	for i := range s.Locks {
		s.Locks[i] = Lock{Queue: s.Locks[i].Queue[:0]}
	}
	s.Queued = 0
}

// local converts global time to the clock of node n.
func (s *Server) local(n int16, now clock.Time) clock.Time { return s.Nodes[n].Clock.Local(now) }
