// Package config defines [Params], the description of one simulated run: its sizes, timings and fault rates. Package
// scenario draws the parameters, and every part of the cluster reads them.
//
// The package holds no state and uses no other part of the cluster. Start with params.go. The values that several
// parts derive from the parameters are in derived.go.
package config

import (
	"ticketing/client/demux"
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// A Window is the inclusive range from which a delay is drawn.
type Window struct{ Min, Max clock.Time }

// Exactly returns the window that contains only the given delay.
func Exactly(delay clock.Time) Window { return Window{Min: delay, Max: delay} }

// Params configures one run.
type Params struct {
	Scenario string // name of the scenario that drew the parameters

	Nodes   int
	Clients int
	Callers int      // callers per client, not counting extra callers for the recovery phase
	Ops     int      // total number of acquires and releases after which callers stop acquiring
	Rounds  int      // acquires per caller in a model checker scope, or 0; if positive, Ops is 0
	Keys    []string // lock names
	Names   *Names   // nil selects short names
	Aliases bool     // use all of Names.Addrs, giving each node several addresses
	OpShift int      // shift operation IDs by this many bits (0 to 47) to test large IDs

	FirstCall bool // limit the run to a single acquire of a free lock
	Recovery  bool // end the run with a recovery phase, which reserves one key per client at the end of Keys
	NoExpiry  bool // do not let locks expire in the recovery phase, because the user disabled lease expiry
	Crowd     int  // peak concurrent calls per client in the recovery phase; at least 1 if Recovery is set

	// SlowConnect is set if connecting to the leader may take longer than the client's first dial timeout.
	SlowConnect bool

	// FreezeIn, if positive, ends the recovery phase with a long wait, and freezes the leader this long after the wait
	// begins. The leader is spared if the other nodes could not elect a new one.
	FreezeIn clock.Time
	// FreezeCalls is the number of long waits per client, at least 1 if FreezeIn is set. They begin one after
	// another, until the client must have noticed the frozen node.
	FreezeCalls int

	Rates   Rates   // how likely each fault is
	Budgets Budgets // maximum number of times each fault is injected per run

	Net network.Options // Cluster.Reset fills in Hosts

	Traits    trace.Traits   // the clients' declared traits, with defaults applied
	Tuning    any            // the timeouts and table sizes for this module's client; see adapter.Setup
	Policy    *demux.Options // see invariant.Config
	OwnerBase uint64         // starting value for owner IDs; each client adds a different multiple of 100
	Entropy   uint64         // used to derive the clients' random seeds

	DriftPPM  int64      // maximum drift of a node's clock, in parts per million
	ClientPPM int64      // maximum drift of a client's clock, in parts per million
	TimerLag  clock.Time // how late a client's timer may fire
	Uptime    clock.Time // minimum initial reading of a client's clock
	Instants  int        // number of distinct delays per Window; 0 selects package clock's default

	Workload WorkloadParams
	Server   ServerParams
	Nemesis  NemesisParams

	QuiescentIn  clock.Time // work still pending this long after the last acquire and burst violates liveness
	LastCallAt   clock.Time // if positive, callers stop acquiring after this time, regardless of Ops
	LastCallStep int64      // if positive, callers stop acquiring after this step, regardless of Ops
	StepsMax     int64      // step limit; a run that exceeds it gets the verdict "unknown"
}

// WorkloadParams configures the callers.
type WorkloadParams struct {
	Think    Window // delay before each acquire
	Retry    Window // replaces Think after a failed acquire; doubles with each unsent acquire, up to five times
	Hold     Window // delay between grant and release
	CancelIn Window // delay before a call is cancelled or repeated
	CloseIn  Window // delay before closing a client whose work is done; zero means use Think
	WaitsMax uint32 `unit:"ms"` // maximum wait; each acquire requests WaitsMax, WaitsMax/8 or 0
	WaitsMin uint32 `unit:"ms"` // minimum wait; shorter waits are raised to this value
	LeaseMin uint32 `unit:"ms"`
	LeaseMax uint32 `unit:"ms"`

	// Deadline is the timeout for acquires that have a deadline, measured from the start of the call. A negative value
	// means the deadline has already passed. Deadline must not be 0, because traces use 0 for "no deadline".
	Deadline clock.Time

	// WaitWithDeadline is the minimum wait for acquires that have a deadline. It models callers that request a very
	// long wait and rely on the client to shorten it to fit the deadline.
	WaitWithDeadline uint32 `unit:"ms"`

	// JoinsMax is the maximum number of extra releases a caller starts while a release of the same grant is still in
	// progress. It must be between 1 and trace.JoinsMax.
	JoinsMax int

	// ArrivalGap, if positive, makes the workload open-loop. Each client then gets one acquire at a random time in
	// every interval of this length, whether or not earlier ones have returned, until all of its callers are busy.
	ArrivalGap clock.Time

	// Promises is the probability that a caller promises to release its grant, as client.Do does, as a fraction of
	// choice.ProbOne. Only this module's core accepts promises; see demux.Input.Promised.
	Promises uint16

	// CloseDeadline, if not 0, is the deadline of a client's first Close, measured from the call. Only this module's
	// core accepts it; see demux.Input.Deadline.
	CloseDeadline clock.Time

	// CancelsOnClose makes callers cancel their pending acquires just before an early Close, as a program does on a
	// signal. It has no effect unless fault.Cancel is enabled.
	CancelsOnClose bool

	// HoldsFromCall makes some callers hold their locks for about one lease, counted from the start of the acquire. A
	// client can be sure of its lock only until then.
	HoldsFromCall bool

	// ClosesInPause makes some callers close their client between two attempts of a retry helper. It has no effect
	// unless fault.CallerClose is enabled.
	ClosesInPause bool

	// Tags forces the workload to adjust leases so that every pending acquire has a unique (key, lease) pair. Normally
	// this is done only for clients that cannot report which call produced a request. Scenarios that compare clients
	// set Tags so that every client is given the same leases.
	Tags bool
}

// ServerParams configures the lock server.
type ServerParams struct {
	server.Options // Cluster.Reset fills in the wire format, names, table sizes, WaitRestart and DriftPPM

	Work        Window     // delay between a node's commits
	Election    Window     // duration of an election
	TimerLag    clock.Time // how late the leader's timer may fire
	TokenGapMax int        // maximum number of tokens skipped at random before a grant
	TokenStep   uint64     // number of tokens always skipped before a grant

	HoldReply      Window     // delay added by the HoldReply fault
	ChallengeDelay Window     // delay added by the LateChallenge fault
	Admission      clock.Time // how long the leader delays its challenge under the SlowAdmission fault
	SlowFollowers  bool       // SlowAdmission affects the other nodes too
	SlowDial       SlowDial   // which dials the SlowDial fault affects
	SlowWork       clock.Time // time per commit on a slow node; if 0, chosen at random for each slowdown
	BrokenNodes    int        // number of followers broken from the start; must be a minority of the nodes

	// GrantsOnly and NearMisses control how a Byzantine node tampers with replies on wire 0.3.
	GrantsOnly bool // tamper only with grants, by changing the token or giving it to two acquires
	NearMisses bool // also send almost-correct frames, for example with one byte added, removed or changed
}

// SlowDial configures the fault of that name.
type SlowDial struct {
	Delay    clock.Time
	InBursts bool  // dials are slow only during fault bursts
	Spared   uint8 // bit set of the nodes whose dials are never slow
}

// NemesisParams configures fault bursts and how often the nemesis acts during them. Most faults occur only in bursts.
type NemesisParams struct {
	Burst   Window // duration of a burst; zero disables bursts
	CalmMax int    // maximum length of the healthy period between bursts, measured in grants

	// DialsMax, if positive, ends a burst early once the clients have dialed this many times during it.
	DialsMax int

	// BurstFirst forces the run to start with a fault burst. By default, one run in five does.
	BurstFirst bool

	// OnceAt, if positive, schedules a single burst at this time, regardless of the client's progress. No faults are
	// injected outside that burst, and CalmMax is ignored.
	OnceAt clock.Time

	Budget  int    // maximum number of nemesis turns per burst
	Every   Window // delay between turns
	Restart Window // downtime of a crashed node
	Pause   Window // duration of a pause
}

// Rates holds the probability that each fault occurs at any given opportunity, as a fraction of choice.ProbOne. Zero
// disables the fault. A fault that belongs to a family (see fault.Row.Family) uses the family's probability, so its own
// entry is just an on/off switch.
type Rates [fault.Num]uint16

// Budgets limits how often each fault is injected in a run. Zero means unlimited.
type Budgets [fault.Num]uint8
