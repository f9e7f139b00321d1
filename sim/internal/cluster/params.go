package cluster

import (
	"ticketing/checker/invariant"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// Upper bounds on Params. They keep tables small and indices within the fields of an event.
const (
	maxCallers = 2048 // per client
	maxKeys    = 2048
)

// A Window is the inclusive range from which a delay is drawn.
type Window struct{ Min, Max clock.Time }

// Params configures one run.
type Params struct {
	Scenario string // name of the scenario that drew the parameters

	Nodes   int
	Clients int
	Callers int // callers per client
	Ops     int // the callers start no further acquire once they have made this many acquires and releases
	Rounds  int // if positive, the run is a scope: this many acquires per caller replace Ops, and there are no bursts
	Keys    []string
	Names   *Names // nil selects short names
	Aliases bool   // use all of Names.Addrs, giving each node several addresses
	OpShift int    // 0 to 47; see adapter.Setup

	FirstCall bool // the first acquire must be granted; see invariant.Config
	Recovery  bool // client 0 ends with a recovery phase, for which the last key is reserved

	Rates   Rates
	Budgets Budgets

	Net network.Options // the cluster sets Hosts

	Traits    trace.Traits // what the clients declare about themselves
	Tuning    any          // see adapter.Setup
	OwnerBase uint64       // the cluster adds a multiple of 100 for each client; see adapter.Setup
	Entropy   uint64       // the seeds of the clients are derived from it

	DriftPPM  int64      // maximum drift of a node's clock, in parts per million
	ClientPPM int64      // maximum drift of a client's clock, in parts per million
	TimerLag  clock.Time // maximum lateness of a client's timer
	Uptime    clock.Time // minimum initial reading of a client's clock
	Instants  int        // number of distinct delays per Window; 0 selects the default of package clock

	Workload WorkloadParams
	Server   ServerParams
	Nemesis  NemesisParams

	QuiescentIn  clock.Time // work that remains this long after the latest acquire and burst is a liveness violation
	LastCallAt   clock.Time // if positive, the callers start no acquire after this time, whatever is left of Ops
	LastCallStep int64      // if positive, the callers start no acquire after this step, whatever is left of Ops
	StepsMax     int64      // a run that takes more steps has the verdict unknown
}

// IsScope reports whether the run is meant for model checking. It then makes no draw that would only add states, and
// only their budgets limit the faults.
func (p *Params) IsScope() bool { return p.Rounds > 0 }

// WorkloadParams configures the callers.
type WorkloadParams struct {
	Think    Window // delay before each acquire
	Retry    Window // the same after an acquire that has failed; it grows while they are not sent
	Hold     Window // delay between grant and release
	CancelIn Window // delay between a call and its cancellation or repetition
	WaitsMax uint32 `unit:"ms"` // maximum wait; an acquire uses all, an eighth or none of it
	WaitsMin uint32 `unit:"ms"` // minimum wait; a shorter one is raised to it
	LeaseMin uint32 `unit:"ms"`
	LeaseMax uint32 `unit:"ms"`

	Deadline clock.Time // time from a call to its deadline, if it has one; not zero, but it may be negative
	JoinsMax int        // maximum number of releases that join one in flight, 1 to trace.JoinsMax

	// Tags makes the acquires differ in their leases even if the client can do without that (see tag), so that its
	// locks last as long as those of any other client.
	Tags bool
}

// ServerParams configures the lock server.
type ServerParams struct {
	server.Options // the cluster sets the wire, the names, the table sizes, WaitRestart and DriftPPM

	Work        Window     // delay between two commits of a node
	Election    Window     // duration of an election
	TimerLag    clock.Time // maximum lateness of the leader's timer
	TokenGapMax int        // maximum number of tokens skipped at random before a grant
	TokenStep   uint64     // number of tokens always skipped before a grant

	HoldReply      Window     // how long a node holds back a reply
	ChallengeDelay Window     // how late a late challenge is
	SlowWork       clock.Time // how long a slow node takes over a commit; if 0, it is drawn whenever a node becomes slow
	BrokenNodes    int        // number of followers that are broken from the start; they must be a minority

	GrantsOnly bool // tamper only with grants, by changing or sharing the token
	NearMisses bool // tamper also by adding, removing or changing a byte
}

// NemesisParams configures the bursts in which most faults come, and the turns of the nemesis within them.
type NemesisParams struct {
	Burst   Window // duration of a burst; if it is zero, there are none
	CalmMax int    // most grants between two bursts, so that the client gets work done however slow the cluster is

	// OnceAt, if positive, is when the only burst begins, whatever the client has done by then. No fault strikes
	// outside that burst, and CalmMax is ignored.
	OnceAt clock.Time

	Budget  int    // number of turns per burst
	Every   Window // delay between turns
	Restart Window // downtime of a crashed node
	Pause   Window // duration of a pause
}

// invariantConfig returns the parameters that the invariants depend on.
func (p *Params) invariantConfig(names *Names, skip invariant.Set) invariant.Config {
	return invariant.Config{
		Nodes:      p.Nodes,
		Clients:    p.Clients,
		Keys:       len(p.Keys),
		QueueMax:   p.Server.QueueMax,
		FirstToken: p.Server.FirstToken,
		DriftPPM:   p.DriftPPM,
		ClientPPM:  p.ClientPPM,
		TimerLag:   p.Server.TimerLag,
		FirstCall:  p.FirstCall,
		Addrs:      names.Addrs,
		SecretSize: len(names.Secret),
		KeyNames:   p.Keys,
		Traits:     p.Traits,
		Skip:       skip,
	}
}
