package explore

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"runtime"

	"ticketing/checker/invariant"
	"ticketing/client/demux"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/replay"
)

// Livelock is the property ID reported for a path that returns to one of its own states.
const Livelock = "livelock"

// MaxDepth is the maximum number of steps in a path. The search keeps a full state for each.
const MaxDepth = 1 << 14

// Options configures a search.
type Options struct {
	// Core creates the client core to check. It is required, and several goroutines may call it at once.
	Core func(demux.Options) (demux.Core, error)
	// Workers is the number of goroutines that search. The default is GOMAXPROCS.
	Workers int
	// StatesMax stops the search once it has found more states than this. Each takes about 20 bytes of memory. The
	// default is 50 million.
	StatesMax int
	// DepthMax limits the steps in a path. The default and maximum is MaxDepth. A search with a lower limit uses one
	// worker, because the order of the search decides which paths reach the limit.
	DepthMax int
	// Stop, if not nil, is called every few thousand steps with the number of states found so far. It interrupts the
	// search by returning true. It runs on the goroutine that called Run.
	Stop func(states int) bool

	noSymmetry bool // disables symmetry reduction, so that tests can validate it
}

// depthBounded reports whether the search must find all states within DepthMax steps. MaxDepth only bounds memory.
func (o *Options) depthBounded() bool { return o.DepthMax < MaxDepth }

// A Limit is the reason why a search was cut short.
type Limit string

// The limits.
const (
	LimitNone   Limit = "none"        // no limit was reached
	LimitStates Limit = "states"      // there are more than Options.StatesMax states
	LimitDepth  Limit = "depth"       // some path reached Options.DepthMax
	LimitStop   Limit = "interrupted" // Options.Stop returned true
)

// A Report is the result of a search. The scope is verified if Violation is nil and Limit is LimitNone.
type Report struct {
	States    uint64     `json:"states"`              // distinct states reached
	Digest    uint64     `json:"digest,string"`       // order-independent hash of those states
	Steps     uint64     `json:"steps"`               // transitions taken
	Terminal  uint64     `json:"terminal"`            // states without an enabled step
	Symmetric uint64     `json:"symmetric"`           // transitions pruned by symmetry reduction
	Depth     int        `json:"depth"`               // steps in the longest path
	Limit     Limit      `json:"limit"`               // the limit that was reached, if any
	Violation *Violation `json:"violation,omitempty"` // nil if none was found

	// Rules holds the invariants that were reached: some step met the situation that they are about.
	Rules invariant.Set `json:"-"`
}

// CollisionProbability estimates the probability that the search missed a state because it has the fingerprint of
// another. It is TLC's "calculated (optimistic)" estimate: distinct × (generated - distinct) / 2⁶⁴.
func (r Report) CollisionProbability() float64 {
	generated := max(r.Steps-r.Terminal-r.Symmetric, r.States)
	return float64(r.States) * float64(generated-r.States) / (1 << 64)
}

// A Violation is a failure and its counterexample, a path of Failure.Step steps.
type Violation struct {
	trace.Failure
	Draws    []choice.Draw `json:"-"`        // the draws that lead to the failure
	Shortest bool          `json:"shortest"` // no violation has a shorter counterexample

	spec sim.Spec
}

// Verdict returns [sim.Assumption] if the server broke an assumption, and [sim.Violation] otherwise.
func (v *Violation) Verdict() sim.Verdict {
	if rule.KindOf(v.Property) == rule.Assumption {
		return sim.Assumption
	}
	return sim.Violation
}

// Replay runs the counterexample as an ordinary simulation and returns its replay file and result. r must run the core
// that was checked. Replay returns an error if the simulation does not fail in the same way. That is expected for a
// [Livelock], which only the model checker detects, and is an internal error otherwise.
func (v *Violation) Replay(r replay.Runner) (*replay.File, sim.Result, error) {
	file := &replay.File{
		Spec: v.spec, Verdict: v.Verdict(), Property: v.Property, Step: v.Step, Draws: v.Draws,
	}
	_, res, diverged := file.Replay(r, sim.Config{StepsMax: v.Step + 1, FailFast: true})
	if diverged != nil || !file.Expects(res) {
		return nil, res, fmt.Errorf("explore: the counterexample to %s does not reproduce: its replay ends with %v %s",
			v.Property, res.Verdict, res.Property)
	}
	return file, res, nil
}

// Scopes returns the names of the scopes that [Run] accepts.
func Scopes() []string {
	var names []string
	for _, s := range scenario.Scopes {
		names = append(names, s.Name)
	}
	return names
}

// Run searches a scope until it has visited every state, found a violation, or reached a limit. The Scenario of s names
// the scope, its Clients, Calls and FaultBudget resize it, and its Checks select the invariants.
//
// A panic of the core counts as a violation; any other panic propagates. Run returns an error only for an unknown
// scope, invalid bounds, any other field of s, a nil Core or a negative limit.
func Run(s sim.Spec, o Options) (Report, error) {
	if o.Core == nil || o.StatesMax < 0 || o.DepthMax < 0 || o.Workers < 0 {
		return Report{}, errors.New("explore: Core is nil or a limit is negative")
	}

	a := core.New(o.Core)
	params, err := paramsOf(s, a)
	if err != nil {
		return Report{}, err
	}
	newCluster := func() *cluster.Cluster {
		c := cluster.New(a)
		c.SkipInvariants(invariant.Every &^ s.Checks.Invariants())
		return c
	}
	r := check(newCluster, &params, o)
	if r.Violation != nil {
		r.Violation.spec = s
	}
	return r, nil
}

// check is Run for arbitrary clusters and parameters.
func check(newCluster func() *cluster.Cluster, p *cluster.Params, o Options) Report {
	o.StatesMax = cmp.Or(o.StatesMax, 50_000_000)
	o.DepthMax = min(cmp.Or(o.DepthMax, MaxDepth), MaxDepth)
	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	if o.depthBounded() {
		o.Workers = 1
	}
	t := task{newCluster: newCluster, params: p, opts: o, stepsMax: math.MaxUint64}

	report := t.run(o.Workers)
	if report.Violation == nil {
		return report
	}
	if o.Workers > 1 {
		// Which violation comes first depends on the scheduler. One worker always finds the same.
		runtime.GC() // the next search reuses the memory of the last
		if again := t.run(1); again.Violation != nil {
			report = again
		}
	}
	t.shorten(report.Violation)
	return report
}

// shortenSteps is the step budget for each round of iterative deepening.
const shortenSteps = 20_000_000

// shorten uses iterative deepening to replace v with the shortest counterexample. If it reaches a limit first, it
// leaves v unchanged.
func (t task) shorten(v *Violation) {
	t.stepsMax = shortenSteps
	for t.opts.DepthMax = 0; t.opts.DepthMax < int(v.Step); t.opts.DepthMax++ {
		runtime.GC()
		r := t.run(1)
		if r.Violation != nil {
			*v = *r.Violation
			break
		}
		if r.Limit == LimitStates || r.Limit == LimitStop {
			return
		}
	}
	v.Shortest = true
}
