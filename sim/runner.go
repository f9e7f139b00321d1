package sim

import (
	"bytes"
	"cmp"
	"fmt"

	"ticketing/checker"
	"ticketing/checker/invariant"
	"ticketing/model/probe"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/coverage"
	"ticketing/sim/internal/scenario"
)

const (
	// scrambleSteps is the number of unrelated steps that a cluster takes after it was copied.
	scrambleSteps = 256
)

// A Runner executes one simulation after another and reuses its memory. It is not safe for concurrent use.
type Runner struct {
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

// Run is like the function [Run], for the Runner's core.
func (r *Runner) Run(seed uint64, c Config) (Result, error) {
	name := cmp.Or(c.Scenario, Mix)
	if name == Mix {
		name = Mixed(seed)
	}
	s, ok := scenario.Find(name)
	if !ok {
		return Result{}, fmt.Errorf("there is no scenario %q", c.Scenario)
	}

	if c.Source == nil {
		r.source.Reset(seed)
		c.Source = &r.source
	}
	params := s.Draw(c.Source, r.adapter)
	if c.StepsMax > 0 {
		params.StepsMax = min(params.StepsMax, c.StepsMax)
	}
	if c.Start != nil {
		c.Start(params)
	}
	if c.Event != nil {
		r.cluster.SetTrace(c.Event)
		defer func() { r.cluster.SetTrace(nil) }()
	}

	r.probes = probe.Counts{}
	failure, quiescent := r.simulate(&params, &c)
	r.allProbes.Add(&r.probes)
	if err := r.cluster.Err(); err != nil {
		return Result{}, err
	}

	// Porcupine checks every history, even that of a run that was cut short.
	r.history.Stop(r.cluster.Now())
	h := r.history.History()
	checked := r.checker.Check(h)

	res := Result{
		Seed:     seed,
		Scenario: name,
		At:       r.cluster.Now(),
		Step:     r.cluster.Steps(),
		Hash:     Hash(r.cluster.Hash()),
		Steps:    r.cluster.Steps(),
		Ops:      int64(len(h.Ops)),
	}
	switch {
	case failure != nil:
		res.setFailure(failure)
	case !quiescent && res.Steps >= params.StepsMax:
		res.Verdict = Unknown
		res.Property = "steps"
		res.Evidence = []string{"the simulation reached its step limit"}
	case !quiescent:
		res.setFailure(&trace.Failure{Property: Quiescence, Notes: r.cluster.PendingWork()})
	}
	res.addChecked(h, &checked)
	res.Summarize(r.cluster.Now(), h, &checked, &r.probes)
	return res, nil
}

// simulate resets the cluster and steps it until it is quiescent, fails, or reaches a limit. A panic of the client is
// returned as a failure; any other panic propagates.
func (r *Runner) simulate(p *cluster.Params, c *Config) (failure *trace.Failure, quiescent bool) {
	r.cluster.SetChecks(invariant.Every&^c.Checks.Invariants(), c.Checks.Has(CheckReference))
	r.cluster.Reset(p, c.Source)
	for !quiescent && failure == nil && r.cluster.Steps() < p.StepsMax && r.cluster.Now() < p.QuiescentBy {
		quiescent = !r.cluster.Step()
		if c.Step != nil {
			c.Step(r.cluster)
		}

		steps := r.cluster.Steps()
		failure = r.cluster.Failure()
		if failure == nil && c.CloneEvery > 0 && steps%c.CloneEvery == 0 {
			failure = r.continueOnCopy()
		}
	}
	return failure, quiescent
}

// continueOnCopy replaces the cluster with a copy, which must have the same state encoding.
func (r *Runner) continueOnCopy() *trace.Failure {
	if r.spare == nil {
		r.spare = cluster.New(r.adapter)
	}
	original, clone := r.cluster, r.spare
	clone.CopyFrom(original)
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
