package clienttest

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"ticketing/client"
	"ticketing/client/wire"
	"ticketing/model/wire04"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// Options configures a Server. The zero value is a single in-memory node.
type Options struct {
	Nodes      int    // number of nodes; default len(Addrs), or 1
	TCP        bool   // listen on loopback TCP instead of in memory
	Secret     string // secret that clients authenticate with; may be empty
	FirstToken uint64 // all granted tokens are higher than this

	// PreserveLeases makes a new leader honor each lease's remaining time. By default a new leader restarts every lease
	// in full, so frequent leader changes can keep a lease from ever expiring.
	PreserveLeases bool

	// Wire04 makes the server use version 0.4 of the wire protocol, except for multi-key requests. It is meant for
	// testing other clients, since package client supports only version 0.3. If Wire04 is set, Nodes and Secret must
	// satisfy wire04.CheckCluster.
	Wire04 bool
	// Fingerprint identifies the cluster in wire 0.4. It defaults to wire04.DefaultFingerprint.
	Fingerprint wire04.Fingerprint

	// Listeners, if set, provides one listener per node and overrides Nodes and TCP. Server.Close closes them.
	Listeners []net.Listener
	// Addrs lists the addresses the nodes advertise. It defaults to the listeners' addresses. In memory, the nodes
	// listen on these addresses. With TCP, it needs Listeners, because the system chooses the ports otherwise.
	Addrs []string

	// Refused, if set, is called for each rejected connection. It is never called concurrently, and it must not block
	// or call the Server's methods.
	Refused func(client net.Addr, why string)

	// Observe, if set, is called for each event in the server's state machine, with the name of the lock involved. The
	// function must not block, call the Server's methods, or retain e.
	Observe func(e *server.Event, key string)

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
	connsMax = 1024    // limit on connections; further ones evict an unauthenticated peer or are closed
	locksMax = 1 << 17 // limit on held locks; further acquires are Busy
	queueMax = 1 << 16 // limit on queued acquires; further ones are Busy
)

// A Server is a running Ticketing server with one or more nodes. It is safe for concurrent use.
type Server struct {
	Addrs   []string // advertised address of each node
	Network *Network // carries the connections of clients created from ClientOptions

	opts      Options
	listeners []net.Listener
	start     time.Time
	timer     *time.Timer // drives the expiry of leases and waits
	running   sync.WaitGroup

	mu      sync.Mutex
	state   server.Server
	now     clock.Time  // time since start, sampled by lock
	timerAt clock.Time  // when timer fires; never later than the next expiry
	conns   []*nodeConn // indexed by session slot
	stalls  []Stall     // indexed by node
	full    bool
	closed  bool
	status  Status

	table     lockTable
	requested int32 // lock index of the latest request
}

// Status is a snapshot of a Server's state and counters.
type Status struct {
	Leader  int // index of the leader, or -1 if there is none
	Leaders int // number of times any node has become leader
	Locks   int // number of locks currently held

	Granted, Denied    uint64 // total acquires, by result
	Released, NotFound uint64 // total releases, by result
}

// New starts a server with node 0 as its leader. The caller must Close it. Like httptest.NewServer, New panics if it
// cannot listen. It also panics if the options are invalid.
func New(o Options) *Server {
	if o.Nodes < 0 {
		panic(fmt.Sprintf("clienttest: invalid options: %d nodes", o.Nodes))
	}
	if o.Violation != "" && o.Violation != DoubleGrant && o.Violation != EarlyExpiry {
		panic(fmt.Sprintf("clienttest: invalid options: unknown violation %q", o.Violation))
	}

	if len(o.Addrs) > 0 && o.TCP && len(o.Listeners) == 0 {
		panic("clienttest: invalid options: Addrs with TCP needs Listeners")
	}
	for i, addr := range o.Addrs {
		if wire.CheckAddr(addr) != nil || slices.Contains(o.Addrs[:i], addr) {
			panic(fmt.Sprintf("clienttest: invalid options: address %.200q is malformed or repeated", addr))
		}
	}

	o.Nodes = cmp.Or(len(o.Listeners), o.Nodes, len(o.Addrs), 1)
	if len(o.Addrs) > 0 && len(o.Addrs) != o.Nodes {
		panic(fmt.Sprintf("clienttest: invalid options: %d nodes, %d addresses", o.Nodes, len(o.Addrs)))
	}
	if err := wire04.CheckCluster(o.Nodes, o.Secret); o.Wire04 && err != nil {
		panic("clienttest: invalid options: " + err.Error())
	}
	o.ViolationEvery = cmp.Or(o.ViolationEvery, 20)

	s := &Server{opts: o, start: time.Now(), timerAt: clock.Never}
	s.table.byKey = map[string]*tableEntry{}
	s.listen()
	s.stalls = make([]Stall, len(s.Addrs))

	s.state.Host = (*host)(s)
	s.state.Reset(&server.Options{
		Addrs:         s.Addrs,
		Secret:        o.Secret,
		Wire04:        o.Wire04,
		Fingerprint:   o.Fingerprint,
		ProposalsMax:  1,
		QueueMax:      queueMax,
		WaitersMax:    queueMax,
		FirstToken:    o.FirstToken,
		Regrant:       true,
		QueueDies:     true,
		QueueLost:     true,
		LeaseRestarts: !o.PreserveLeases,
	})
	s.timer = time.AfterFunc(time.Hour, func() {
		s.lock()
		defer s.unlock()
		s.expire()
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
	s.listeners = slices.Clone(s.opts.Listeners)
	s.Addrs = slices.Clone(s.opts.Addrs)
	if s.opts.TCP || len(s.listeners) > 0 {
		s.Network = NewNetwork(DialTCP)
	}

	for i := len(s.listeners); i < s.opts.Nodes; i++ {
		switch {
		case s.opts.TCP:
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				panic("clienttest: " + err.Error())
			}
			s.listeners = append(s.listeners, l)
		case len(s.Addrs) > 0:
			s.listeners = append(s.listeners, s.Network.Listen(s.Addrs[i]))
		default:
			s.listeners = append(s.listeners, s.Network.Listen(fmt.Sprintf("node-%d:1", i)))
		}
	}

	for _, l := range s.listeners[len(s.Addrs):] {
		s.Addrs = append(s.Addrs, l.Addr().String())
	}
}

// ClientOptions returns options for connecting a client to s. It sets Grace to a generous 10s so that requests do not
// become Indeterminate on a heavily loaded machine.
func (s *Server) ClientOptions() client.Options {
	return client.Options{Addrs: s.Addrs, Secret: s.opts.Secret, Dial: s.Network.Dial, Grace: 10 * time.Second}
}

// SetLeader makes the given node the leader. Pass -1 to leave the server without a leader. SetLeader panics if there is
// no such node.
//
// The old leader disconnects its clients; with Options.Wire04, it redirects their queued acquires instead. The new
// leader drops all queued acquires and, unless Options.PreserveLeases is set, restarts all leases.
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
		s.expire()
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
	status.Locks = s.table.held
	return status
}

// lock acquires s.mu and brings the server up to the present time.
func (s *Server) lock() {
	s.mu.Lock()
	s.advance()
}

func (s *Server) unlock() { s.mu.Unlock() }

// advance samples the clock and expires whatever is due, so that a late timer does not extend a lease.
func (s *Server) advance() {
	s.now = clock.Time(time.Since(s.start))
	if s.now >= s.timerAt {
		s.expire()
	}
}

// expire ends the leases and waits that are due, and schedules the next expiry.
func (s *Server) expire() {
	s.timerAt = clock.Never
	if s.state.Leader < 0 {
		return
	}
	for s.table.nextWake() <= s.now {
		index := s.table.takeWake()
		if next := s.state.ExpireKey(s.now, index); s.state.Locks[index].Held {
			s.table.hold(index, next)
		}
	}
	s.wakeAt(s.table.nextWake())
}

// expireAt schedules the end of a held lock's lease, or of one of its waits.
func (s *Server) expireAt(index int32, at clock.Time) {
	s.table.hold(index, at)
	s.wakeAt(s.table.nextWake())
}

// wakeAt makes the timer fire no later than at. It never postpones the timer, since firing early is harmless.
func (s *Server) wakeAt(at clock.Time) {
	if at < s.timerAt && !s.closed {
		s.timerAt = at
		s.timer.Reset(time.Duration(at - s.now))
	}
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
			c.changed.Broadcast()
			s.running.Go(func() { c.net.Close() }) // closing a TLS connection can block on the client
		}
	}
	s.mu.Unlock()

	s.running.Wait()
}
