// Package fault has the table of the faults of a simulation.
//
// A fault is one [Row], and everything but its effect follows from that row: how a seed draws its rate, when it may
// strike, its name in traces and in "--faults", its coverage probe, how the summary counts it, and what the checker
// must know of it. To add a fault, add a constant and a row to table.go, and ask for the fault where it can strike:
// with Net.fault in package network, or with strikes in the cluster.
package fault

import "ticketing/model/probe"

// A Fault is one way in which the network, a node, a clock or a caller can get in the way of a client.
type Fault uint8

// A Row is all that is known about a fault, apart from the code that carries it out.
type Row struct {
	// Name is "component.what", such as "net.split". The coverage probe of the fault has the same name, and so has the
	// draw that decides whether it strikes.
	Name string
	// Text says what happens, as a clause.
	Text string
	// Quiet marks a fault that is so common and so mild that only a full trace shows it.
	Quiet bool

	// Group is the group in whose count the fault is included, and whose rate of 0 turns it off.
	Group Group
	// Secondary says that a positive rate for the Group does not turn this fault on.
	Secondary bool

	// Per is the opportunity at which the fault may strike. Its rate is the probability that it then does.
	Per Opportunity
	// When says in which parts of a run it may strike.
	When When
	// Swarm says how a seed draws its rate.
	Swarm Swarm
	// Default is the rate of the fault until a scenario draws or sets another, as one in so many. Zero means never.
	Default uint16

	// Family makes the fault a variant of another. A variant has no rate of its own, and is only allowed or not. When
	// the family strikes, one of its allowed variants is injected, and the trace names that.
	Family Fault
	// After is a fault without which this one has hardly an opportunity. Whoever asks for this one gets both.
	After Fault
	// Nodes is the least number of nodes with which the fault can strike, if that is more than one.
	Nodes int
	// Needs is what the fault requires of the client. It is off for any other client.
	Needs Need

	// Breaks is the ID of the assumption that the server breaks with this fault, such as "a-token". The checks must
	// report that, and may demand nothing of the client afterwards.
	Breaks string
	// Shows says that callers see the damage of the broken assumption in about a third of the runs or more.
	Shows bool
	// Poses says that the node is broken for good, and still passes the leader check.
	Poses bool
	// Suspends says that the client does not run for the length of the event's Pause.
	Suspends bool
}

// An Opportunity is a point at which a fault can strike. It completes "Per ...".
type Opportunity string

// The opportunities that several faults share.
const (
	Turn       Opportunity = "turn" // of the nemesis, which takes up to 30 in a burst
	Dial       Opportunity = "dial"
	Connection Opportunity = "connection"
	Write      Opportunity = "write"
	Read       Opportunity = "read"
	Close      Opportunity = "close"
	Request    Opportunity = "request"
	Reply      Opportunity = "reply"
	Acquire    Opportunity = "acquire"
	Release    Opportunity = "release"

	// Run marks a fault that follows from how a run is set up, such as a small buffer. It is never drawn during the
	// run, and every positive rate means the same.
	Run Opportunity = "run"
)

// When is the part of a run in which a fault may strike.
type When uint8

// The parts of a run.
const (
	// InBursts leaves healthy periods, in which the client has to recover.
	InBursts When = iota
	// WhileWorking adds those periods until the callers have started their last acquire. It spares the recovery
	// phase, whose replies must be in time.
	WhileWorking
	// Always is for what cannot keep a correct client from recovering.
	Always
)

// A Swarm says how a seed draws the rate of a fault (swarm testing). The zero Swarm makes no draw.
type Swarm struct {
	// OneIn lists the possible rates, each as one in so many opportunities. Zero means never. Shrinking prefers the
	// first. Replay files store the index.
	OneIn []uint16
	// Even makes all of OneIn equally likely. Otherwise a run takes the first, unless it enables the fault.
	Even bool
	// Runs, if not zero, enables the fault in one of so many runs, and not as often as the other faults.
	Runs uint16
	// Draw is the name of the draw in replay files, if that does not follow from the name of the fault.
	Draw string
}

// upTo draws one of three rates, the highest of which is one in n, if the run enables the fault.
func upTo(n uint16) Swarm { return Swarm{OneIn: []uint16{0, 16 * n, 4 * n, n}} }

// oneOf draws one of the given rates. Repeating one gives it more weight.
func oneOf(oneIn ...uint16) Swarm { return Swarm{OneIn: oneIn, Even: true} }

func (s Swarm) named(draw string) Swarm {
	s.Draw = draw
	return s
}

// A Need is something that a fault requires of the client. It completes "Needs ...".
type Need string

// The needs.
const (
	Cancelling  Need = "a client that can cancel"
	Deadlines   Need = "a client that takes deadlines"
	Repeating   Need = "a client that takes repeated releases"
	Closing     Need = "a client that can be closed"
	Wire03      Need = "wire 0.3"
	Wire04      Need = "wire 0.4"
	WallClock   Need = "a client with a wall clock"
	Guest       Need = "a Go client that runs as WebAssembly"
	Process     Need = "a driver"
	InProcess   Need = "a Go client on wire 0.3, and a short run"
	Contexts    Need = "a Go client that runs as WebAssembly, and can cancel"
	Preemptible Need = "a guest or a driver that can cancel"
	TLS         Need = "the client full"
)

// What follows from the table.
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

// All yields every fault in the order of the table, which leaves out None.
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

// Row returns the row of f, which the caller must not modify. The row of None is zero.
func (f Fault) Row() *Row { return &table[f] }

// String returns the name of f, such as "net.split".
func (f Fault) String() string { return table[f].Name }

// In reports whether f belongs to g.
func (f Fault) In(g Group) bool { return table[f].Group == g }

// AltersFrames reports whether f makes a node write frames that are malformed, forged or unusual.
func (f Fault) AltersFrames() bool { return f.In(Byzantine) || f == BadChallenge || f == OddNonce }

// Variants returns the faults whose [Row.Family] is f. The caller must not modify them.
func (f Fault) Variants() []Fault { return variants[f] }

// IsFamily reports whether f has variants. Traces and summaries then have those, and never f itself.
func (f Fault) IsFamily() bool { return variants[f] != nil }

// Probe returns the coverage probe that counts f, which must not be None.
func (f Fault) Probe() probe.Probe { return probes[f] }

// A Set is a set of faults. The zero value is empty.
type Set [Num]bool

// Within reports whether every fault in s is also in other.
func (s *Set) Within(other *Set) bool {
	for f, has := range s {
		if has && !other[f] {
			return false
		}
	}
	return true
}
