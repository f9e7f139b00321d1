// Package adapter defines [Client], the interface a lock client implements to run in the simulator. Package sim
// re-exports it as sim.Client. Most users need one of the existing implementations: package wasm runs Go clients,
// package process runs clients in other languages, and package core runs this module's state machine.
package adapter

import (
	"context"
	"time"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/engine/choice"
)

// A Client is one simulated client process. Its inputs are calls, network events and clock ticks; its outputs are
// dials, writes, closes and call results. It may use several connections concurrently and choose any owner IDs, but it
// must be deterministic.
//
// An error from Start or Step ends the run. A [*trace.Failure] reports a client failure, such as a panic or a hang; any
// other error means the client could not be tested. A panic in any method also counts as a client failure. If the
// machine has run out of a resource, return the system's error or a host.Limit, so that the client is not blamed.
//
// A Client that holds resources other than memory also implements io.Closer.
type Client interface {
	// Start discards all state and restarts the client, for a new run or after a simulated crash. A client that wants
	// to dial before its first call can request a Tick through Deadline.
	Start(now trace.Time, s *Setup) error
	// Step handles one input and returns once the client is idle. The now argument is the time on the client's clock,
	// which may drift or jump in either direction. The simulator performs the returned effects in order. The effects
	// remain valid until the next Step.
	Step(now trace.Time, in *Input) ([]Effect, error)
	// Deadline returns the time on the client's clock when it next needs a Tick, or [trace.Never]. Once the deadline
	// passes, the simulator may deliver another input instead of the Tick, so every Step must handle expired timers.
	Deadline() trace.Time
}

// An Attributor is a Client that can identify the call behind each acquire request it sends. For other clients, the
// simulator gives each pending call a unique (key, lease) pair so that it can match requests to calls.
type Attributor interface {
	// AcquireOf returns the call whose request the latest Step wrote with the given owner, or 0 if there is none.
	AcquireOf(owner uint64) trace.OpID
}

// A Cloner is a Client whose state can be copied and fingerprinted. Only the model checker requires this interface.
type Cloner interface {
	// CopyFrom makes the receiver a deep copy of src, which comes from the same [Adapter].
	CopyFrom(src Client)
	// AppendState appends a canonical encoding of the state to dst, with times relative to now. Clients with equal
	// encodings behave identically from then on.
	AppendState(now trace.Time, dst []byte) []byte
}

// An Adapter describes a client implementation and creates its instances. Concurrent simulations share it.
type Adapter struct {
	// Name identifies the implementation in reports and replay files, such as "core" or "./my/client".
	Name string
	// Driver is the command line of a client that runs as a child process. If set, it is used instead of Name.
	Driver string
	// Sandboxed indicates that the client's code runs in isolation with its own resource limits, so it cannot hang or
	// crash the simulator. Its Start must discard the whole sandbox's state, because an instance serves many runs.
	Sandboxed bool
	// Worker is the command line that runs this executable as a worker process; see session.Isolate.
	Worker []string
	// Interrupt, if not nil, abandons the client's runs once it is done; see session.Interruptible.
	Interrupt context.Context
	// Build is a hash of the client's code, or 0 if the client is compiled into the simulator.
	Build uint64
	// GoVersion is the Go release that compiled a guest, such as "go1.27.1". It is empty for other clients.
	GoVersion string
	// Cost is the approximate cost of simulating this client, relative to this module's core; 0 means 1. Expensive
	// clients get smaller batches and search budgets. Cost is declared rather than measured so that results are the
	// same on every machine.
	Cost int
	// ShrinkSteps limits the simulation steps spent shrinking one failure. Counting steps rather than time makes the
	// result the same on every machine. The default is 3,000,000, or about 10 s of CPU time. The limit is scaled down
	// for slow clients; see Cost.
	//
	// If a replay no longer reproduces its failure, the simulator spends up to a tenth of this budget searching similar
	// runs.
	ShrinkSteps int
	// StepCPU is how much CPU time a step in a worker process may use before it counts as a hang; 0 means 500 ms. A
	// step normally takes microseconds. Limiting CPU time rather than wall-clock time avoids false alarms when the
	// process is starved or suspended.
	StepCPU time.Duration
	// StartSteps is the approximate cost of starting the client, measured in steps. Set it if startup is slow.
	StartSteps int64
	// WallClock indicates that the client has both a wall clock and a monotonic clock, and honors [Input.Jump].
	WallClock bool
	// Guest indicates that the client uses goroutines, contexts and net.Conn. Such a client honors [Input.Cancelled]
	// and [Input.Idle], and calls [Setup.MaybeInject] and [Setup.Preempter].
	Guest bool
	// Tuned indicates that the client honors [Setup.Tuning].
	Tuned bool
	// Core indicates that the client is this module's core, which must follow its own policy (client/POLICY.md) in
	// addition to the contract that applies to all clients.
	Core bool
	// New returns an instance that has not been started. Every run gets new instances, unless the client is
	// Sandboxed.
	New func() Client
	// Traits returns the traits the client declares for a run with the given [Setup.Tuning].
	Traits func(tuning any) trace.Traits
}

// Setup configures a client for one run. Its fields stay valid until the next Start.
type Setup struct {
	Index  int      // this client's zero-based index in the cluster
	Addrs  []string // the configured node addresses, as host:port
	Secret string
	Keys   []string // the workload's keys; the trace refers to them by index
	// Seed is the client's only source of randomness. Each client in a run has its own seed, which changes after a
	// crash.
	Seed uint64
	// OwnerBase is the starting point for clients that generate owner IDs from a counter. Counting up from it yields
	// IDs that are unique within the run and easy to read.
	OwnerBase uint64
	// Tuning holds the timeouts and table sizes chosen by the scenario, as a *demux.Options. Only this module's client
	// uses it.
	Tuning any
	// OpShift is used to test large operation IDs. An adapter that forwards IDs to its client should shift them left by
	// this many bits.
	OpShift int
	// Scope indicates that the model checker is driving the run, so a [SelfChecker] must check itself on every step.
	Scope bool
	// NoCancel indicates that the run has no Cancel inputs, so a call's context need not be cancellable.
	NoCancel bool
	// Source supplies the client's scheduling decisions, so that they are recorded and shrunk with the run.
	Source choice.Source
	// Reserve lets a client find out immediately how much of a write the network accepts, like the result of send(2).
	// It takes a writable connection and the number of bytes to send, and returns the number accepted.
	//
	// The client may call Reserve repeatedly during a Step, but must stop once the network accepts fewer bytes than
	// offered. A Step that calls Reserve must return exactly the accepted bytes in a single Write, even if the Write is
	// empty.
	//
	// After each call, the sending thread sleeps for the returned pause. This allows a reply to arrive before the send
	// returns.
	Reserve func(conn trace.ConnID, size int) (accepted int, pause trace.Time)
	// Preempter schedules goroutine preemptions for clients that set [Adapter.Guest]. It may be nil.
	Preempter Preempter
	// MaybeInject reports whether to inject the given fault on conn and, if so, records the fault in the trace.
	// Adapters that simulate transport faults themselves call it during a Step, at each point where the fault could
	// occur. If the fault blocks an operation, pause is its duration on the client's clock. MaybeInject may be nil.
	MaybeInject func(f fault.Fault, conn trace.ConnID) (injected bool, pause trace.Time)
	// Probes counts the client's coverage probes. It may be nil.
	Probes *probe.Counts
}

// A Preempter implements the client.switch fault by deciding where to preempt a client's goroutines. The client calls
// it during Start and Step.
type Preempter interface {
	// Distance randomly chooses how far away the next preemption is. The client calls it at the start of each step and
	// after each preemption. Distances do not carry over between steps. This lets the shrinker remove a preemption
	// without shifting the ones in later steps.
	Distance() Distance
	// Passes reports whether the goroutine may pass a point without being preempted. The client calls Passes at the
	// point selected by Distance, and again at each eligible point until the result is false.
	Passes(PreemptionPoint) bool
	// Preempted records that a goroutine was preempted. The where argument is a printable description of the call it
	// was about to make. The goroutine sleeps for pause on the client's clock, or just yields if pause is 0.
	// [trace.Traits.Slack] must be large enough to cover the pause.
	Preempted(where string, pause trace.Time)
}

// A PreemptionPoint is a location in a client's code where a goroutine can be preempted. It has no line number, so it
// is stable across unrelated edits. Function and Caller are printable and contain no spaces.
type PreemptionPoint struct {
	Function string // the function about to run
	Caller   string
}

// A Distance is the number of preemption points a client must reach before the running goroutine is preempted.
type Distance struct {
	Points int // 1 means the next eligible point; 0 means no preemption
	// Sync selects which points are eligible. If true, only synchronization points count: locking, waiting, channel
	// operations and atomic operations. If false, only the remaining points count, such as function entries.
	Sync bool
}

// An InputKind is the type of an [Input].
type InputKind uint8

// Input kinds. Each comment lists the Input fields that are set.
const (
	Acquire  InputKind = iota + 1 // Op, Key, Wait, Lease, Deadline: a caller requests a lock
	Release                       // Op, Grant, Key, Token: a caller releases a grant
	Cancel                        // Op: a caller cancels a call, which may have already returned
	Shutdown                      // Op: a caller closes the client; the first such call returns trace.Closed
	Opened                        // Conn: the dial succeeded
	Received                      // Conn, Data: bytes arrived, possibly after the client closed Conn
	Wrote                         // Conn, N, Failed: the pending write finished, even if Conn has since closed
	Ended                         // Conn, Failed: the connection ended or the dial failed; always Conn's last input
	Tick                          // Jump: the Deadline passed or the wall clock jumped
)

// An Input is an event delivered to a client.
type Input struct {
	Kind     InputKind
	Failed   bool       // the write returned an error, the dial was refused, or the connection was reset
	Op       trace.OpID // identifies the call until it returns
	Grant    trace.OpID // the acquire whose most recent grant is being released
	Conn     trace.ConnID
	Key      string
	Token    uint64     // fencing token
	Wait     uint32     // milliseconds
	Lease    uint32     // milliseconds
	Deadline trace.Time // the caller's own deadline on the client's clock, or 0
	Jump     trace.Time // how far the wall clock jumped; negative means backward
	Data     []byte     // read-only, and valid only during the Step
	N        int        // bytes the transport accepted; if Ended arrives instead of Wrote, it may have accepted all

	// Promised is passed on to demux.Input. It is set only for clients that set [Adapter.Core].
	Promised bool

	// The remaining fields apply only to clients that set [Adapter.Guest].

	// Cancelled indicates that the context of an Acquire or Release is already done when the call starts. If Deadline
	// is also set, the context is done because the deadline passed.
	Cancelled bool
	// Last is set on a Received input if the node closed the connection and no more bytes will arrive.
	Last bool
	// Idle is set on a Tick if there have been no calls or faults for longer than any timeout, wait or lease.
	Idle bool
}

// An EffectKind is the type of an [Effect].
type EffectKind uint8

// Effect kinds. Each comment lists the Effect fields that are set.
const (
	Dial   EffectKind = iota + 1 // Conn, Addr: connect; the client assigns increasing connection IDs
	Write                        // Conn, Data: write any part of the stream; at most one write per Conn is in flight
	Close                        // Conn, Reason: close a connection or abandon a dial, at most once and before Ended
	Return                       // Op, Outcome, Token, and the optional details: a call returns
	Read                         // Conn: one thread reads data while another is preempted; see Setup.Reserve
	Block                        // Conn: the thread that receives calls and cancellations blocks in a send

	// A retry helper, such as client.Retry, makes several attempts for one Acquire input. The trace shows each attempt
	// as a call of its own. If the helper gives up between attempts, its Return must be Busy or NotSent.

	AttemptEnded // Op, Outcome, Cause: an attempt returns Busy or NotSent to the helper
	AttemptBegan // Op, Wait: the helper calls again, with the same key, lease and deadline

	// ReleaseEnded is demux.EffectEnded, and sets Key, Token, Outcome and Cause. Only a client that sets [Adapter.Core]
	// must report it.
	ReleaseEnded
)

// AttemptsMax is the maximum number of attempts for one Acquire input.
const AttemptsMax = 16

// An Effect is an action taken by a client.
type Effect struct {
	Kind EffectKind
	// HalfClose indicates that a Close represents shutdown(SHUT_WR). It affects only how the event is displayed.
	HalfClose bool

	Outcome trace.Outcome
	Op      trace.OpID
	Conn    trace.ConnID
	Addr    string // dialing an address that is not in Setup.Addrs fails
	Key     string
	Token   uint64 // fencing token, if Granted
	Data    []byte // must stay unchanged until Wrote or Ended
	Wait    uint32 // milliseconds

	// Optional details for a Close or Return. If set, all except Reason are checked for accuracy.
	Reason   string // why the connection is closed, as a word for the trace
	Cause    trace.Cause
	Attempts uint8      // how many times a release was sent; if more than once, NotFound requires trace.CauseResent
	Lease    uint32     // the grant's lease as reported by the client, in milliseconds
	Valid    trace.Time // the grant's remaining validity as reported by the client, on its clock; 0 if not reported
}
