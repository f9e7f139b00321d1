package explore

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
	"ticketing/sim/tool/replay"
)

// MaxDepth is the number of steps at which a path counts as a livelock.
const MaxDepth = cluster.ScopeStepsMax

// CannotFail lists the invariants that no search verifies, because they need longer runs than a scope has. Progress,
// Recovers and Proven bind a client only once the faults have stopped or it has been idle for long. Paced binds it only
// after dozens of dials in a row, and Stall only after twice its longest timeout, when the callers of a scope have long
// closed it. Sweeps verify them. A search never reports them as reached, but it does fail if one is violated.
const CannotFail rule.Set = 1<<rule.Stall | 1<<rule.Paced | 1<<rule.Recovers | 1<<rule.Progress | 1<<rule.Proven

// Options configures a search.
type Options struct {
	// Workers is the number of goroutines that search. The default is GOMAXPROCS.
	Workers int
	// StatesMax stops the search once it has found more states than this. Each takes about 20 bytes of memory. The
	// default is 50 million.
	StatesMax int
	// DepthMax limits the steps in a path. The default and maximum is MaxDepth. A search with a lower limit uses one
	// worker, because the order of the search decides which paths reach the limit.
	DepthMax int
	// Stop, if not nil, is called every thousand steps or so with the number of states found so far. It interrupts the
	// search by returning true. It runs on the goroutine that called Run.
	Stop func(states int) bool
	// Watch, if not nil, is called with true before code of the client runs, and with false afterwards, so that a
	// supervisor knows whom to blame for a hang or a crash. It sees only the worker on the goroutine that called Run.
	// path returns the draws from the start of the run to that worker's current step, and is valid only during the
	// call of Watch.
	Watch func(inClient bool, path func() []choice.Draw)

	noSymmetry bool // disables symmetry reduction, so that tests can validate it
}

// depthBounded reports whether DepthMax is lower than the default. A path that reaches it is then cut off, and is no
// livelock.
func (o *Options) depthBounded() bool { return o.DepthMax < MaxDepth }

// A Limit is the reason why a search was cut short.
type Limit string

// The values of Report.Limit.
const (
	LimitNone   Limit = "none"        // no limit was reached
	LimitStates Limit = "states"      // there are more than Options.StatesMax states
	LimitDepth  Limit = "depth"       // some path reached Options.DepthMax
	LimitStop   Limit = "interrupted" // Options.Stop returned true

	// LimitMemory says that the process of the search was killed, as an operating system does when it runs out of
	// memory, or was refused more. Only sweep.Session.Explore reports it, and with no other figure than the States.
	LimitMemory Limit = "memory"
)

// A Report is the result of a search. Only [Report.Complete] says that the core has passed.
type Report struct {
	States    uint64     `json:"states"`              // distinct states reached
	Histories uint64     `json:"histories"`           // distinct complete histories that Porcupine has checked
	Digest    uint64     `json:"digest,string"`       // order-independent hash of the states
	Steps     uint64     `json:"steps"`               // transitions taken, and one more for each Terminal state
	Terminal  uint64     `json:"terminal"`            // states without an enabled step
	Symmetric uint64     `json:"symmetric"`           // transitions pruned by symmetry reduction
	Depth     int        `json:"depth"`               // steps in the longest path
	Limit     Limit      `json:"limit"`               // the limit that was reached, if any
	Violation *Violation `json:"violation,omitempty"` // nil if none was found

	// Rules holds the invariants that were reached: some step met the situation that they are about.
	Rules rule.Set `json:"-"`

	// The next two are set only if the search is [Report.Exhausted].

	// GoalReached says that some path has what the scope exists to reach; see [Goal].
	GoalReached bool `json:"goal_reached"`
	// Unevaluated has the selected checks that had nothing to judge, by their names in the text form of [spec.Checks].
	// A group, such as "contract", counts as evaluated if any of its invariants was reached.
	Unevaluated []string `json:"unevaluated,omitempty"`
}

// Exhausted reports whether the search has visited every state, and has found no violation.
func (r Report) Exhausted() bool { return r.Violation == nil && r.Limit == LimitNone }

// Complete reports whether the core has passed: the search is exhausted, has reached the goal of its scope, and has
// evaluated the selected checks. If it is not complete and has no violation, the verdict is unknown.
func (r Report) Complete() bool { return r.Exhausted() && r.GoalReached && len(r.Unevaluated) == 0 }

// CollisionProbability estimates the probability that the search missed a state because it has the fingerprint of
// another. It is TLC's "calculated (optimistic)" estimate: distinct × (generated - distinct) / 2⁶⁴.
func (r Report) CollisionProbability() float64 {
	// A state is generated each time that a transition leads to it and its fingerprint is looked up. That leaves out
	// the steps that found nothing to do, and the pruned ones. The initial states take no step, so the difference can
	// be less than the number of distinct states.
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

// Replay runs the counterexample as an ordinary simulation of the scope s, and returns its replay file and result. r
// must run the core that was checked. It returns an error unless it gets the verdict of v.
//
// An ordinary simulation never copies the core, so it misses a bug in the copying. If the verdict differs, Replay
// therefore tries again with [sim.Config.Repeat], which also runs the simulation on copies.
func (v *Violation) Replay(r replay.Runner, s sim.Spec) (file *replay.File, res sim.Result, err error) {
	path := replay.File{Spec: s, Draws: v.Draws}
	for _, repeat := range []bool{false, true} {
		// Only the verdict matters, so it is no error if the run departs from the draws or does not use them all.
		file, res, _ = path.Replay(r, sim.Config{Repeat: repeat})
		if res.Verdict == v.Verdict {
			return file, res, nil
		}
	}
	return nil, res, fmt.Errorf("explore: the counterexample to %s does not reproduce: its replay ends with %v %s",
		v.Property, res.Verdict, res.Property)
}

// Scopes returns the names of the scopes that [Run] accepts.
func Scopes() []string {
	var names []string
	for _, s := range scenario.Scopes {
		names = append(names, s.Name)
	}
	return names
}

// Run searches a scope until it has visited every state, found a violation, or reached a limit. a is the client, which
// must come from [core.New]; nil selects this module's. The Scenario of s names the scope, its Clients, Calls and
// FaultBudget resize it, and its Checks select the checks.
//
// A panic of the core counts as a violation; any other panic propagates. To survive a core that hangs or crashes, use
// sweep.Session.Explore. Run returns an error only for another kind of client, an unknown scope, invalid bounds, any
// other field of s, or a negative limit.
func Run(a *adapter.Adapter, s sim.Spec, o Options) (Report, error) {
	a = cmp.Or(a, core.Default)
	_, isCore := a.New().(*core.Client)
	if !isCore || min(o.StatesMax, o.DepthMax, o.Workers) < 0 {
		return Report{}, errors.New("explore: the client is no core, or a limit is negative")
	}
	params, err := paramsOf(s, a)
	if err != nil {
		return Report{}, err
	}
	return check(func() *cluster.Cluster { return cluster.New(a) }, &params, s.Checks, o), nil
}

// check fills in the defaults of o, and searches the clusters that newCluster makes with the parameters p. If it finds
// a violation, it searches again for a counterexample that is short and the same every time.
func check(newCluster func() *cluster.Cluster, p *cluster.Params, checks spec.Checks, o Options) Report {
	o.StatesMax = cmp.Or(o.StatesMax, 50_000_000)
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

	// With several workers, the Go scheduler decides which violation comes first. A single worker always finds the
	// same. This search also takes the time to verify each copy of the core, since a wrong copy leads to violations
	// that no simulation has.
	t.verifyCopies = true
	runtime.GC() // Free the visited set of the first search, so that the second can reuse its memory.
	again := t.run(1)
	if again.Violation != nil {
		t.shorten(again.Violation)
		return again
	}

	if again.Limit == LimitNone {
		// The second search was complete, so it would have met the violation if the core always behaved the same.
		v := report.Violation
		v.Notes = []string{"several workers find a violation of " + v.Property + ", and one does not"}
		v.Verdict, v.Property = sim.Violation, adapter.PropertyDeterminism
	}
	return report
}

// shortenSteps is the step budget of iterative deepening.
const shortenSteps = 1_000_000

// shorten uses iterative deepening to replace v with the shortest counterexample. If it reaches a limit first, it
// leaves v unchanged.
func (t task) shorten(v *Violation) {
	t.stepsMax = shortenSteps
	for depth := range int(v.Step) {
		t.opts.DepthMax = depth
		runtime.GC() // Free the visited set of the previous search.
		r := t.run(1)
		if r.Violation != nil {
			*v = *r.Violation
			break
		}
		if r.Limit == LimitStates || r.Limit == LimitStop || r.Steps >= t.stepsMax {
			return
		}
		t.stepsMax -= r.Steps
	}
	v.Shortest = true
}
