// Package fault defines the faults that a simulation can inject.
//
// To add a fault, add a constant and a [Row] to table.go. Then, at the point where the fault should occur, call
// Net.fault (in package network) or MaybeInject (in package env) and implement the effect.
//
// The row determines everything else: how the fault's rate is drawn, when it may be injected, its name in traces and in
// --faults, its coverage probe, how the sweep summary counts it, and how the checker treats it.
package fault

import "ticketing/model/probe"

// A Fault is one way that the network, a node, a clock or a caller can disrupt a client.
type Fault uint8

// A Row describes a fault. The fault's effect is implemented at the point where it is injected.
type Row struct {
	// Name identifies the fault and has the form "component.fault", as in "net.split". The same name is used for the
	// fault's coverage probe and for the random draw that decides whether to inject the fault.
	Name string
	// Text describes the fault in a lowercase clause, such as "a write fails".
	Text string
	// Quiet marks a fault so common and mild that it is shown only in full traces.
	Quiet bool

	// Group is the group that the fault is counted under. Setting the group's rate to 0 disables the fault.
	Group Group
	// Secondary marks a fault that is not enabled by setting a positive rate for its Group.
	Secondary bool

	// Per specifies where the fault can occur. The fault's rate is its probability at each such opportunity.
	Per Opportunity
	// When specifies the phases of a run in which the fault can be injected.
	When When
	// Swarm specifies how each run draws the fault's rate.
	Swarm Swarm
	// Default is the rate used unless the scenario draws or sets one. A value of n means 1 in n, and 0 means never.
	Default uint16

	// Family, if set, makes this fault a variant of a more general one. For example, ByzantineDrop is a variant of
	// Tamper. A variant can be enabled or disabled but has no rate of its own. To inject the general fault, the
	// simulator picks an enabled variant and records that variant in the trace.
	Family Fault
	// After is the fault that makes this one possible. For example, CrashLoss can lose data only after a crash, so
	// enabling CrashLoss also enables NodeCrash.
	After Fault
	// Nodes is the minimum cluster size for the fault, or 0 if a single node is enough.
	Nodes int
	// Needs is the client capability that the fault requires. The fault is disabled for clients that lack it.
	Needs Need

	// Breaks is the ID of the server assumption that this fault violates, such as "a-token". The checkers must report
	// the violation and must not blame the client for anything that follows.
	Breaks string
	// VisibleToCallers is true if callers can observe the violated assumption in roughly a third of runs or more.
	VisibleToCallers bool
	// PassesLeaderCheck is true if the fault creates a false leader: a permanently broken node that still passes a
	// client's leader check.
	PassesLeaderCheck bool
	// Suspends is true if the fault stops the client for the duration given by the trace event's Pause field.
	Suspends bool
}

// An Opportunity is a point at which a fault can be injected. "ticketsim list faults" prints it after the word "Per".
type Opportunity string

// Opportunities shared by several faults.
const (
	Turn       Opportunity = "turn" // a nemesis turn; there are up to 30 per fault burst
	Dial       Opportunity = "dial"
	Connection Opportunity = "connection"
	Write      Opportunity = "write"
	Read       Opportunity = "read"
	Close      Opportunity = "close"
	Request    Opportunity = "request"
	Reply      Opportunity = "reply"
	Acquire    Opportunity = "acquire"
	Release    Opportunity = "release"

	// Run marks a fault that results from the run's configuration, such as an overflow caused by a small buffer. These
	// faults are not injected at random, so any nonzero rate simply enables the fault.
	Run Opportunity = "run"
)

// When specifies the phases of a run in which a fault can be injected.
type When uint8

// Values for [Row.When], from most to least restrictive.
const (
	// InBursts limits the fault to fault bursts, leaving healthy periods in which the client must recover.
	InBursts When = iota
	// WhileWorking allows the fault both during and between fault bursts, until the callers start their last acquire.
	// This excludes the final recovery phase, when replies must arrive on time.
	WhileWorking
	// Always allows the fault at any time. Use it only for faults that cannot prevent a correct client from recovering.
	Always
)

// A Swarm specifies how each run draws a fault's rate, for swarm testing. With the zero Swarm, no rate is drawn.
type Swarm struct {
	// OneIn lists the possible rates. A value of n means 1 in n opportunities, and 0 means never. Order matters because
	// shrinking prefers the first entry and replay files store an index into the list.
	OneIn []uint16
	// Even makes every run pick uniformly from the rates in OneIn. If Even is false, the fault is enabled in a random
	// subset of runs, and the other runs use OneIn[0].
	Even bool
	// Runs, if nonzero, overrides how often the fault is enabled. A value of n enables it in 1 in n runs.
	Runs uint16
	// Draw overrides the draw's name in replay files. By default, the name is derived from the fault's name.
	Draw string
}

// upTo returns a Swarm that picks a rate of 1 in 16n, 1 in 4n or 1 in n for runs that enable the fault.
func upTo(n uint16) Swarm { return Swarm{OneIn: []uint16{0, 16 * n, 4 * n, n}} }

// oneOf returns a Swarm that picks uniformly from the given rates. Repeat a rate to give it more weight.
func oneOf(oneIn ...uint16) Swarm { return Swarm{OneIn: oneIn, Even: true} }

func (s Swarm) named(draw string) Swarm {
	s.Draw = draw
	return s
}

// A Need is a client capability that a fault requires. "ticketsim list faults" prints it after the word "Needs".
type Need string

// Values for [Row.Needs].
const (
	Cancelling  Need = "a client that can cancel"
	Deadlines   Need = "a client that supports deadlines"
	Repeating   Need = "a client that supports repeated releases"
	Closing     Need = "a client that can be closed"
	Wire03      Need = "wire 0.3"
	Wire04      Need = "wire 0.4"
	WallClock   Need = "a client with a wall clock"
	Guest       Need = "a Go client that runs as WebAssembly"
	Process     Need = "a driver"
	PublicAPI   Need = "a guest or a driver"
	InProcess   Need = "a Go client on wire 0.3 and a short run"
	Contexts    Need = "a Go client that runs as WebAssembly and can cancel"
	Preemptible Need = "a guest or a driver that can cancel"
	TLS         Need = "--client full"
)

// Lookup tables that init builds from the fault table.
var (
	probes   [Num]probe.Probe
	variants [Num][]Fault
)

func init() {
	for f := range All {
		probes[f] = probe.New(f.String())
		if family := f.Row().Family; family != None {
			variants[family] = append(variants[family], f)
		}
	}
}

// All yields every fault except None, in table order.
func All(yield func(Fault) bool) {
	for f := None + 1; int(f) < Num && yield(f); f++ {
	}
}

// Named returns the fault with the given name, or None.
func Named(name string) Fault {
	for f := range All {
		if f.String() == name {
			return f
		}
	}
	return None
}

// Row returns f's table row, which the caller must not modify. The row for None is the zero Row.
func (f Fault) Row() *Row { return &table[f] }

// String returns the name of f, such as "net.split".
func (f Fault) String() string { return table[f].Name }

// In reports whether f belongs to g.
func (f Fault) In(g Group) bool { return table[f].Group == g }

// AltersFrames reports whether f makes a node write frames that are malformed, forged or unusual.
func (f Fault) AltersFrames() bool { return f.In(Byzantine) || f == BadChallenge || f == OddNonce }

// Variants returns the faults whose [Row.Family] is f. The caller must not modify them.
func (f Fault) Variants() []Fault { return variants[f] }

// IsFamily reports whether f has variants. If so, traces and summaries show the variants instead of f.
func (f Fault) IsFamily() bool { return variants[f] != nil }

// Probe returns the coverage probe that counts f, which must not be None.
func (f Fault) Probe() probe.Probe { return probes[f] }

// A Set is a set of faults. The zero value is empty.
type Set [Num]bool
