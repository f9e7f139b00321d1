// Package clients runs the processes under test. It passes each process its inputs, such as calls and received bytes,
// and performs the dials, writes and other effects that the process returns. Every input and effect is recorded as an
// event. The package owns each process, its clock and its end of every connection. It uses packages config, locate,
// frames, env and servers, and reports to its [Callers].
//
// Start with step.go. A connection's life is in conn.go, and its two directions are in write.go and read.go.
//
// The package assumes only that a client follows the rules of the adapter.Client interface. Breaking them, for example
// by writing to a closed connection, ends the run (failure.go). Frames are parsed from the byte stream, regardless of
// how the client splits it into writes. Owners are opaque: the server echoes whatever number the client wrote.
//
// An incarnation is the lifetime of one client process, from start to crash. A client step passes one input to the
// process and performs the effects that it returns.
package clients

import (
	"ticketing/client/wire"
	"ticketing/model/state"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/clock"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/cluster/env"
	"ticketing/sim/internal/cluster/servers"
)

// Clients runs the client processes. Its methods identify a client by its index c.
type Clients struct {
	env     env.Handle       `state:"own"`
	p       *config.Params   `state:"own"`
	adapter *adapter.Adapter `state:"own"`
	servers *servers.Servers `state:"own"`
	callers Callers          `state:"own"`

	all      []client
	dials    int              `state:"unexplored: it only spaces out idle periods, which only guests have"`
	findings []*trace.Failure `state:"report"` // shared between clones, so never modified in place

	keepReads bool                       `state:"own"` // see KeepReads
	watch     func(inClient bool)        `state:"own"` // see SetWatch
	logs      Logs                       `state:"own"`
	orphans   [trace.MaxClients][]orphan `state:"own"` // orphaned grants already reported in the trace

	inClient bool          `state:"scratch"` // client code is running
	input    adapter.Input `state:"scratch"` // lent to the client during a step, to avoid allocation
	frame    wire.Message  `state:"scratch"` // reused for parsing frames, to avoid allocation
	replies  []byte        `state:"scratch"` // readReplies joins a partial reply and new bytes here
	addr     []byte        `state:"scratch"` // the address in a DialStarted event
}

// Callers makes the calls of every client c. Package workload implements it, and documents the methods.
type Callers interface {
	// A process is about to start.
	MayCancel() bool

	// A call, or one of a retry helper's attempts, begins or ends.
	Completed(c int, result *adapter.Effect)
	AttemptBegan(c int, attempt *adapter.Effect)
	AttemptEnded(c int, result *adapter.Effect)

	// The client writes a request, which belongs to one of the calls.
	AcquireOp(c int, key int16, lease uint32) trace.OpID
	ReleaseOp(c int, key int16, token uint64) trace.OpID
	NoteWritten(c int, op trace.OpID, wait clock.Time)

	// One of the client's goroutines or threads is preempted, so a call could race with it.
	MaybeHurryCaller(c int, pause trace.Time)
	MaybeCancelAtGrant(c int, pause trace.Time)
}

// client is one client process with its clock and connections.
type client struct {
	process        process
	incarnation    uint8 // how many times the process has restarted
	clock          clock.Local
	conns          []connection
	highestReading clock.Time // the highest clock reading passed to Step in this incarnation
	wake           clock.Time `state:"derived: process"`                // wakeup time requested after the last step
	spin           spin       `state:"neutral: a busy loop is a cycle"` // see checkSpin
	closing        bool       // Close was called
	closed         bool       // Close has completed

	// firstOwner and lastOwner are the first and most recent owner IDs that this process has sent. Byzantine nodes use
	// them to forge plausible grants. They are valid only if hasOwners is set.
	firstOwner, lastOwner uint64
	hasOwners             bool
}

// Init connects cs to the rest of the cluster, and registers the actions that cs schedules. The adapter a creates the
// processes.
func (cs *Clients) Init(e env.Handle, a *adapter.Adapter, s *servers.Servers, callers Callers) {
	cs.env, cs.p, cs.adapter, cs.servers, cs.callers = e, &e.Params, a, s, callers

	perClient := func(p *config.Params) int { return p.Clients }
	e.Register(env.ClientTimer, env.SlotUse{Count: perClient, Fire: cs.tick, Host: e.ClientHost})
	e.Register(env.RefusedDial, env.SlotUse{Count: perClient, Fire: cs.endRefused, Host: e.ClientHost})
}

// Reset prepares the clients for a new run and gives each clock a random offset and drift. It creates any missing
// processes but does not start them.
func (cs *Clients) Reset() {
	p := cs.p
	cs.dials = 0
	cs.findings = nil
	cs.logs = Logs{}
	clear(cs.orphans[:])

	cs.all = state.Resize(cs.all, p.Clients)
	for i := range cs.all {
		c := &cs.all[i]
		if c.process.Client == nil {
			c.process = cs.newProcess()
		}

		offset := p.Uptime
		if !p.IsScope() { // A random offset would quadruple the model checker's states for each client.
			offset += clock.Time(cs.env.Choose("clock.offset", 4)) * clock.Second
		}
		drift := cs.env.DrawDrift(p.ClientPPM)
		*c = client{process: c.process, conns: c.conns[:0], clock: clock.NewLocal(offset, drift)}
	}
}

// Begin starts an event for client c or one of its callers.
func (cs *Clients) Begin(kind trace.Kind, c int) *trace.Event {
	e := cs.env.Begin(kind)
	e.Client = int16(c)
	e.Incarnation = cs.all[c].incarnation
	e.Local = cs.Local(c)
	return e
}

// Local returns the current time on client c's clock.
func (cs *Clients) Local(c int) clock.Time { return cs.all[c].clock.Local(cs.env.Now()) }

// IsClosing reports whether the workload has started closing client c. It stays true once the client is closed.
func (cs *Clients) IsClosing(c int) bool { return cs.all[c].closing }

// IsClosed reports whether client c's Close has returned, or its process was stopped.
func (cs *Clients) IsClosed(c int) bool { return cs.all[c].closed }

// IsShuttingDown reports whether client c's Close is in progress.
func (cs *Clients) IsShuttingDown(c int) bool { return cs.IsClosing(c) && !cs.IsClosed(c) }

// MarkClosing records that the workload has started closing client c.
func (cs *Clients) MarkClosing(c int) { cs.all[c].closing = true }
