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

// Options describes a Service. The zero Options describe a service of one node, in memory.
type Options struct {
	Nodes      int           // default 1
	TCP        bool          // the nodes listen on loopback, not in memory
	Credential string        // that clients must show; default "credential"
	LeaseMax   time.Duration // longer leases are shortened to it; default one minute

	// Listeners, if set, are what the nodes listen on, in place of Nodes and TCP. The service closes them.
	Listeners []net.Listener
	// Addrs are the nodes as clients know them; default: the addresses of the listeners.
	Addrs []string

	// Refused, if set, is called with each client that the service sends away, one at a time, and with the reason. It
	// must return at once, and must not call the service.
	Refused func(client net.Addr, why string)

	// Observe, if set, is called with each event of the nodes, and with the names of its key and owner. It must return
	// at once, must not call the service, and must not keep the event.
	Observe func(e *server.Event, key, owner string)

	// Violation is a promise that the service breaks at each token that ViolationEvery divides; default 20.
	Violation      Violation
	ViolationEvery uint64
}

// Violation is a promise of the protocol that a service breaks on purpose, to test what has to notice it.
type Violation string

const (
	DoubleGrant Violation = "double-grant" // a held lock is granted again
	EarlyExpiry Violation = "early-expiry" // a lease ends after a tenth of its length
)

const (
	connsMax = 1024    // more connections are closed at once
	locksMax = 1 << 16 // that are held; then another acquire is Busy
	queueMax = 1 << 16 // queued acquires; another one is Busy
)

// Server is a running service. It is safe for concurrent use.
type Server struct {
	Addrs   []string // the nodes, as clients know them
	Network *Network // through which ClientOptions connects clients

	o         Options
	listeners []net.Listener
	began     time.Time
	timer     *time.Timer // fires at armed
	running   sync.WaitGroup

	mu     sync.Mutex
	state  server.Server
	now    clock.Time          // since began, when the mutex was locked
	armed  clock.Time          // not after the first lease or wait ends
	conns  [connsMax]*nodeConn // by their places among the sessions
	full   bool
	closed bool
	status Status
	names  names
}

// Status says what a service does now, and has done so far.
type Status struct {
	Leader  int // -1: none
	Leaders int // so far
	Locks   int // that are held

	Granted, Denied    uint64 // acquires
	Released, NotFound uint64 // releases
}

// New starts a service whose node 0 leads. Like httptest.NewServer it panics if it cannot listen. It panics on wrong
// options, too.
func New(o Options) *Server {
	o.Credential, o.LeaseMax = cmp.Or(o.Credential, "credential"), cmp.Or(o.LeaseMax, time.Minute)
	o.Nodes, o.ViolationEvery = cmp.Or(o.Nodes, 1), cmp.Or(o.ViolationEvery, 20)
	s := &Server{o: o, began: time.Now(), armed: clock.Never}
	s.names.numbers, s.names.queued = map[string]int32{}, map[uint64]string{}
	s.listen()
	err, lease := wire.CheckCredential(o.Credential), o.LeaseMax/time.Millisecond
	if err != nil || len(s.Addrs) != len(s.listeners) || lease < 1 || lease > wire.MaxLease {
		panic(fmt.Sprintf("clienttest: wrong options: %d nodes, %d addresses, LeaseMax %v, %v",
			len(s.listeners), len(s.Addrs), o.LeaseMax, err))
	}
	s.state.Driver = (*driver)(s)
	s.state.Reset(&server.Options{Addrs: s.Addrs, Credential: o.Credential, Conns: connsMax, ProposalsMax: 1,
		QueueMax: queueMax, WaitersMax: queueMax, LeaseCap: uint32(lease),
		QueueDies: true, QueueLost: true, LeaseRestarts: true})
	s.timer = time.AfterFunc(time.Hour, func() {
		s.lock()
		defer s.unlock()
		s.armed = clock.Never
	})
	s.SetLeader(0)
	for i, l := range s.listeners {
		s.running.Go(func() { s.accept(int16(i), l) })
	}
	return s
}

// listen makes the network, and the listeners and addresses that are not given.
func (s *Server) listen() {
	s.Network, s.listeners, s.Addrs = NewNetwork(nil), s.o.Listeners, s.o.Addrs
	if s.o.TCP || s.listeners != nil {
		s.Network = NewNetwork(DialTCP)
	}
	for i := 0; s.o.Listeners == nil && i < s.o.Nodes; i++ {
		if !s.o.TCP {
			s.listeners = append(s.listeners, s.Network.Listen(fmt.Sprintf("node-%d:1", i)))
			continue
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			panic("clienttest: " + err.Error())
		}
		s.listeners = append(s.listeners, l)
	}
	for i := 0; s.o.Addrs == nil && i < len(s.listeners); i++ {
		s.Addrs = append(s.Addrs, s.listeners[i].Addr().String())
	}
}

// ClientOptions returns what client.New needs to connect to the service. Its Grace is long, so that a busy machine
// makes no request Indeterminate.
func (s *Server) ClientOptions() client.Options {
	return client.Options{Addrs: s.Addrs, Credential: s.o.Credential, Dial: s.Network.Dial, Grace: 10 * time.Second}
}

// SetLeader makes a node the leader, or none with -1. The old leader sends its clients away. All leases start again
// in full, and queued acquires are lost. It panics if there is no such node.
func (s *Server) SetLeader(node int) {
	s.lock()
	defer s.unlock()
	old, leader := s.state.Leader, int16(node)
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

// SetFull makes the service answer Busy to every acquire, or ends that.
func (s *Server) SetFull(full bool) {
	s.lock()
	defer s.unlock()
	s.full = full
}

func (s *Server) Status() Status {
	s.lock()
	defer s.unlock()
	n := s.status
	n.Leader, n.Leaders = int(s.state.Leader), int(s.state.Changes)
	for i := range s.state.Locks {
		if s.state.Locks[i].Held {
			n.Locks++
		}
	}
	return n
}

// lock locks the mutex, and ends the leases and waits that are over.
func (s *Server) lock() {
	s.mu.Lock()
	s.now = clock.Time(time.Since(s.began))
	for s.now >= s.armed && s.state.Leader >= 0 && s.state.Expired(s.now) > 0 {
		s.state.Expire(s.now, 0)
	}
}

// unlock sets the timer and unlocks the mutex. A timer that fires for a lease that was released meanwhile does no harm.
func (s *Server) unlock() {
	if at := s.state.Deadline(); at < s.armed && !s.closed {
		s.armed = at
		s.timer.Reset(time.Duration(at - s.now))
	}
	s.mu.Unlock()
}

// Close ends the service, and returns when no connection and no goroutine of it is left.
func (s *Server) Close() {
	s.mu.Lock()
	s.closed = true
	s.timer.Stop()
	for _, l := range s.listeners {
		l.Close()
	}
	for _, c := range s.conns {
		if c != nil {
			s.running.Go(func() { c.net.Close() }) // TLS may wait for the client
		}
	}
	s.mu.Unlock()
	s.running.Wait()
}
