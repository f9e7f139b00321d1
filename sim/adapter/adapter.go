// Package adapter defines [Client], the interface through which any lock client enters the simulator. Package sim
// exports it as sim.Client. The subpackages implement it.
package adapter

import (
	"time"

	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/engine/choice"
)

// A Client is one client process in a simulation. Calls, network events and time go in; dials, writes, closes and
// returns come out. It may use several connections at once and choose its owners freely. It must be deterministic.
//
// An error from Start or Step ends the run. A [*trace.Failure] is a failure of the client, such as a panic or a hang.
// Any other error means that the client could not be tested. A panic in any method is a failure of the client.
//
// A Client that holds resources other than memory also implements io.Closer.
type Client interface {
	// Start discards all state and starts the client anew, for a new run or after a simulated crash. The simulator
	// delivers a Tick at the Deadline, which lets a client dial before its first call.
	Start(now trace.Time, s *Setup) error
	// Step handles one input at the given reading of the client's clock, which may drift and jump, also backwards. It
	// returns once the client is idle. The effects are performed in order, and are valid until the next Step.
	Step(now trace.Time, in *Input) ([]Effect, error)
	// Deadline returns the reading of the client's clock at which it needs a Tick, or [trace.Never]. Any Step
	// from then on may take the place of that Tick, so every Step must handle the timers that are due.
	Deadline() trace.Time
}

// An Attributor is a Client that can tell which call an acquire on the wire belongs to. For other clients the
// simulator infers that: it gives the open acquires of a client each a different pair of key and lease.
type Attributor interface {
	// AcquireOf returns the call for which the latest Step wrote owner, or 0 if there is none.
	AcquireOf(owner uint64) trace.OpID
}

// A Cloner is a Client whose state can be copied and fingerprinted. Only model checking needs that.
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
	// Driver is the command of a client that runs as a child process. It stands in place of Name.
	Driver string
	// Sandboxed says that the client's code runs apart from the simulator, under limits of its own, so that it can
	// neither hang nor end this process.
	Sandboxed bool
	// Worker is the command line with which this executable serves as a worker process; see sweep.Isolate.
	Worker []string
	// Build is a hash of the client's code if that is not compiled into the simulator, and otherwise 0.
	Build uint64
	// Cost is roughly how many times longer a run takes than with this module's core; 0 means 1. Batches and search
	// budgets are divided by it. It is declared rather than measured, so that every machine gets the same results.
	Cost int
	// ShrinkSteps is the budget of one shrink in simulation steps, before Cost scales it. Unlike a time, it gives every
	// machine the same result. 0 means 3,000,000, about 10 s of CPU time. The search that follows a replay gets a tenth.
	ShrinkSteps int
	// StepCPU is the CPU time after which a step in a worker process counts as a hang; 0 means 500 ms. A step normally
	// takes microseconds. Unlike wall-clock time, CPU time does not pass while a process is starved or suspended.
	StepCPU time.Duration
	// StartSteps is roughly how many of its steps take as long as starting the client, if that is slow.
	StartSteps int64
	// WallClock says that the client has a wall clock besides its monotonic one, and honors [Input.Jump].
	WallClock bool
	// Guest says that the client has goroutines, calls with a context, and connections of type net.Conn. It honors
	// [Input.Cancelled] and [Input.Rested], and calls [Setup.Strikes] and [Setup.Preempter].
	Guest bool
	// Tuned says that the client honors [Setup.Tuning].
	Tuned bool
	// Core says that the client is this module's core, which is held to its policy besides the contract.
	Core bool
	// New returns an instance that has not been started. A simulator reuses it for many runs.
	New func() Client
	// Traits returns what the client declares about itself for a run with the given [Setup.Tuning].
	Traits func(tuning any) trace.Traits
}

// Setup configures a client for one run. Its fields stay valid until the next Start.
type Setup struct {
	Index  int      // the number of this client in the cluster, from 0
	Addrs  []string // the configured addresses of the nodes, as host:port
	Secret string
	Keys   []string // the keys of the workload; the trace names them by index
	// Seed is the client's only entropy. It differs between the clients of a run, and after a crash.
	Seed uint64
	// OwnerBase is for clients that count their owners. Those above it are unique in the run and easy to read.
	OwnerBase uint64
	// Tuning holds the timeouts and table sizes that the scenario drew for this module's client, as a *demux.Options.
	// Other clients ignore it.
	Tuning any
	// OpShift asks a client that passes operation IDs on to shift them left by this many bits, to test large ones.
	OpShift int
	// Scope says that the run is one of a model checker, so a [SelfChecker] must check itself in every step.
	Scope bool
	// Source supplies the client's scheduling decisions, so that they are recorded and shrunk with the run.
	Source choice.Source
	// Reserve is for a client that must know during a Step how much it has sent, like the caller of send(2). Given a
	// connection on which it may write, it returns how many of size more bytes the network accepts. It may be called
	// again until it returns fewer. The Step must return one Write of exactly those bytes, even if there are none.
	// The thread that sends is then preempted for the given pause, so that a reply can overtake it.
	Reserve func(conn trace.ConnID, size int) (accepted int, pause trace.Time)
	// Preempter is for a client that is an [Adapter.Guest]. It may be nil.
	Preempter Preempter
	// Strikes is for a client whose adapter carries out the faults of the transport. Called during a Step, at an
	// opportunity for f on a connection, it reports whether f strikes, and adds it to the trace if so. It may be nil.
	Strikes func(f fault.Fault, conn trace.ConnID) bool
	// Probes counts the client's coverage probes. It may be nil.
	Probes *probe.Counts
}

// A Preempter decides where the goroutines of a client are switched, as the fault client.switch. The client calls it
// during Start and Step.
type Preempter interface {
	// Distance draws where the next preemption happens. The client asks when a step begins and after each preemption.
	// A distance that the step does not cover lapses, so that shrinking can remove one preemption without moving those
	// of later steps.
	Distance() Distance
	// Passes is called at the point at which the distance is covered. If it returns true, nothing happens there, and
	// the client asks again at the next point that counts.
	Passes(Place) bool
	// Preempted reports a preemption. where is printable, and names what the goroutine was about to call. pause is how
	// long it sleeps on the client's clock, which [trace.Traits.Slack] must cover, or 0 if it only yields.
	Preempted(where string, pause trace.Time)
}

// A Place is a preemption point in the code of a client. It has no line number, so that an edit elsewhere leaves it the
// same. Both names are printable, and have no spaces.
type Place struct {
	Function string // the one that is about to run
	Caller   string
}

// A Distance says at which of a client's next preemption points the goroutine that runs then is preempted.
type Distance struct {
	Points int // 1 is the next point that counts, and 0 means no preemption
	// Sync counts only the points before a goroutine takes a lock, waits, or uses a channel or an atomic variable.
	// Otherwise only the others count, such as the entries of functions.
	Sync bool
}

// An InputKind is the type of an [Input].
type InputKind uint8

// The kinds of inputs, each with the fields that it sets.
const (
	Acquire  InputKind = iota + 1 // Op, Key, Wait, Lease, Deadline: a caller requests a lock
	Release                       // Op, Grant, Key, Token: a caller releases a grant
	Cancel                        // Op: a caller cancels a call, which may have returned already
	Shutdown                      // Op: the client is closed; the first such call returns trace.Closed
	Opened                        // Conn: the dial succeeded
	Received                      // Conn, Data: bytes arrived, perhaps after the client's Close
	Wrote                         // Conn, N, Failed: the write in flight ended, even if Conn was closed meanwhile
	Ended                         // Conn, Failed: the connection is gone, or the dial failed; the last input for Conn
	Tick                          // Jump: the Deadline has passed, or the wall clock has jumped
)

// An Input is one event for a client.
type Input struct {
	Kind     InputKind
	Failed   bool       // the write returned an error, the dial was refused, or the connection was reset
	Op       trace.OpID // identifies the call until it returns
	Grant    trace.OpID // the acquire whose latest grant is released
	Conn     trace.ConnID
	Key      string
	Token    uint64     // fencing token
	Wait     uint32     // milliseconds
	Lease    uint32     // milliseconds
	Deadline trace.Time // the caller's own deadline on the client's clock, or 0
	Jump     trace.Time // how far the wall clock has jumped; negative means backwards
	Data     []byte     // read-only, and valid only during the Step
	N        int        // bytes that the transport accepted; if Ended comes instead of Wrote, all may have been

	// Only a client with [Adapter.Guest] needs the following.

	// Cancelled says of an Acquire or a Release that its context is done before the call. If it also has a
	// Deadline, then that has passed, and is the reason.
	Cancelled bool
	// Last says of Received that the node has closed the connection, and that no more bytes will arrive.
	Last bool
	// Rested says of a Tick that there has been no call and no fault for longer than any timeout, wait or lease.
	Rested bool
}

// An EffectKind is the type of an [Effect].
type EffectKind uint8

// The kinds of effects, each with the fields that it sets.
const (
	Dial   EffectKind = iota + 1 // Conn, Addr: connect; the client numbers its connections in rising order
	Write                        // Conn, Data: write any part of the stream; at most one write per Conn is in flight
	Close                        // Conn, Reason: close a connection or abandon a dial, at most once and before Ended
	Return                       // Op, Outcome, Token, and the optional details: a call returns
	Read                         // Conn: a thread reads what has arrived while another is preempted; see Setup.Reserve
)

// An Effect is one action of a client.
type Effect struct {
	Kind EffectKind
	// HalfClose says that a Close stands for shutdown(SHUT_WR). It changes only the text of the event.
	HalfClose bool

	Outcome trace.Outcome
	Op      trace.OpID
	Conn    trace.ConnID
	Addr    string // a dial to an address that is not configured fails
	Token   uint64 // fencing token, if Granted
	Data    []byte // must stay unchanged until Wrote or Ended

	// Optional details of a Close or a Return. The invariants require all but Reason to be true.
	Reason trace.Reason
	Cause  trace.Cause
	Tries  uint8      // how many times a release was sent; if that is above 1, NotFound needs trace.CauseResent
	Lease  uint32     // the lease that the client reports for a grant, in milliseconds
	Valid  trace.Time // for how much longer the client says that the grant is valid, on its clock; 0 if it does not say
}
