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

// Params configures one run. Probabilities are fractions of choice.ProbOne; the comment on each names the event.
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

	WrongSecret bool // the last client has the wrong secret, even between bursts, so all its calls time out
	FirstCall   bool // the first acquire must be granted; see invariant.Config
	Recovery    bool // client 0 ends with a recovery phase, for which the last key is reserved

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
	LastCallStep int64      // if positive, the callers start no acquire after this step, whatever is left of Ops
	StepsMax     int64      // a run that takes more steps has the verdict unknown
}

// IsScope reports whether the run is meant for model checking. It then makes no draw that would only add states, and
// only their budgets limit the faults.
func (p *Params) IsScope() bool { return p.Rounds > 0 }

// WorkloadParams configures the callers. They cancel, forget and close only during bursts.
type WorkloadParams struct {
	Think    Window // delay before each acquire
	Retry    Window // the same after an acquire that has failed; it grows while they are not sent
	Hold     Window // delay between grant and release
	CancelIn Window // delay between a call and its cancellation or repetition
	WaitsMax uint32 `unit:"ms"` // maximum wait; an acquire uses all, an eighth or none of it
	LeaseMin uint32 `unit:"ms"`
	LeaseMax uint32 `unit:"ms"`

	CancelProb        uint16     // an acquire is cancelled
	LateCancelProb    uint16     // an acquire is cancelled after it was granted
	CancelReleaseProb uint16     // a release is cancelled
	DeadlineProb      uint16     // an acquire has a deadline
	Deadline          clock.Time // time from the call to that deadline; not zero, but it may be negative
	ForgetProb        uint16     // a lock is never released
	JoinProb          uint16     // a lock is released again while its release is in flight
	JoinsMax          int        // maximum number of such additional releases, 1 to trace.JoinsMax
	ReleaseAgainProb  uint16     // a lock is released again after its release has returned
	CloseProb         uint16     // a caller closes its client instead of acquiring
	CloseAgainProb    uint16     // a client is closed twice
}

// ServerParams configures the lock server.
type ServerParams struct {
	server.Options // the cluster sets the wire, the names, the table sizes, WaitRestart and DriftPPM

	Work        Window     // delay between two commits of a node
	Election    Window     // duration of an election
	TimerLag    clock.Time // maximum lateness of the leader's timer
	TokenGapMax int        // maximum number of tokens skipped at random before a grant
	TokenStep   uint64     // number of tokens always skipped before a grant

	ReorderProb       uint16 // the leader commits a later proposal before its oldest
	HoldReplyProb     uint16 // a node holds back its reply to a committed request, by HoldReply
	HoldReply         Window
	OverloadedProb    uint16 // a node with twice ProposalsMax requests closes the connection of the next
	DropReplyProb     uint16 // a node closes the connection instead of replying to a committed request
	InDoubtProb       uint16 // a node answers a committed request with I; only for wire 0.4
	RefuseSecretProb  uint16 // a valid digest gets auth_failed
	ExpireSecretProb  uint16 // a request after the digest gets auth_failed
	HangUpProb        uint16 // a node closes the connection at a request, other than a leader check
	CloseOnAcceptProb uint16 // a node closes a connection right after accepting it
	IgnoreInputProb   uint16 // a node ignores all input on a connection
	HideLeaderProb    uint16 // a follower replies not_active instead of naming the leader
	NoticeProb        uint16 // a follower sends L before M, or after an election
	GreetingProb      uint16 // a node sends L right after its challenge
	StaleProb         uint16 // a follower misses the result of an election
	KeepAliveProb     uint16 // a node sends keep-alives around a frame; only for wire 0.3

	LateChallengeProb uint16 // a node delays its challenge by ChallengeDelay
	NoChallengeProb   uint16 // a node never sends its challenge
	BadChallengeProb  uint16 // a node sends a malformed challenge
	OddNonceProb      uint16 // a challenge has an unusual but valid nonce
	ChallengeDelay    Window

	BrokenNodes int // number of followers that are broken for good; they must be a minority

	Byzantine       ByzantineParams
	AssumptionFault AssumptionFault
	ViolateProb     uint16 // the server takes an opportunity to commit its AssumptionFault
}

// ByzantineParams configures replies that no correct server sends.
type ByzantineParams struct {
	Probability      uint16 // a reply is tampered with
	Budget           int    // maximum number of such replies; 0 means unlimited
	GrantsOnly       bool   // tamper only with grants, by changing or sharing the token
	NearMisses       bool   // also send frames with a byte added, removed or changed
	AfterDigestProb  uint16 // a valid digest triggers an unsolicited reply
	FalseLeaderProb  uint16 // a node answers a leader check at once, whether or not it leads
	OwnGrantProb     uint16 // an unsolicited grant repeats one that a caller of the client received
	ReleaseReplyProb uint16 // an unsolicited reply is R or N rather than a grant
}

// NemesisParams configures the bursts in which all faults come, and the faults of whole processes and connections. The
// probabilities apply to each turn.
type NemesisParams struct {
	Burst   Window // duration of a burst; if it is zero, there are none
	CalmMax int    // most grants between two bursts, so that the client gets work done however slow the cluster is

	Budget  int    // number of turns per burst
	Every   Window // delay between turns
	Restart Window // downtime of a crashed node
	Pause   Window // duration of a pause

	StepDownProb      uint16 // the leader is deposed
	BreakLeaderProb   uint16 // the leader breaks for good, unless that would leave no majority
	CrashProb         uint16 // a node crashes
	ResetProb         uint16 // a connection is reset
	PartitionProb     uint16 // a one-way partition starts or ends
	NoticeProb        uint16 // a node sends L, naming an arbitrary node
	UnsolicitedProb   uint16 // a node sends an unsolicited reply
	CloseClientProb   uint16 // a client is closed, even with requests in flight
	PauseNodeProb     uint16 // a node is paused, usually the leader
	PauseClientProb   uint16 // a client is paused; also per send: its thread is preempted
	ClockJumpProb     uint16 // the clock of a client jumps
	RestartClientProb uint16 // a client crashes and restarts
}

// invariantConfig returns the parameters that the invariants depend on.
func (p *Params) invariantConfig(addrs []string, skip invariant.Set) invariant.Config {
	return invariant.Config{
		Nodes:      p.Nodes,
		Clients:    p.Clients,
		Keys:       len(p.Keys),
		QueueMax:   p.Server.QueueMax,
		FirstToken: p.Server.FirstToken,
		DriftPPM:   p.DriftPPM,
		TimerLag:   p.Server.TimerLag,
		FirstCall:  p.FirstCall,
		Addrs:      addrs,
		Traits:     p.Traits,
		Skip:       skip,
	}
}

// forgesOwners reports whether the server may still invent owners.
func (p *Params) forgesOwners() bool {
	return p.Server.Byzantine.Probability > 0 || p.Server.Byzantine.AfterDigestProb > 0 || p.Nemesis.UnsolicitedProb > 0
}
