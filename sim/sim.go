// Package sim is a deterministic simulator for Ticketing clients.
//
// [Run] executes one simulation. It runs the real client core against a simulated network, clock and lock server,
// injects faults, and applies two checks:
//
//   - the history of calls and returns must be linearizable (package checker);
//   - the trace must satisfy the invariants (package invariant).
//
// The seed determines everything: cluster size, workload, faults and schedule. With the same source code, a seed gives
// the same run on every machine. To run many seeds, see packages sweep and simtest.
package sim

import (
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
)

// Run executes the simulation that seed names and checks it. A failed check is reported in the Result; the only error
// is an invalid Config. To run many seeds, or a core of your own, use a [Runner].
func Run(seed uint64, c Config) (Result, error) { return NewRunner(nil).Run(seed, c) }

// Config adjusts a simulation. The zero value is what a sweep runs by default.
type Config struct {
	// Scenario is one of [Scenarios]. The default is [Mix].
	Scenario string
	// Nodes (1 to 5), Clients (1 to 4) and Keys (1 to 1,000) fix the size of the cluster. The seed draws those that
	// are zero. A run that ends with a recovery phase uses one more key for it.
	Nodes, Clients, Keys int
	// Faults is a comma-separated list of [FaultNames] or unique prefixes of them. The seed draws whatever it omits.
	//
	//	drop=0.2   on in every run, at this rate from 0 to 1; see DescribeFault
	//	drop       on in every run, at a rate that the seed draws
	//	drop=0     never injected, although one fault can still result from another
	//	others=0   nothing is injected but the list, and the assumption that the scenario Declares
	Faults string
	// Calls and FaultBudget resize a scope of package explore, unless they are zero. Calls (1 to 4) is the number of
	// concurrent callers per client. FaultBudget (1 to 8, or [NoFaults]) replaces each fault budget of the scope.
	Calls, FaultBudget int
	// Checks selects the checks. The default is all.
	Checks Checks
	// Known lists the violations that do not count as failures.
	Known Known
	// FailFast ends the run at its first failure. Otherwise it goes on for up to 4,096 steps, so that one
	// broken rule hides no other in [Result.Score]. The verdict is the same either way.
	FailFast bool
	// Source replaces the seed as the source of all draws, if it is not nil. Replay and shrinking use it.
	Source choice.Source
	// StepsMax lowers the scenario's step limit, if it is positive. A run that reaches the limit is [Unknown].
	StepsMax int64
	// CloneEvery, if positive, replaces the cluster with a copy of itself at this interval of steps. The result must
	// not change; this tests the copying that model checking relies on. It is ignored if the client is no Cloner.
	CloneEvery int64
	// Repeat runs the simulation with new clients, and then up to a hundred times more in ways that must not change
	// it: as it is, without reusing read buffers, after other simulations, and on copies. The first difference violates
	// [ClientDeterminism] or [Nondeterminism]. Repeat implies FailFast. The callbacks see only the first run.
	Repeat bool

	// Start, if not nil, is called before the run with the parameters that were drawn.
	Start func(Params)
	// Event, if not nil, is called with every event. The event is valid only during the call.
	Event func(*trace.Event)
	// Step, if not nil, is called after every step. It must not change the cluster.
	Step func(*Cluster)

	keepReads bool // see Cluster.KeepReads
}

// NoFaults is the [Config.FaultBudget] that stands for a budget of zero.
const NoFaults = scenario.NoFaults

// A Client is the interface through which any lock client enters the simulator.
type Client = adapter.Client

// Cluster is the state of a running simulation. Its method Dump(io.Writer) prints that state.
type Cluster = cluster.Cluster
