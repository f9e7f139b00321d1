package sim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ticketing/checker"
	"ticketing/model/fault"
	"ticketing/model/probe"
	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/engine/choice"
	"ticketing/sim/internal/cluster"
	"ticketing/sim/internal/coverage"
	"ticketing/sim/internal/recorder"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/summary"
)

const (
	// stepsAfterFailure bounds how long a run goes on after its first failure. Nearly all runs are shorter, but a
	// broken client may never become quiescent.
	stepsAfterFailure = 4096
	// scrambleSteps is the number of unrelated steps that a cluster takes after it was copied.
	scrambleSteps = 256
)

// A Runner executes one simulation after another and reuses its memory. It is not safe for concurrent use.
type Runner struct {
	// Watch, if not nil, is called with true before code of the client runs, and with false afterwards, also in the
	// repetitions of [Config.Repeat]. It tells a supervisor whom to blame for a hang or a crash.
	Watch func(inClient bool)
	// OnStep, if not nil, is called with the number and the time of each step before anything happens in it, also in
	// the repetitions. Step 0 sets the run up. It tells a supervisor in which step something was printed.
	OnStep func(step int64, at trace.Time)

	adapter   *adapter.Adapter
	cluster   *cluster.Cluster
	spare     *cluster.Cluster // target of the next copy; nil until Config.CloneEvery is used
	history   recorder.Recorder
	honest    recorder.Recorder // the history up to the step in which the server broke an assumption, if it did
	effects   summary.EffectCounter
	checker   *checker.Checker
	source    choice.Seeded
	probes    probe.Counts // hits of the current run
	allProbes probe.Counts // hits of the finished runs since TakeProbes

	firstDeadlines deadlines // of the latest run
}

// deadlines has the deadline of each client. Those that clients start with are their only output without an event.
type deadlines = [trace.MaxClients]trace.Time

// NewRunner returns a Runner for the clients of a. If a is nil, it runs this module's client core.
func NewRunner(a *adapter.Adapter) *Runner {
	a = cmp.Or(a, core.Default)
	r := &Runner{adapter: a, cluster: cluster.New(a), checker: checker.New()}
	r.cluster.Listen(&r.history)
	r.cluster.Listen(&r.effects)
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

// Spec returns what r runs when it is given s: the canonical form of s, with the client of r. It returns an error if s
// is invalid, or names an unknown scenario or another client, or if the adapter is incomplete.
func (r *Runner) Spec(s Spec) (Spec, error) {
	own, _ := Spec{Client: r.adapter.Name, Driver: r.adapter.Driver}.Canonical() // Only the client matters.
	s, err := s.Canonical()
	if err != nil {
		return s, err
	}
	if r.adapter.New == nil || r.adapter.Traits == nil {
		return s, errors.New("an Adapter needs both New and Traits")
	}
	if _, ok := scenario.Find(s.Scenario); !ok && s.Scenario != spec.Mix {
		return s, fmt.Errorf("there is no scenario %q", s.Scenario)
	}
	if named := s.OnlyClient(); named != (Spec{}) && named != own.OnlyClient() {
		return s, fmt.Errorf("the runner has the client %q, not %q", own.ClientName(), s.ClientName())
	}
	s.Client, s.Driver = own.Client, own.Driver
	return s, nil
}

// TakeProbes returns the hits of every coverage probe since the last call, by name, including the probes with none.
func (r *Runner) TakeProbes() map[string]uint64 { return r.allProbes.Take() }

// Run is like the function [Run], for the Runner's client. It also returns an error if the client could not be tested.
func (r *Runner) Run(seed uint64, c Config) (_ Result, err error) {
	if c.Spec, err = r.Spec(c.Spec); err != nil {
		return Result{}, err
	}
	c.Spec = scenario.ForSeed(c.Spec, seed)
	if c.Source == nil {
		r.source.Reset(seed)
		c.Source = &r.source
	}
	if c.Repeat {
		return r.runRepeatedly(seed, c)
	}
	if c.NewClients && !r.adapter.Sandboxed {
		if err := r.Close(); err != nil {
			return Result{}, err
		}
	}

	s, _ := scenario.Find(c.Scenario)
	params := s.Draw(c.Source, r.adapter, c.Spec)
	if c.StepsMax > 0 {
		params.StepsMax = min(params.StepsMax, c.StepsMax)
	}
	if c.Start != nil {
		c.Start(headerOf(params, r.adapter))
	}
	defer func() { r.cluster.SetTrace(nil) }()

	r.probes = probe.Counts{}
	failure := r.simulate(&params, &c)
	r.allProbes.Add(&r.probes)
	if c.Event != nil && c.EventsFrom <= r.cluster.Steps() {
		r.cluster.TraceInFlight()
	}
	if err := r.cluster.Err(); err != nil {
		return Result{}, err
	}
	if c.Stacks != nil {
		r.dumpStacks(c.Stacks)
	}

	res := Result{
		Seed:     seed,
		Spec:     c.Spec,
		At:       r.cluster.Now(),
		Step:     r.cluster.Steps(),
		Hash:     Hash(r.cluster.Hash()),
		Steps:    r.cluster.Steps(),
		FailFast: c.FailFast,
		Score:    r.cluster.Score(),
	}
	for f := range fault.All {
		res.Injected[f] = !f.IsFamily() && r.probes.Hits(f.Probe()) > 0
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
	tested := r.checkSelfTest(&res)
	r.checkEnding(&res, &params)
	r.checkHistory(&res, tested)
	return res, nil
}

// serverCaught reports whether the invariants have found that the server broke an assumption.
func (r *Runner) serverCaught() bool { return slices.ContainsFunc(r.cluster.Failures(), isAssumption) }

// serverAtFault reports whether the server has broken an assumption, caught or not. Nothing can be demanded of the
// client after that.
func (r *Runner) serverAtFault() bool {
	return r.cluster.ServerFault() != fault.None || r.serverCaught()
}

// checkSelfTest fails res if the invariants have missed a fault of the server. It reports whether the run has put them
// to that test.
func (r *Runner) checkSelfTest(res *Result) (tested bool) {
	f := r.cluster.ServerFault()
	switch {
	case f == fault.None:
		return false
	case r.serverCaught():
		return true
	case len(res.Violations) > 0:
		// A client that has broken a rule can make the fault legal. If it repeats an acquire that was denied, for
		// example, the server may grant it.
		return false
	case !r.cluster.Quiescent() && !r.cluster.Overdue():
		// The run was cut short, and a lease that never ends shows only when its time is up.
		return false
	}
	res.setFailure(&trace.Failure{Property: property.SelfTest, Notes: []string{
		fmt.Sprintf("the server broke %s with the fault %v, and no invariant reported it", f.Row().Breaks, f),
	}})
	return true
}

// checkEnding completes res if the run was stopped before it was quiescent.
func (r *Runner) checkEnding(res *Result, p *cluster.Params) {
	switch {
	case r.cluster.Quiescent(), r.cluster.Halted(), r.serverAtFault():
	case res.Steps < p.StepsMax && r.cluster.Overdue():
		if known := res.addViolation(property.Quiescence); !known && res.Verdict == 0 {
			res.setFailure(&trace.Failure{Property: property.Quiescence, Notes: r.cluster.PendingWork()})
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

// checkHistory completes res with what the history shows, even if the run was cut short, and with the summary. The run
// counts as a self-test if tested is set.
func (r *Runner) checkHistory(res *Result, tested bool) {
	r.history.Stop(r.cluster.Now())
	h := r.history.History()
	res.Ops = int64(len(h.Ops))
	run := summary.Run{
		Seed: res.Seed, Invariants: res.Checks.Invariants(), Score: res.Score, History: h, Probes: &r.probes,
		Effects: r.effects.Effects, SelfTest: tested, Caught: r.serverCaught(),
	}

	judged := &r.history
	if res.Checks.Has(spec.CheckLinearizability) {
		// The client answers only for the history up to the server's fault.
		if r.serverAtFault() {
			judged = &r.honest
			run.Damaged = new(r.checker.Check(h))
		}
		run.Checked = new(r.checker.Check(judged.History()))
		if known := res.addHistoryViolation(run.Checked); !known {
			res.addChecked(judged, run.Checked)
		}
		// The linear pass and Porcupine have to agree about a damaged history too.
		if run.Damaged != nil && run.Damaged.Verdict == checker.InternalError {
			res.addChecked(&r.history, run.Damaged)
		}
	}
	res.Verdict = cmp.Or(res.Verdict, Pass)
	res.Summary = summary.Of(&run)
	res.Log = r.logOf(res, judged.History(), run.Checked)
}

// simulate resets the cluster and steps it until it is quiescent, cannot go on, or reaches a limit. It returns the
// first failure that is not known.
func (r *Runner) simulate(p *cluster.Params, c *Config) (first *trace.Failure) {
	r.cluster.SkipInvariants(rule.Every &^ c.Checks.Invariants())
	r.cluster.SetWatch(r.Watch)
	r.cluster.SetOnStep(r.OnStep)
	r.cluster.KeepReads(c.keepReads)
	if c.EventsFrom == 0 {
		r.cluster.SetTrace(c.Event)
	}
	r.cluster.Reset(p, c.Source)
	r.firstDeadlines = r.cluster.Deadlines()

	var failures []*trace.Failure // those that are not known
	seen := 0                     // the number of all failures
	honest := true                // the server has kept its assumptions so far
	states := map[string]int64{}
	for more := true; more && r.cluster.Steps() < p.StepsMax && !r.cluster.Overdue(); {
		if c.EventsFrom == r.cluster.Steps()+1 {
			r.cluster.SetTrace(c.Event)
		}
		if p.IsScope() {
			r.cluster.CheckLivelock(states)
		}
		more = r.cluster.Step()

		if all := r.cluster.Failures(); len(all) > seen {
			seen = len(all)
			failures = slices.DeleteFunc(slices.Clone(all), func(f *trace.Failure) bool {
				return c.Known.Accepts(f.ID())
			})
		}
		if honest && (r.cluster.ServerFault() != fault.None || seen > 0 && r.serverCaught()) {
			honest = false
			r.honest.CopyFrom(&r.history)
			r.honest.Stop(r.cluster.Now())
		}

		switch {
		case len(failures) > 0:
			if first == nil {
				first = new(*failures[0])
				r.cluster.FreezeClientLogs()
			}
			// A self-test goes on in any case, so that callers see the damage and Porcupine gets their history.
			selfTest := r.cluster.ServerFault() != fault.None && isAssumption(first)
			more = more && (!c.FailFast || selfTest) && r.cluster.Steps() < first.Step+stepsAfterFailure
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
	clone.SetWatch(r.Watch)
	clone.SetOnStep(r.OnStep)
	if !original.CopyTo(clone) {
		return original.Failure()
	}
	clone.TakeLog(original)
	clone.SetProbes(&r.probes)
	original.SetProbes(nil)
	r.cluster, r.spare = clone, original
	if !bytes.Equal(original.AppendState(nil), clone.AppendState(nil)) {
		return &trace.Failure{Property: property.Clone, Notes: []string{"the encodings differ"}}
	}

	// Run a different simulation on the original. If the copy shares memory with it, the copy's result changes.
	var source choice.Seeded
	source.Reset(uint64(clone.Steps()))
	original.Reset(original.Params(), &source)
	for original.Steps() < scrambleSteps && original.Step() {
	}
	return nil
}
