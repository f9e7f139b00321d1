// Package property lists everything that a run can violate: the rules, the conditions of linearizability, and what the
// simulator itself checks. The property of a result is the ID of one of them, or of a limit that the run has reached.
package property

import (
	"slices"

	"ticketing/checker"
	"ticketing/model/rule"
	"ticketing/sim/adapter"
)

// The IDs of the properties that only the simulator reports. Package adapter has those that a client may report too.
const (
	Quiescence     = "quiescence"
	Livelock       = "livelock" // only in a scope; see package explore
	Crash          = "crash"    // see sweep.Isolate
	Clone          = "clone-differs"
	Nondeterminism = "nondeterminism"
	SelfTest       = "self-test"
	ValidHistory   = "valid-history"
)

// The IDs of the internal errors that are detected from outside a run. They are not among [All].
const (
	SimulatorPanic = "simulator-panic" // code outside the client panicked
	SimulatorCrash = "simulator-crash" // code outside the client ended a worker process
	SimulatorHang  = "simulator-hang"  // code outside the client hung
	AdapterError   = "adapter-error"   // the client could not be tested
)

// The IDs of the limits that leave the verdict unknown. They are not among [All].
const (
	StepLimit    = "steps"         // the simulation reached its step limit
	HistoryLimit = "history-steps" // Porcupine ran out of its budget
)

// CheckersDisagree is the ID of the internal error in which the linear pass and Porcupine disagree about a history.
const CheckersDisagree = string(checker.InternalError)

// All returns every property: those of the simulator, of package rule, and of the linearizability checker.
func All() []checker.Property {
	all := slices.Clone(ofSimulator)
	for _, r := range &rule.All {
		if r.Title != "" {
			all = append(all, checker.Property{
				ID: r.ID, Statement: r.Text + sourceOf[r.Kind], Rules: r.Related, Title: r.Title,
			})
		}
	}
	return append(all, checker.Properties...)
}

// sourceOf follows the statement of a rule, so that a finding says whether it breaks the contract or the policy.
var sourceOf = map[rule.Kind]string{
	rule.Basic:     " (The contract of every client.)",
	rule.Guarantee: " (The contract of every client.)",
	rule.Policy:    " (The policy of our core: see client/POLICY.md, and .github/RULES.md for the check.)",
}

// Find returns the property with the given ID, and whether there is one.
func Find(id string) (checker.Property, bool) {
	for _, p := range All() {
		if p.ID == id {
			return p, true
		}
	}
	return checker.Property{}, false
}

// OfHistory reports whether the linearizability checker reports this property, which it does at the end of a run.
func OfHistory(id string) bool {
	hasID := func(p checker.Property) bool { return p.ID == id }
	return id == ValidHistory || slices.ContainsFunc(checker.Properties, hasID)
}

// NeedsRepeat reports whether a property is about several runs, so that checking it takes sim.Config.Repeat.
func NeedsRepeat(id string) bool {
	return id == adapter.PropertyDeterminism || id == Nondeterminism || id == Clone
}

// IsCrash reports whether a run that fails with this ID has crashed or hung, in the client or in the simulator.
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
		Statement: "Every run of a scope ends.",
		Rules:     []string{"deadline", "shut-down"},
		Title:     "The cluster can go on for ever.",
	},
	{
		ID:        adapter.PropertySlotLeak,
		Statement: "Each slot of the client's tables is either in use or free.",
		Rules:     []string{"own-capacity"},
		Title:     "The client leaks slots of its tables.",
	},
	{
		ID:        adapter.PropertyPanic,
		Statement: "The client does not panic.",
		Title:     "The client panicked.",
	},
	{
		ID:        Crash,
		Statement: "The client does not end the process, as a stack overflow, a fatal error or os.Exit does.",
		Title:     "The client crashed the process.",
	},
	{
		ID:        adapter.PropertyHang,
		Statement: "The client neither loops endlessly nor deadlocks.",
		Title:     "The client hangs.",
	},
	{
		ID:        adapter.PropertyInterface,
		Statement: "The client keeps to the interface sim.Client.",
		Rules:     []string{"generations", "order", "torn-stream"},
		Title:     "The client produced an effect that cannot be performed, or misused a buffer.",
	},
	{
		ID:        adapter.PropertyDeterminism,
		Statement: "Given the same inputs, the client does the same.",
		Title:     "The client behaves differently in two runs of one seed.",
	},
	{
		ID:        ValidHistory,
		Statement: "The calls and returns of the client form a well-formed history.",
		Title:     "A call returned something that it cannot return.",
	},
	{
		ID:        Nondeterminism,
		Statement: "Given the same seed, the simulator does the same.",
		Title:     "The simulator behaves differently in two runs of one seed.",
	},
	{
		ID:        Clone,
		Statement: "A copy of the cluster has the same state encoding as the original.",
		Title:     "The simulator copied the cluster incorrectly.",
	},
	{
		ID:        SelfTest,
		Statement: "If the server breaks an assumption on purpose, the invariants report it.",
		Title:     "The invariants have missed a fault of the server.",
	},
	{
		ID:        adapter.PropertyCloseLeak,
		Statement: "After Close, no goroutine, connection or timer of the client is left.",
		Rules:     []string{"shut-down"},
		Title:     "The client left something running after it was closed.",
	},
	{
		ID:        adapter.PropertyLeak,
		Statement: "The client's goroutines and sockets do not grow with its past connections or calls.",
		Rules:     []string{"own-capacity"},
		Title:     "The client leaks while it runs.",
	},
	{
		ID:        adapter.PropertyIOLoop,
		Statement: "The I/O loop feeds the core every event once, in order and in time, and performs its effects.",
		Rules:     []string{"sent-per-frame", "generations"},
		Title:     "The I/O loop broke its contract with the core.",
	},
	{
		ID:        adapter.PropertyReports,
		Statement: "Callers get what the core decided, and what the API promises.",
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
