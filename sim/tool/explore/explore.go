package explore

import (
	"cmp"
	"errors"
	"math"
	"runtime"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/cluster/config"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
)

// MaxDepth is the number of steps at which a path counts as a livelock.
const MaxDepth = cluster.ScopeStepsMax

// DefaultStates is the default for Options.StatesMax. It leaves the largest scope a quarter to spare.
const DefaultStates = 64_000_000

// CannotFail lists the invariants that the model checker cannot verify because its runs are too short. Only sweeps can
// verify them:
//
//   - rule.Progress and rule.Recovers apply only after faults stop or after a long idle period.
//   - rule.Paced applies only after dozens of consecutive dials.
//   - rule.Stall applies only after twice the client's longest timeout. By then, the callers have closed the client.
//
// These invariants never appear in Report.Rules. If one is violated nonetheless, the search still reports the
// violation.
const CannotFail rule.Set = 1<<rule.Stall | 1<<rule.Paced | 1<<rule.Recovers | 1<<rule.Progress

// Options configures a search.
type Options struct {
	// Workers is the number of search goroutines. The default is GOMAXPROCS.
	Workers int
	// StatesMax stops the search once it finds more than this many states. Each state takes about 20 bytes of memory.
	StatesMax int
	// DepthMax limits the number of steps in a path. MaxDepth is both the default and the maximum. A lower limit forces
	// the search to use a single worker, because the result then depends on the search order.
	DepthMax int
	// Stop, if not nil, is called every thousand steps or so with the number of states found so far. It interrupts the
	// search by returning true. It runs on the goroutine that called Run.
	Stop func(states int) bool
	// Watch, if not nil, lets a supervisor tell whether a hang or crash occurred in client code. It is called with
	// inClient set to true before client code runs, and with false afterward. Only one worker calls Watch: the one on
	// the goroutine that called Run.
	//
	// The path function returns the draws that lead to the current step. It must not be called after Watch returns.
	Watch func(inClient bool, path func() []choice.Draw)
	// Found, if not nil, is called with the first violation, before the slow searches for its shortest counterexample.
	Found func(*Violation)

	noSymmetry bool // disables symmetry reduction, so that tests can validate it
}

// depthBounded reports whether DepthMax is lower than the default. If so, a path that reaches DepthMax is cut off
// instead of being reported as a livelock.
func (o *Options) depthBounded() bool { return o.DepthMax < MaxDepth }

// A Limit is the reason why a search was cut short.
type Limit string

// The values of Report.Limit.
const (
	LimitNone   Limit = "none"        // no limit was reached
	LimitStates Limit = "states"      // there are more than Options.StatesMax states
	LimitDepth  Limit = "depth"       // some path reached Options.DepthMax
	LimitStop   Limit = "interrupted" // Options.Stop returned true

	// LimitMemory means that the search process failed to allocate memory or was killed, presumably by the OOM killer.
	// Only session.Session.Explore reports this limit, and States is then the only statistic available.
	LimitMemory Limit = "memory"
)

// A Report is the result of a search. Use [Report.Complete] to determine whether the core passed.
type Report struct {
	States    uint64     `json:"states"`              // distinct states reached
	Histories uint64     `json:"histories"`           // distinct complete histories checked by Porcupine
	Digest    uint64     `json:"digest,string"`       // order-independent hash of the states
	Steps     uint64     `json:"steps"`               // transitions taken, plus one per terminal state
	Terminal  uint64     `json:"terminal"`            // states without an enabled step
	Symmetric uint64     `json:"symmetric"`           // transitions pruned by symmetry reduction
	Depth     int        `json:"depth"`               // steps in the longest path
	Limit     Limit      `json:"limit"`               // the limit that was reached, if any
	Violation *Violation `json:"violation,omitempty"` // nil if none was found

	// Rules is the set of invariants reached, meaning that they applied to at least one step.
	Rules rule.Set `json:"-"`

	// The next two fields are set only if [Report.Exhausted] is true.

	// GoalReached reports whether some path reached the scope's [Goal].
	GoalReached bool `json:"goal_reached"`
	// Unevaluated lists the checks that were selected but never exercised. It uses the same names as the text form of
	// [spec.Checks]. A group such as "contract" is listed only if none of its invariants was exercised.
	Unevaluated []string `json:"unevaluated,omitempty"`
}

// Exhausted reports whether the search visited every state without finding a violation.
func (r Report) Exhausted() bool { return r.Violation == nil && r.Limit == LimitNone }

// Complete reports whether the core passed: the search visited every state without a violation, reached the scope's
// goal, and evaluated the selected checks. If a search is incomplete but found no violation, the verdict is unknown.
func (r Report) Complete() bool { return r.Exhausted() && r.GoalReached && len(r.Unevaluated) == 0 }

// CollisionProbability estimates the probability that a fingerprint collision caused the search to miss a state. It
// uses TLC's "calculated (optimistic)" estimate: distinct × (generated - distinct) / 2⁶⁴.
func (r Report) CollisionProbability() float64 {
	// Count the generated states, including duplicates. Each step generates a state, unless the step ends a path or is
	// pruned by symmetry reduction. This count omits the initial states, so clamp it to at least r.States.
	generated := max(r.Steps-r.Terminal-r.Symmetric, r.States)
	return float64(r.States) * float64(generated-r.States) / (1 << 64)
}

// A Violation is a failure and its counterexample, a path of Failure.Step steps.
type Violation struct {
	trace.Failure
	Verdict  sim.Verdict   `json:"verdict"`
	Draws    []choice.Draw `json:"-"`        // the draws that lead to the failure
	Shortest bool          `json:"shortest"` // no violation has a shorter counterexample
}

// Worse returns the more severe of two violations, either of which may be nil. It prefers a in a tie.
func Worse(a, b *Violation) *Violation {
	if a == nil || b != nil && b.Verdict.Compare(a.Verdict) < 0 {
		return b
	}
	return a
}

// Recording returns the counterexample as a run of the scope s, which a simulation can replay. The model checker copies
// the core at every step, so a bug in the copying code recurs only with [sim.Config.Repeat].
func (v *Violation) Recording(s sim.Spec) replay.Recording {
	res := sim.Result{
		Spec: s, Verdict: v.Verdict, Property: v.Property, Symptom: v.Symptom(), Evidence: v.Evidence(),
		Step: v.Step, At: v.At,
	}
	path := replay.OfSeed(&res)
	path.Seeded, path.Draws = false, v.Draws
	return replay.Recording{Result: res, File: path}
}

// Scopes returns the names of the scopes that [Run] accepts.
func Scopes() []string {
	var names []string
	for _, s := range scenario.Scopes {
		names = append(names, s.Name)
	}
	return names
}

// Run searches a scope until it visits every state, finds a violation, or reaches a limit. The adapter must come from
// [core.New]; nil selects this module's core. s.Scenario names the scope, s.Checks selects the checks, and s.Clients,
// s.Calls and s.FaultBudget override the scope's bounds.
//
// A panic in the core counts as a violation; any other panic propagates. To survive a core that hangs or crashes, use
// session.Session.Explore.
//
// Run returns an error only if the client is not a core, the scope is unknown, the bounds are invalid, any other field
// of s is set, or a limit is negative.
func Run(a *adapter.Adapter, s sim.Spec, o Options) (Report, error) {
	a = cmp.Or(a, core.Default)
	_, isCore := a.New().(*core.Client)
	if !isCore || min(o.StatesMax, o.DepthMax, o.Workers) < 0 {
		return Report{}, errors.New("explore: the client is not a core, or a limit is negative")
	}
	params, err := paramsOf(s, a)
	if err != nil {
		return Report{}, err
	}
	return check(func() *cluster.Cluster { return cluster.New(a) }, &params, s.Checks, o), nil
}

// check applies defaults to o and model-checks a cluster with parameters p. If it finds a violation, it searches again
// for a short, deterministic counterexample.
func check(newCluster func() *cluster.Cluster, p *config.Params, checks spec.Checks, o Options) Report {
	o.StatesMax = cmp.Or(o.StatesMax, DefaultStates)
	o.DepthMax = min(cmp.Or(o.DepthMax, MaxDepth), MaxDepth)
	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	if o.depthBounded() {
		o.Workers = 1
	}
	scope, _ := scenario.Find(p.Scenario)
	t := task{newCluster: newCluster, params: p, goal: scope.Goal, checks: checks, opts: o, stepsMax: math.MaxUint64}

	report := t.run(o.Workers)
	if report.Violation == nil {
		return report
	}
	if o.Found != nil {
		o.Found(report.Violation)
	}

	// Repeat the search with one worker to get a deterministic counterexample. This time, also compare each copy of the
	// core with its original. If a faulty copy caused the violation, an ordinary simulation would not reproduce it.
	t.verifyCopies = true
	runtime.GC() // Free the first search's visited set so that the second can reuse the memory.
	again := t.run(1)
	if again.Violation != nil {
		t.shorten(again.Violation)
		again.Violation = Worse(again.Violation, report.Violation)
		return again
	}

	if again.Limit == LimitNone {
		// The second search visited every state without finding the violation, so the core is nondeterministic.
		v := report.Violation
		v.Notes = []string{"a parallel search found a violation of " + v.Property + ", but a sequential search did not"}
		v.Verdict, v.Property = sim.Violation, adapter.PropertyDeterminism
	}
	return report
}

// shortenSteps is the step budget for iterative deepening.
const shortenSteps = 1_000_000

// shorten replaces v with the shortest counterexample, which it finds by iterative deepening. If the search is
// interrupted or exceeds its step or state limit, v is left unchanged.
func (t task) shorten(v *Violation) {
	t.stepsMax = shortenSteps
	for depth := range int(v.Step) {
		t.opts.DepthMax = depth
		runtime.GC() // Free the previous search's visited set.
		r := t.run(1)
		if r.Violation != nil {
			*v = *Worse(r.Violation, v)
			break
		}
		if r.Limit == LimitStates || r.Limit == LimitStop || r.Steps >= t.stepsMax {
			return
		}
		t.stepsMax -= r.Steps
	}
	v.Shortest = true
}
