// Package sim is a deterministic simulator for Ticketing clients.
//
// Call [Run] to simulate one seed. It runs the real client core against a simulated network, clock and lock server
// while injecting faults. It then checks that the history of calls and returns is linearizable (package checker) and
// that the trace satisfies the invariants (package invariant). Use a [Runner] to test any other [Client], or package
// simtest to run many seeds from a Go test.
//
// A seed produces the same run on every machine.
//
// The subdirectories form layers. Each layer imports only the layers listed before it:
//
//	engine                      random choices, the clock, the lock server
//	adapter                     adapters that connect clients to the simulator
//	property, spec, summary     types that describe a run and its result
//	internal                    the event loop, the history recorder, scenarios
//	(this package)              a single run
//	tool                        many runs: sweeps, the model checker, replay files, reports
//	simtest, example, drivers   starting points for testing your own client
//	apptest                     seeded faults for a program that uses our client
package sim

import (
	"ticketing/model/fault"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
)

// Run runs and checks the simulation for the given seed. Failed checks are reported in the Result; Run returns an error
// only if c is invalid. To run many seeds or to test your own client, use a [Runner].
func Run(seed uint64, c Config) (Result, error) { return NewRunner(nil).Run(seed, c) }

// A Spec selects the scenario, client, checks, sizes, faults, options and times of a run. See [spec.Spec].
type Spec = spec.Spec

// Client is the interface the simulator uses to drive a lock client. See [adapter.Client] for its methods.
type Client = adapter.Client

// Config configures a run. The zero value selects the same defaults as a sweep.
type Config struct {
	// Spec specifies what to simulate. It may omit the client, because a Runner always uses its own.
	Spec
	// Known lists the violations that do not fail the run.
	Known spec.Known

	// FailFast stops the run as soon as it fails (see [Decide]). By default the run continues for up to 4,096 more
	// steps, so that [Result.Score] also shows any other rules the client breaks.
	FailFast bool
	// Source, if not nil, supplies all random draws instead of the seed. It is used for replaying and shrinking.
	Source choice.Source
	// StepsMax, if positive, lowers the scenario's step limit. A run that reaches the limit is reported as [Unknown].
	StepsMax int64
	// CloneEvery, if positive, replaces the cluster with a copy of itself every CloneEvery steps. This tests the
	// copying code that the model checker relies on: a correct copy does not change the result. CloneEvery is ignored
	// unless the client implements [adapter.Cloner].
	CloneEvery int64
	// Repeat checks that the run is deterministic. The simulation runs once and is then repeated up to 80 times. Some
	// repetitions are exact. Others make a change that should not matter: they use fresh read buffers, run after other
	// simulations, or continue on a copy of the cluster.
	//
	// The first difference is reported as a "client-determinism" or "nondeterminism" failure. If the original run
	// already breaks a rule, that violation remains the verdict.
	//
	// Repeat implies FailFast. Apart from Failed, the callbacks below are called only for the first run.
	Repeat bool

	// Start, if not nil, is called before the run.
	Start func(*trace.Header)
	// Event, if not nil, is called with every event. The event is valid only during the call.
	Event func(*trace.Event)
	// EventsFrom is the first step for which Event is called. Skipping earlier steps speeds up long runs.
	EventsFrom int64
	// Failed, if not nil, is called as soon as a step fails the run, with a result that has little more than the
	// verdict, and again with the whole result. It sees failures that Run cannot return: those of a run that is
	// abandoned afterward, and those of Repeat's other simulations, which include other seeds.
	Failed func(*Result)
	// Stacks, if not nil, is called at the end of the run for each client that implements [adapter.StackDumper].
	Stacks func(client int16, lines []string)

	keepReads bool // see cluster.Cluster.KeepReads
}

// Scenarios yields each scenario's name and one-line description, starting with [spec.Mix].
func Scenarios(yield func(name, about string) bool) {
	if !yield(spec.Mix, "The default: each seed selects one of the other scenarios.") {
		return
	}
	for _, s := range &scenario.All {
		if s.Breaks != fault.None {
			s.About += " The server deliberately breaks " + s.Breaks.Row().Breaks + " to test the checkers."
		}
		if !yield(s.Name, s.About) {
			return
		}
	}
	for _, s := range &scenario.Outages {
		if !yield(s.Name, "A benchmark outage, not part of the mix. "+s.About) {
			return
		}
	}
}
