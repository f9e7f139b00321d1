package cluster

import (
	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model/trace"
	"ticketing/network"
	"ticketing/sim/clock"
	"ticketing/sim/server"
)

// Bounds of a world. They keep its tables small and its identifiers in their fields.
const (
	MaxNodes   = trace.MaxNodes
	MaxClients = trace.MaxClients
	MaxCallers = 2048 // of each client: the low bits of a lease are the number of the caller
	MaxKeys    = 2048
)

// Window is a span of time within which something happens.
type Window struct{ Min, Max clock.Time }

// Params is what one world is made of. A scenario draws it before the world starts. Odds are out of choice.OddsOne; at
// zero a fault never happens.
type Params struct {
	Scenario string

	Nodes   int
	Clients int
	Callers int // callers of each client
	Ops     int // acquires of each caller
	Keys    []string
	Names   *Names // nil: ShortNames
	Aliases bool   // each node has as many addresses as there are names for
	OpShift int    // cores see operation IDs shifted left by this many bits, 0 to 47

	Net  network.Options
	Core demux.Options // Addrs, Credential and Prefix are the world's to fill in

	// Clocks. A node's rate is within DriftPPM of the world's, a client's within ClientPPM.
	DriftPPM  int64
	ClientPPM int64
	TimerLag  clock.Time // a timer fires up to this much late
	Uptime    clock.Time // the clocks of clients show this or a little more when the world begins
	Instants  int        // how many instants of a window something can happen at; 0: clock.DefaultSteps

	Workload WorkloadParams
	Server   ServerParams
	Nemesis  NemesisParams

	HealAt      clock.Time // the faults end; 0: by their budgets alone
	QuiescentBy clock.Time // a world that still has work then has a client that never rests
	StepsMax    int64      // a world that takes longer is inconclusive
}

// WorkloadParams is how callers behave.
type WorkloadParams struct {
	Think             Window // from one acquire to the next
	Hold              Window
	WaitsMax          uint32 // milliseconds; a caller's wait is 0, a part of it, or all
	LeaseMin          uint32 // milliseconds
	LeaseMax          uint32
	CancelIn          Window // when what is to be cancelled is cancelled
	CancelProb        uint16 // an acquire is cancelled
	LateCancelProb    uint16 // an acquire is cancelled after it was granted
	CancelReleaseProb uint16 // a release is cancelled
	DeadlineProb      uint16 // an acquire has a deadline of its own
	DeadlineQuarters  int    // how many quarters of its wait that is from the call; negative: before it
	ForgetProb        uint16 // a lock is never released
	JoinProb          uint16 // a lock is released again while its release is under way
	JoinsMax          int    // how often; 1 to JoinsMax
	ReleaseAgainProb  uint16 // a lock is released again after its release
	CloseProb         uint16 // a caller closes its client instead of an acquire
	CloseAgainProb    uint16 // a client is closed again
}

// ServerParams is how the service behaves.
type ServerParams struct {
	server.Options              // the world fills in names, numbers of things, WaitRestart and DriftPPM
	Work                 Window // from one commit of a node to the next
	Election             Window // how long it takes
	TimerLag             clock.Time
	TokenGapMax          int    // up to this many tokens are left out
	TokenStep            uint64 // and always this many
	DropReplyProb        uint16 // a reply to a committed request is lost with its connection
	RefuseCredentialProb uint16 // a good H is answered auth_failed
	ExpireCredentialProb uint16 // a later request is answered auth_failed
	CloseOnAcceptProb    uint16 // a connection is closed when it was accepted
	IgnoreInputProb      uint16 // a node ignores what arrives on a connection
	HideLeaderProb       uint16 // a follower answers not_active and does not name the leader
	NoticeProb           uint16 // a follower sends L before M
	GreetingProb         uint16 // a node sends L when it has accepted a connection
	StaleProb            uint16 // a node does not learn of a new leader until it must
	Byzantine            ByzantineParams
	AssumptionFault      AssumptionFault // few scenarios have one
	ViolateProb          uint16          // of violating the assumption where the service could
}

// ByzantineParams is how often the service sends what no correct service sends.
type ByzantineParams struct {
	Probability      uint16 // a reply is false
	Budget           int    // how many replies at most; 0: no bound
	GrantsOnly       bool   // false replies are grants, with another token or for two acquires
	NearMisses       bool   // some are almost right: a byte less, a byte more, or another one
	AfterHelloProb   uint16 // an H is followed by an unsolicited grant
	OwnGrantProb     uint16 // an unsolicited grant is one that a caller of the client got
	ReleaseReplyProb uint16 // an unsolicited grant is a reply to a release instead
}

// NemesisParams is which faults of whole processes and connections happen.
type NemesisParams struct {
	Budget            int // how many times the nemesis acts, each time with one fault of each kind at most
	Every             Window
	Restart           Window // how long a node that crashed is down
	Pause             Window // how long a process is paused
	StepDownProb      uint16 // the leader loses the lead
	CrashProb         uint16 // a node crashes
	ResetProb         uint16 // a connection is reset
	PartitionProb     uint16 // one direction between two hosts is blocked
	NoticeProb        uint16 // a node sends L, with the leader or with another
	UnsolicitedProb   uint16 // a node sends a grant that was not asked for
	CloseClientProb   uint16 // a client is closed, whatever it has under way
	PauseNodeProb     uint16 // a node is paused, most often the leader
	PauseClientProb   uint16 // a client is paused
	ClockJumpProb     uint16 // the clock of a client jumps
	RestartClientProb uint16 // a client process crashes and starts again
}

// invariantConfig returns the parameters that the invariants depend on.
func (p *Params) invariantConfig() invariant.Config {
	return invariant.Config{
		Nodes:      p.Nodes,
		Clients:    p.Clients,
		Callers:    p.Callers,
		Keys:       len(p.Keys),
		QueueMax:   p.Server.QueueMax,
		FirstToken: p.Server.FirstToken,
		DriftPPM:   p.DriftPPM,
		TimerLag:   p.Server.TimerLag,
	}
}

// forgesOwners reports whether the server may still invent owners.
func (p *Params) forgesOwners() bool {
	return p.Server.Byzantine.Probability > 0 || p.Server.Byzantine.AfterHelloProb > 0 || p.Nemesis.UnsolicitedProb > 0
}
