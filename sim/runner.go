package sim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/model/probe"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/coverage"
	"ticketing/sim/internal/scenario"
)

const (
	// stepsAfterFailure bounds how long a run goes on after its first failure. Nearly all runs are shorter, but a
	// broken client may never become quiescent.
	stepsAfterFailure = 4096
	// scrambleSteps is the number of unrelated steps that a cluster takes after it was copied.
	scrambleSteps = 256
	// heartbeatSteps is the interval of Runner.Heartbeat.
	heartbeatSteps = 16
)

// A Runner executes one simulation after another and reuses its memory. It is not safe for concurrent use.
type Runner struct {
	// Heartbeat, if not nil, is called every few steps, also in the repetitions of [Config.Repeat].
	Heartbeat func()

	adapter   *adapter.Adapter
	cluster   *Cluster
	spare     *Cluster // target of the next copy; nil until Config.CloneEvery is used
	history   cluster.Recorder
	checker   *checker.Checker
	source    choice.Seeded
	probes    probe.Counts // hits of the current run
	allProbes probe.Counts // hits of the finished runs since TakeProbes
}

// NewRunner returns a Runner for the clients of a. If a is nil, it runs this module's client core.
func NewRunner(a *adapter.Adapter) *Runner {
	a = cmp.Or(a, core.Default)
	r := &Runner{adapter: a, cluster: cluster.New(a), checker: checker.New()}
	r.cluster.Listen(&r.history)
	coverage.Attach(r.cluster, &r.probes)
	return r
}

// Close releases the resources of the Runner's clients. The core has none. A later Run creates new clients.
func (r *Runner) Close() error {
	if r.spare == nil {
		return r.cluster.Close()
	}
	return errors.Join(r.cluster.Close(), r.spare.Close())
}

// Run is like the function [Run], for the Runner's client. It also returns an error if the client could not be tested.
func (r *Runner) Run(seed uint64, c Config) (Result, error) {
	spec := r.Spec(c).ForSeed(seed)
	s, ok := scenario.Find(spec.Scenario)
	if !ok {
		return Result{}, fmt.Errorf("there is no scenario %q", c.Scenario)
	}
	overrides, err := spec.overrides()
	if err != nil {
		return Result{}, err
	}

	if c.Source == nil {
		r.source.Reset(seed)
		c.Source = &r.source
	}
	if c.Repeat {
		return r.runRepeatedly(seed, c)
	}
	params := s.DrawWith(c.Source, r.adapter, overrides)
	if c.StepsMax > 0 {
		params.StepsMax = min(params.StepsMax, c.StepsMax)
	}
	if c.Start != nil {
		c.Start(r.inEffect(params))
	}
	if c.Event != nil {
		r.cluster.SetTrace(c.Event)
		defer func() { r.cluster.SetTrace(nil) }()
	}

	r.probes = probe.Counts{}
	failure := r.simulate(&params, &c)
	r.allProbes.Add(&r.probes)
	if err := r.cluster.Err(); err != nil {
		return Result{}, err
	}

	res := Result{
		Seed:     seed,
		Spec:     spec,
		At:       r.cluster.Now(),
		Step:     r.cluster.Steps(),
		Hash:     Hash(r.cluster.Hash()),
		Steps:    r.cluster.Steps(),
		FailFast: c.FailFast,
		Score:    r.cluster.Score(),
	}
	if failure != nil {
		res.setFailure(failure)
	}
	for _, f := range r.cluster.Failures() {
		if isAssumption(f) {
			break
		}
		res.addViolation(f.ID())
	}
	r.checkEnding(&res, &params)
	r.checkHistory(&res)
	return res, nil
}

// serverAtFault reports whether the server has broken an assumption. Nothing can be demanded of the client after that.
func (r *Runner) serverAtFault() bool { return slices.ContainsFunc(r.cluster.Failures(), isAssumption) }

// checkEnding completes res if the run was stopped before it was quiescent.
func (r *Runner) checkEnding(res *Result, p *Params) {
	switch {
	case r.cluster.Quiescent(), r.cluster.Halted(), r.serverAtFault():
	case res.Steps < p.StepsMax && r.cluster.Now() >= p.QuiescentBy:
		if known := res.addViolation(Quiescence); !known && res.Verdict == 0 {
			res.setFailure(&trace.Failure{Property: Quiescence, Notes: r.cluster.PendingWork()})
		}
	case res.Verdict == 0:
		res.Verdict = Unknown
		res.Property = "steps"
		res.Evidence = []string{"the simulation reached its step limit"}
		fallthrough
	default:
		res.Incomplete = true
	}
}

// inEffect returns p without the parameters that the client ignores.
func (r *Runner) inEffect(p Params) Params {
	if !r.adapter.Tuned {
		p.Tuning = nil
	}
	return p
}

// checkHistory completes res with what the history shows, even if the run was cut short.
func (r *Runner) checkHistory(res *Result) {
	r.history.Stop(r.cluster.Now())
	h := r.history.History()
	res.Ops = int64(len(h.Ops))

	var checked *checker.Result
	if res.Checks.Has(CheckLinearizability) {
		checked = new(r.checker.Check(h))
		if known := !r.serverAtFault() && res.addHistoryViolation(checked); !known {
			res.addChecked(h, checked)
		}
	}
	res.Verdict = cmp.Or(res.Verdict, Pass)
	res.summarize(r.cluster.Now(), h, checked, &r.probes)
}

// simulate resets the cluster and steps it until it is quiescent, cannot go on, or reaches a limit. It returns the
// first failure that is not known.
func (r *Runner) simulate(p *cluster.Params, c *Config) (first *trace.Failure) {
	r.cluster.SkipInvariants(invariant.Every &^ c.Checks.Invariants())
	r.cluster.KeepReads(c.keepReads)
	r.cluster.Reset(p, c.Source)

	var failures []*trace.Failure // those that are not known
	seen := 0                     // the number of all failures
	for more := true; more && r.cluster.Steps() < p.StepsMax && r.cluster.Now() < p.QuiescentBy; {
		more = r.cluster.Step()
		if r.Heartbeat != nil && r.cluster.Steps()%heartbeatSteps == 1 {
			r.Heartbeat()
		}
		if c.Step != nil {
			c.Step(r.cluster)
		}

		if all := r.cluster.Failures(); len(all) > seen {
			seen = len(all)
			failures = c.Known.reject(all)
		}
		switch {
		case len(failures) > 0:
			if first == nil {
				first = new(*failures[0])
			}
			more = more && !c.FailFast && !r.serverAtFault() && r.cluster.Steps() < first.Step+stepsAfterFailure
		case more && seen == 0 && c.CloneEvery > 0 && r.cluster.Steps()%c.CloneEvery == 0:
			first = r.continueOnCopy()
			more = first == nil
		}
	}
	return first
}

func isAssumption(f *trace.Failure) bool { return rule.KindOf(f.Property) == rule.Assumption }

// continueOnCopy replaces the cluster with a copy, which must have the same state encoding. It does nothing if the
// client cannot be copied.
func (r *Runner) continueOnCopy() *trace.Failure {
	if _, ok := r.cluster.Client(0).(adapter.Cloner); !ok {
		return nil
	}
	if r.spare == nil {
		r.spare = cluster.New(r.adapter)
	}
	original, clone := r.cluster, r.spare
	if !original.CopyTo(clone) {
		return original.Failure()
	}
	clone.TakeLog(original)
	clone.SetProbes(&r.probes)
	original.SetProbes(nil)
	r.cluster, r.spare = clone, original
	if !bytes.Equal(original.AppendState(nil), clone.AppendState(nil)) {
		return &trace.Failure{Property: Clone, Notes: []string{"the encodings differ"}}
	}

	// Run a different simulation on the original. If the copy shares memory with it, the copy's result changes.
	var source choice.Seeded
	source.Reset(uint64(clone.Steps()))
	original.Reset(original.Params(), &source)
	for original.Steps() < scrambleSteps && original.Step() {
	}
	return nil
}
