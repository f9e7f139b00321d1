// Package sim is a deterministic simulator for Ticketing clients.
//
// [Run] runs the real client core against a simulated network, clock and lock server, and injects faults. The history
// of calls and returns must be linearizable (package checker), and the trace must satisfy the invariants (package
// invariant). A [Runner] does the same for any [Client].
//
// A seed gives the same run on every machine. The folders are layers, and each imports only those listed before it:
//
//	engine                      choices, the clock, state encoding, the lock server
//	adapter                     the ways in for a client
//	property, spec, summary     what describes a run and its result
//	internal                    the event loop, the recorder of histories, scenarios
//	(this package)              one run
//	tool                        many runs: sweeps, the model checker, replay files, reports
//	simtest, example, drivers   what users start from
package sim

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
)

// Run executes the simulation that seed names and checks it. A failed check is reported in the Result; the only error
// is an invalid Config. To run many seeds, or a client of your own, use a [Runner].
func Run(seed uint64, c Config) (Result, error) { return NewRunner(nil).Run(seed, c) }

// A Spec says what to run: the scenario, the client, the checks, sizes and faults. See package spec for its fields.
type Spec = spec.Spec

// A Client is the interface through which any lock client enters the simulator. See package adapter for its methods.
type Client = adapter.Client

// Config says what to run and how. The zero value is what a sweep runs by default.
type Config struct {
	// Spec need not name the client, which is that of the Runner.
	Spec

	// FailFast ends the run at the first failure that counts. Otherwise it goes on for up to 4,096 steps, so that one
	// broken rule hides no other in [Result.Score].
	FailFast bool
	// Source replaces the seed as the source of all draws, if it is not nil. Replay and shrinking use it.
	Source choice.Source
	// StepsMax lowers the scenario's step limit, if it is positive. A run that reaches the limit is [Unknown].
	StepsMax int64
	// CloneEvery, if positive, replaces the cluster with a copy of itself at this interval of steps. The result must
	// not change; this tests the copying that model checking relies on. It is ignored if the client is no Cloner.
	CloneEvery int64
	// NewClients keeps the Runner from reusing the clients of its earlier runs, in which a buggy Reset may have left
	// something behind. It is ignored for a client that is Sandboxed, because that starts every run afresh.
	NewClients bool
	// Repeat runs the simulation with new clients, and then up to a hundred times more in ways that must not change
	// it: as it is, without reusing read buffers, after other simulations, and on copies. The first difference violates
	// client-determinism or nondeterminism, unless the run breaks a rule by itself, which then remains the verdict.
	// Repeat implies FailFast. The callbacks see only the first run.
	Repeat bool

	// Start, if not nil, is called before the run.
	Start func(*trace.Header)
	// Event, if not nil, is called with every event. The event is valid only during the call.
	Event func(*trace.Event)
	// EventsFrom is the first step whose events Event gets. Tracing the earlier ones would slow a long run down.
	EventsFrom int64
	// Stacks, if not nil, is called when the run has ended, for each client that is an [adapter.StackDumper].
	Stacks func(client int16, lines []string)

	keepReads bool // see cluster.Cluster.KeepReads
}

// Scenarios yields the name of each scenario and one line on it, starting with [spec.Mix].
func Scenarios(yield func(name, about string) bool) {
	if !yield(spec.Mix, "The default: each seed selects one of the other scenarios.") {
		return
	}
	for _, s := range &scenario.All {
		if s.Breaks != fault.None {
			s.About += " The server breaks " + s.Breaks.Row().Breaks + " on purpose, for the checks to catch."
		}
		if !yield(s.Name, s.About) {
			return
		}
	}
	for _, s := range &scenario.Outages {
		if !yield(s.Name, "An outage of the benchmark, and no part of the mix. "+s.About) {
			return
		}
	}
}
