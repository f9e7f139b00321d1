// Package property lists the properties a run can violate: the protocol rules, the linearizability conditions and the
// simulator's own checks. A result's Property field identifies the violated property or the limit that the run reached.
package property

import (
	"slices"

	"ticketing/checker"
	"ticketing/model/rule"
	"ticketing/sim/adapter"
)

// IDs of properties that only the simulator reports. Package adapter defines the ones a client can also report.
const (
	Quiescence     = "quiescence"
	Livelock       = "livelock" // checked only in model-checking scopes; see package explore
	Crash          = "crash"    // see session.Isolate
	Clone          = "clone-differs"
	Nondeterminism = "nondeterminism"
	SelfTest       = "self-test"
	ValidHistory   = "valid-history"
)

// IDs of internal errors detected from outside a run. [All] does not include them.
const (
	SimulatorPanic = "simulator-panic" // code outside the client panicked
	SimulatorCrash = "simulator-crash" // code outside the client crashed a worker process
	SimulatorHang  = "simulator-hang"  // code outside the client hung
	AdapterError   = "adapter-error"   // the client could not be tested
)

// IDs of limits that cause an unknown verdict when reached. [All] does not include them.
const (
	StepLimit    = "steps"         // the simulation reached its step limit
	HistoryLimit = "history-steps" // Porcupine exhausted its step budget
)

// CheckersDisagree is the ID of the internal error reported when the checker's linear pass and Porcupine disagree about
// a history.
const CheckersDisagree = string(checker.InternalError)

// All returns every property defined by the simulator, package rule and the linearizability checker.
func All() []checker.Property {
	all := slices.Clone(ofSimulator)
	for _, r := range &rule.All {
		if r.Title != "" {
			p := checker.Property{ID: r.ID, Statement: r.Text, Rules: r.Related, Title: r.Title}
			if r.Kind == rule.Policy {
				p.Statement += " (See our core's policy, client/POLICY.md.)"
			}
			all = append(all, p)
		}
	}
	return append(all, checker.Properties...)
}

// Find returns the property with the given ID and reports whether it exists.
func Find(id string) (checker.Property, bool) {
	for _, p := range All() {
		if p.ID == id {
			return p, true
		}
	}
	return checker.Property{}, false
}

// OfHistory reports whether the property is checked by the linearizability checker at the end of a run.
func OfHistory(id string) bool {
	hasID := func(p checker.Property) bool { return p.ID == id }
	return id == ValidHistory || slices.ContainsFunc(checker.Properties, hasID)
}

// OfSimulator reports whether the property is one of the simulator's own, rather than a rule or a linearizability
// condition.
func OfSimulator(id string) bool {
	return slices.ContainsFunc(ofSimulator, func(p checker.Property) bool { return p.ID == id })
}

// NeedsRepeat reports whether checking the property requires comparing several runs (see sim.Config.Repeat).
func NeedsRepeat(id string) bool {
	return id == adapter.PropertyDeterminism || id == Nondeterminism || id == Clone
}

// IsCrash reports whether id denotes a crash or hang in either the client or the simulator.
func IsCrash(id string) bool {
	return id == Crash || id == adapter.PropertyHang || id == SimulatorCrash || id == SimulatorHang
}

var ofSimulator = []checker.Property{
	{
		ID:        Quiescence,
		Statement: "After the faults stop, the cluster becomes quiescent.",
		Rules:     []string{"deadline", "shut-down"},
		Title:     "The cluster is still busy long after the faults have stopped.",
	},
	{
		ID:        Livelock,
		Statement: "Every run of a scope terminates.",
		Rules:     []string{"deadline", "shut-down"},
		Title:     "The cluster can run forever.",
	},
	{
		ID:        adapter.PropertySlotLeak,
		Statement: "Every request in the core's tables will end, and the tables keep to their limits and agree.",
		Rules:     []string{"own-capacity"},
		Title:     "The client's tables have a leak.",
	},
	{
		ID:        adapter.PropertyPanic,
		Statement: "The client does not panic.",
		Title:     "The client panicked.",
	},
	{
		ID:        Crash,
		Statement: "The client does not terminate the process, as with a stack overflow, fatal error or os.Exit.",
		Title:     "The client crashed the process.",
	},
	{
		ID:        adapter.PropertyHang,
		Statement: "The client neither loops endlessly nor deadlocks.",
		Title:     "The client hangs.",
	},
	{
		ID:        adapter.PropertyInterface,
		Statement: "The client follows the rules of the sim.Client interface.",
		Rules:     []string{"generations", "order", "torn-stream"},
		Title:     "The client produced an effect that cannot be performed, or misused a buffer.",
	},
	{
		ID:        adapter.PropertyDeterminism,
		Statement: "Given the same inputs, the client behaves the same way.",
		Title:     "The client behaves differently in two runs of the same seed.",
	},
	{
		ID:        ValidHistory,
		Statement: "The client's calls and returns form a well-formed history.",
		Title:     "A call returned an impossible result.",
	},
	{
		ID:        Nondeterminism,
		Statement: "Given the same seed, the simulator behaves the same way.",
		Title:     "The simulator behaves differently in two runs of the same seed.",
	},
	{
		ID:        Clone,
		Statement: "A copy of the cluster has the same state encoding as the original.",
		Title:     "The simulator copied the cluster incorrectly.",
	},
	{
		ID:        SelfTest,
		Statement: "If the server breaks an assumption on purpose, the invariants report it.",
		Title:     "The invariants missed a server fault.",
	},
	{
		ID:        adapter.PropertyCloseLeak,
		Statement: "After Close, the client leaves no goroutines, connections or timers behind.",
		Rules:     []string{"shut-down"},
		Title:     "The client left something running after it was closed.",
	},
	{
		ID:        adapter.PropertyLeak,
		Statement: "The client does not accumulate goroutines, threads or sockets from past connections or calls.",
		Rules:     []string{"own-capacity"},
		Title:     "The client leaks resources while running.",
	},
	{
		ID:        adapter.PropertyIOLoop,
		Statement: "The I/O loop feeds the core every event once, in order and on time, and performs its effects.",
		Rules:     []string{"sent-per-frame", "generations"},
		Title:     "The I/O loop broke its contract with the core.",
	},
	{
		ID:        adapter.PropertyReports,
		Statement: "Callers receive the outcomes the core decided, and the API's guarantees hold.",
		Rules:     []string{"match"},
		Title:     "The client did not do what it reported or promised.",
	},
	{
		ID:        adapter.PropertyRedaction,
		Statement: "No log or error contains the secret.",
		Rules:     []string{"redact"},
		Title:     "The client leaked its secret.",
	},
}
