package clienttest

import (
	"cmp"
	"fmt"
	"net"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/client/wire"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// Options configures a Server. The zero value is a single in-memory node.
type Options struct {
	Nodes      int           // number of nodes; default 1
	TCP        bool          // listen on loopback TCP instead of in memory
	Credential string        // what clients must authenticate with; default "credential"
	LeaseMax   time.Duration // longer leases are capped to this; at least 1ms, default one minute

	// Listeners, if set, provides one listener per node and overrides Nodes and TCP. Server.Close closes them.
	Listeners []net.Listener
	// Addrs are the addresses that the nodes advertise. They default to those of the listeners.
	Addrs []string

	// Refused, if set, is called for each rejected connection. Calls are serialized. It must not block or call the
	// Server.
	Refused func(client net.Addr, why string)

	// Observe, if set, is called for each event of the state machine, with the names of the event's key and owner. It
	// must not block, call the Server, or retain e.
	Observe func(e *server.Event, key, owner string)

	// Violation, if set, is injected into every grant whose token is a multiple of ViolationEvery (default 20).
	Violation      Violation
	ViolationEvery uint64
}

// A Violation is a deliberate safety bug in the server, for testing that a checker detects it.
type Violation string

// The violations that a Server can inject.
const (
	DoubleGrant Violation = "double-grant" // a held lock is granted again
	EarlyExpiry Violation = "early-expiry" // a lease expires after a tenth of its duration
)

const (
	connsMax = 1024    // limit on connections; further ones are closed immediately
	locksMax = 1 << 16 // limit on held locks; further acquires are Busy
	queueMax = 1 << 16 // limit on queued acquires; further ones are Busy
)

// A Server is a running Ticketing server with one or more nodes. It is safe for concurrent use.
type Server struct {
	Addrs   []string // advertised address of each node
	Network *Network // the network that clients configured by ClientOptions use

	opts      Options
	listeners []net.Listener
	start     time.Time
	timer     *time.Timer // drives the expiry of leases and waits
	running   sync.WaitGroup

	mu      sync.Mutex
	state   server.Server
	now     clock.Time          // time since start, sampled by lock
	timerAt clock.Time          // when timer fires; never later than the next expiry
	conns   [connsMax]*nodeConn // indexed by session slot
	full    bool
	closed  bool
	status  Status
	names   names
}

// Status is a snapshot of a Server's state and counters.
type Status struct {
	Leader  int // index of the leader, or -1 if there is none
	Leaders int // number of times that a node has become leader
	Locks   int // number of locks currently held

	Granted, Denied    uint64 // total acquires, by result
	Released, NotFound uint64 // total releases, by result
}

// New starts a server with node 0 as its leader. The caller must Close it. Like httptest.NewServer, New panics if it
// cannot listen. It also panics if the options are invalid.
func New(o Options) *Server {
	o.Credential = cmp.Or(o.Credential, "credential")
	o.LeaseMax = cmp.Or(o.LeaseMax, time.Minute)
	o.Nodes = cmp.Or(o.Nodes, 1)
	o.ViolationEvery = cmp.Or(o.ViolationEvery, 20)

	s := &Server{opts: o, start: time.Now(), timerAt: clock.Never}
	s.names.numbers = map[string]int32{}
	s.names.queued = map[uint64]string{}
	s.listen()

	err := wire.CheckCredential(o.Credential)
	lease := o.LeaseMax / time.Millisecond
	if err != nil || len(s.Addrs) != len(s.listeners) || lease < 1 || lease > wire.MaxLease {
		panic(fmt.Sprintf("clienttest: invalid options: %d nodes, %d addresses, LeaseMax %v, %v",
			len(s.listeners), len(s.Addrs), o.LeaseMax, err))
	}

	s.state.Driver = (*driver)(s)
	s.state.Reset(&server.Options{
		Addrs:         s.Addrs,
		Credential:    o.Credential,
		Conns:         connsMax,
		ProposalsMax:  1,
		QueueMax:      queueMax,
		WaitersMax:    queueMax,
		LeaseCap:      uint32(lease),
		QueueDies:     true,
		QueueLost:     true,
		LeaseRestarts: true,
	})
	s.timer = time.AfterFunc(time.Hour, func() {
		s.lock()
		defer s.unlock()
		s.timerAt = clock.Never
	})
	s.SetLeader(0)

	for i, l := range s.listeners {
		s.running.Go(func() { s.accept(int16(i), l) })
	}
	return s
}

// listen creates the network, and any listeners and addresses that the options do not supply.
func (s *Server) listen() {
	s.Network = NewNetwork(nil)
	s.listeners = s.opts.Listeners
	s.Addrs = s.opts.Addrs
	if s.opts.TCP || s.listeners != nil {
		s.Network = NewNetwork(DialTCP)
	}

	for i := 0; s.opts.Listeners == nil && i < s.opts.Nodes; i++ {
		if !s.opts.TCP {
			s.listeners = append(s.listeners, s.Network.Listen(fmt.Sprintf("node-%d:1", i)))
			continue
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			panic("clienttest: " + err.Error())
		}
		s.listeners = append(s.listeners, l)
	}

	for i := 0; s.opts.Addrs == nil && i < len(s.listeners); i++ {
		s.Addrs = append(s.Addrs, s.listeners[i].Addr().String())
	}
}

// ClientOptions returns options for a client of s. Their Grace is a generous 10s, so that a loaded machine does not
// make requests Indeterminate.
func (s *Server) ClientOptions() client.Options {
	return client.Options{Addrs: s.Addrs, Credential: s.opts.Credential, Dial: s.Network.Dial, Grace: 10 * time.Second}
}

// SetLeader makes the given node the leader; -1 leaves the server without one. The old leader disconnects its clients.
// A new leader restarts all leases and drops all queued acquires. SetLeader panics if there is no such node.
func (s *Server) SetLeader(node int) {
	s.lock()
	defer s.unlock()

	old := s.state.Leader
	leader := int16(node)
	if leader == old {
		return
	}

	if leader < 0 {
		s.state.ClearLeader()
	} else {
		s.state.BecomeLeader(s.now, leader)
	}
	for i := range s.state.Nodes {
		s.state.Nodes[i].KnownLeader = leader
	}
	if old >= 0 {
		s.state.StepDown(old)
	}
}

// SetFull sets whether the server replies Busy to every acquire.
func (s *Server) SetFull(full bool) {
	s.lock()
	defer s.unlock()
	s.full = full
}

// Status returns a snapshot of the server.
func (s *Server) Status() Status {
	s.lock()
	defer s.unlock()

	status := s.status
	status.Leader = int(s.state.Leader)
	status.Leaders = int(s.state.Changes)
	for i := range s.state.Locks {
		if s.state.Locks[i].Held {
			status.Locks++
		}
	}
	return status
}

// lock acquires s.mu, samples the clock, and expires any leases and waits that are due.
func (s *Server) lock() {
	s.mu.Lock()
	s.now = clock.Time(time.Since(s.start))
	for s.now >= s.timerAt && s.state.Leader >= 0 && s.state.Expired(s.now) > 0 {
		s.state.Expire(s.now, 0)
	}
}

// unlock schedules the next expiry and releases s.mu. It only moves the timer earlier, since firing early is harmless.
func (s *Server) unlock() {
	if at := s.state.Deadline(); at < s.timerAt && !s.closed {
		s.timerAt = at
		s.timer.Reset(time.Duration(at - s.now))
	}
	s.mu.Unlock()
}

// Close shuts the server down and waits for all of its connections and goroutines to end.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	s.timer.Stop()
	for _, l := range s.listeners {
		l.Close()
	}
	for _, c := range s.conns {
		if c != nil {
			s.running.Go(func() { c.net.Close() }) // closing a TLS connection can block on the client
		}
	}
	s.mu.Unlock()

	s.running.Wait()
}
