package cluster

import (
	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/engine/clock"
	"ticketing/sim/engine/server"
)

// maxCallers is the most callers of one client. Reset enforces it, like the bounds in package trace. They keep tables
// small and indices within the fields of an event.
const maxCallers = 2048

// A Window is the inclusive range from which a delay is drawn.
type Window struct{ Min, Max clock.Time }

// Params configures one run.
type Params struct {
	Scenario string // name of the scenario that drew the parameters

	Nodes   int
	Clients int
	Callers int      // callers per client; a recovery phase adds some of its own
	Ops     int      // the callers start no further acquire once they have made this many acquires and releases
	Rounds  int      // if positive, the run is a scope, in which each caller makes this many acquires; Ops is then 0
	Keys    []string // the names of the locks
	Names   *Names   // nil selects short names
	Aliases bool     // use all of Names.Addrs, giving each node several addresses
	OpShift int      // by how many bits a client shifts its operation IDs, to test large ones: 0 to 47

	FirstCall bool // the run has only one acquire, of a free lock
	Recovery  bool // the run ends with a recovery phase, for which the last keys are reserved, one for each client
	NoExpiry  bool // that phase leaves no lock to expire, because the user has turned that fault off
	Crowd     int  // how many calls a client gets at once in that phase; at least 1 if there is one

	Rates   Rates   // how likely each fault is
	Budgets Budgets // how often each fault may strike in the whole run

	Net network.Options // the cluster sets Hosts

	Traits    trace.Traits   // what the clients declare about themselves, with the defaults
	Tuning    any            // the timeouts and table sizes for this module's client; see adapter.Setup
	Policy    *demux.Options // see invariant.Config
	OwnerBase uint64         // where the clients begin to count their owners; each adds its own multiple of 100
	Entropy   uint64         // the seeds of the clients are derived from it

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

// IsScope reports whether the run is a scope, that is, meant for exhaustive model checking. Such a run makes no draw
// that would only add states. It has no healthy periods either, so the faults are limited only by Budgets and by the
// number of turns of the nemesis.
func (p *Params) IsScope() bool { return p.Rounds > 0 }

// Header describes the run that p configures, without its Parameters. It shares the keys of p.
func (p *Params) Header() trace.Header {
	return trace.Header{
		Nodes: p.Nodes, Clients: p.Clients, Callers: p.allCallers(), Keys: p.Keys, DriftPPM: p.DriftPPM,
		Traits: p.Traits,
	}
}

// WorkloadParams configures the callers.
type WorkloadParams struct {
	Think    Window // delay before each acquire
	Retry    Window // replaces Think after a failed acquire; it doubles with each that was not sent, up to five times
	Hold     Window // delay between grant and release
	CancelIn Window // delay between a call and its cancellation or repetition
	CloseIn  Window // if it is not zero, it replaces Think before a client is closed at the end of its work
	WaitsMax uint32 `unit:"ms"` // the longest wait of an acquire; each asks for all, an eighth or none of it
	WaitsMin uint32 `unit:"ms"` // the shortest wait of an acquire; a shorter one is raised to it
	LeaseMin uint32 `unit:"ms"`
	LeaseMax uint32 `unit:"ms"`

	// Deadline is the time from an acquire to its deadline, for the acquires that get one. If it is negative, the
	// deadline has passed before the call. It must not be 0, which in a trace means that there is no deadline.
	Deadline clock.Time

	// WaitWithDeadline is the shortest wait of an acquire that gets a deadline. A caller who wants to wait until its
	// deadline asks for far more than that, and leaves it to the client to shorten the wait.
	WaitWithDeadline uint32 `unit:"ms"`

	// JoinsMax is the most releases that a caller starts while an earlier release of the same grant is open. It is from
	// 1 to trace.JoinsMax.
	JoinsMax int

	// Tags gives each acquire a unique tag even if the client can say which call a frame belongs to. Tags make some
	// leases longer, so a scenario that compares clients sets this to give all of them the same leases.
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
	Admission      clock.Time // how long the leader takes to send its challenge, if it is slow to admit clients
	SlowWork       clock.Time // how long a slow node takes over a commit; if 0, it is drawn each time one slows down
	BrokenNodes    int        // number of followers that are broken from the start; they must be a minority

	// These two select how a Byzantine node of wire 0.3 tampers with its replies.
	GrantsOnly bool // it tampers only with grants, by changing the token or giving it to two acquires
	NearMisses bool // it also sends frames that are almost right, such as one with a byte added, removed or changed
}

// NemesisParams configures the bursts in which most faults come, and the turns of the nemesis within them.
type NemesisParams struct {
	Burst   Window // duration of a burst; if it is zero, there are none
	CalmMax int    // the longest healthy period between two bursts, counted in grants rather than in time

	// BurstFirst makes the run begin with a burst. Otherwise only one run in five does.
	BurstFirst bool

	// OnceAt, if positive, is when the only burst begins, whatever the client has done by then. No fault strikes
	// outside that burst, and CalmMax is ignored.
	OnceAt clock.Time

	Budget  int    // the most turns that the nemesis takes in one burst
	Every   Window // delay between turns
	Restart Window // downtime of a crashed node
	Pause   Window // duration of a pause
}

// invariantConfig returns the parameters that the invariants depend on.
func (p *Params) invariantConfig(names *Names) invariant.Config {
	return invariant.Config{
		Nodes:      p.Nodes,
		Clients:    p.Clients,
		Keys:       len(p.Keys),
		QueueMax:   p.Server.QueueMax,
		FirstToken: p.Server.FirstToken,
		DriftPPM:   p.DriftPPM,
		ClientPPM:  p.ClientPPM,
		TimerLag:   p.Server.TimerLag,
		Policy:     p.Policy,
		Addrs:      names.Addrs,
		SecretSize: len(names.Secret),
		KeyNames:   p.Keys,
		Traits:     p.Traits,
	}
}
