package sweep

import (
	"cmp"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/host"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/spec"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/session"
)

// A batch is a range of seeds to run with one Spec. A worker process can run a whole batch and send back just the Sum.
type batch struct {
	sim.Spec     // validated and in canonical form
	Known        spec.Known
	Seeds        Range
	UntilFailure bool      // stop after the first seed that fails
	SweepFrom    uint64    // the first seed of the sweep
	Unconfirmed  []Finding // see [Sum.Unconfirmed]
}

func init() {
	gob.Register(batch{})
	gob.Register(Sum{})
}

// Run runs b inside a worker process. It implements [worker.Batch].
func (b batch) Run(primary, verifier *worker.Runner) (any, error) { return b.runOn(primary, verifier) }

// runOn runs the batch on the primary runner and returns the combined results. To check determinism, it reruns the
// sweep's first seeds and a sample of the others on the verifier, if they pass. The rerun periodically switches to a
// copy of the cluster, to test copying too.
func (b batch) runOn(primary, verifier *worker.Runner) (sum Sum, err error) {
	primary.TakeProbes() // Leave out the runs since the last batch, such as the rerun of a seed that crashed.
	for seed := b.Seeds.From; seed < b.Seeds.To; seed++ {
		res, err := primary.Run(seed, sim.Config{Spec: b.Spec, Known: b.Known})
		if err != nil {
			return Sum{}, err
		}
		if !res.Fails() && b.checksDeterminism(seed) {
			second, err := verifier.Run(seed, sim.Config{Spec: b.Spec, Known: b.Known, CloneEvery: res.CloneInterval()})
			if err != nil {
				return Sum{}, err
			}
			res = session.Compare(res, second)
		}

		res = b.withEarlierFailure(res)
		if res.Fails() {
			primary.Failed(&res) // The runner knows only the failures of single runs.
		}
		sum.addResult(&res)
		if b.UntilFailure && sum.Failed() > 0 {
			break
		}
	}
	sum.Probes, sum.ProbeRuns = primary.TakeProbes()
	return sum, nil
}

const (
	// determinismEvery is the sampling interval of the determinism check, in seeds.
	determinismEvery = 128
	// determinismFirst is how many seeds at the start of a sweep are always checked, so that a short sweep is checked
	// too. One seed is not enough, because in some runs the client never gets to write a request.
	determinismFirst = 3
)

// checksDeterminism reports whether a passing seed should be rerun to check that it is deterministic.
func (b batch) checksDeterminism(seed uint64) bool {
	return seed-b.SweepFrom < determinismFirst || seed%determinismEvery == determinismEvery-1
}

// A batchRunner runs batches one at a time and rechecks their findings.
type batchRunner struct {
	known    spec.Known
	primary  *worker.Runner
	verifier *worker.Runner // reruns seeds to check determinism; its coverage probes do not count
	finder   *worker.Runner // looks for the seed that crashed a batch, even just after a signal

	examined map[string]examination // keyed by finding ID
	observed Sum                    // the unconfirmed failures of the current batch
}

func newBatchRunner(a *adapter.Adapter, known spec.Known) *batchRunner {
	w := &batchRunner{
		known: known, primary: worker.NewRunner(a), verifier: worker.NewRunner(a),
		finder: worker.NewRunner(session.Lingering(a)), examined: map[string]examination{},
	}
	w.primary.Failed, w.verifier.Failed, w.finder.Failed = w.observe, w.observe, w.observe
	return w
}

func (w *batchRunner) close() {
	w.primary.Close()
	w.verifier.Close()
	w.finder.Close()
}

// observe notes a failure in the current batch.
func (w *batchRunner) observe(res *sim.Result) {
	if session.Untestable(res) == nil {
		w.observed.addUnconfirmed(findingOf(res))
	}
}

// run runs a batch and then reruns its findings to confirm them. If a seed crashes the worker process, run stops after
// that seed. Any returned error wraps session.ErrWorker or session.ErrDriver, or is a [LimitError]. The sum is valid
// even then.
func (w *batchRunner) run(b batch) (sum Sum, err error) {
	w.observed = Sum{}
	sum, err = w.attempt(b)
	// If the process died, its seeds ran again, and a failure from the first time may not have recurred.
	lost := slices.DeleteFunc(slices.Clone(w.observed.Unconfirmed), func(f Finding) bool {
		isReported := func(g Finding) bool { return !session.IsWorse(&f.Example, &g.Example) }
		return f.Example.Crashed() || slices.ContainsFunc(sum.Findings, isReported)
	})
	if err == nil && len(lost) > 0 {
		b.Unconfirmed = slices.Concat(b.Unconfirmed, lost)
		sum, err = w.attempt(b)
	}

	if !host.Reached(err) {
		err = cmp.Or(w.examineFindings(&sum), err)
	}
	switch {
	case host.Reached(err): // Count none of the seeds, because a continued sweep reruns the whole batch.
		return w.observed, &LimitError{Err: err, Seeds: b.Seeds}
	case errors.Is(err, session.ErrWorker):
		sum.UnconfirmedCrash = err.Error()
	}
	sum.addUnconfirmed(lost...) // The sweep drops those whose seeds it counts.
	return sum, err
}

// attempt runs a batch in the way that suits its client.
func (w *batchRunner) attempt(b batch) (sum Sum, err error) {
	crashed := false
	switch {
	case b.Driver != "":
		sum, crashed, err = w.runDriver(b)
	case w.primary.UsesWorker():
		sum, crashed, err = w.runInWorker(w.primary, b)
	default:
		sum, err = b.runOn(w.primary, w.verifier)
	}
	if crashed {
		sum.Crashes = 1
	}
	return sum, err
}

// runDriver runs a batch against a driver. If the driver cannot be tested at all, runDriver returns an error rather
// than a finding.
//
// Like crashes, driver hangs are slow to detect, so we count them toward worker.CrashesMax.
func (w *batchRunner) runDriver(b batch) (sum Sum, crashed bool, err error) {
	sum, err = b.runOn(w.primary, w.verifier)
	for i := range sum.Findings {
		res := &sum.Findings[i].Example
		if err := session.Untestable(res); err != nil {
			return Sum{}, false, err
		}
		crashed = crashed || res.Crashed()
	}
	return sum, crashed, err
}

// runInWorker runs a batch in r's worker process. If the process crashes, runInWorker finds the offending seed and
// returns the sum up to and including that seed.
func (w *batchRunner) runInWorker(r *worker.Runner, b batch) (sum Sum, crashed bool, err error) {
	whole, crash, err := r.RunBatch(b)
	if err != nil {
		return Sum{}, false, err
	}
	if crash == nil {
		return whole.(Sum), false, nil
	}

	if b.Seeds.Len() == 1 {
		crash.Seed, crash.Spec, crash.Known = b.Seeds.From, scenario.ForSeed(b.Spec, b.Seeds.From), b.Known
		w.observe(crash)
		// Rerun the seed through Runner.Run, which locates the crash and converts it to a result.
		sum, err = b.runOn(w.primary, w.verifier)
	} else {
		// The partial sum was lost in the crash. Run the seeds one by one to rebuild it and find the culprit.
		sum, err = w.runOneByOne(b)
	}

	if errors.Is(err, host.Interrupted) && len(w.observed.Unconfirmed) == 0 {
		return Sum{}, false, fmt.Errorf("%w on seeds %v, and the search for the seed was interrupted: %s",
			session.ErrWorker, b.Seeds, strings.Join(crash.Evidence, "; "))
	}
	// If every seed passed this time, report the crash as an error. Otherwise assume that a failing seed caused it.
	// That seed's result may not show the crash, because an earlier failed check takes precedence.
	if err == nil && sum.Failed() == 0 {
		return Sum{}, false, fmt.Errorf("%w on seeds %v, but the crash did not recur when the seeds were rerun: %s",
			session.ErrWorker, b.Seeds, strings.Join(crash.Evidence, "; "))
	}
	return sum, true, err
}

// runOneByOne sends each of b's seeds to the worker process as a separate batch, stopping after the first crash.
func (w *batchRunner) runOneByOne(b batch) (sum Sum, err error) {
	for seed := b.Seeds.From; seed < b.Seeds.To; seed++ {
		single := batch{Spec: b.Spec, Known: b.Known, Seeds: Range{From: seed, To: seed + 1}, Unconfirmed: b.Unconfirmed}
		one, crashed, err := w.runInWorker(w.finder, single)
		sum.Add(&one)
		if crashed || err != nil {
			return sum, err
		}
	}
	return sum, nil
}

// examineFindings reruns the example seed of each finding in a new session, and updates the finding if the result
// differs.
//
// A finding must match what the user will see when rerunning the seed in a new process. A client can keep state in
// package variables, so a rerun in the existing process is not enough.
func (w *batchRunner) examineFindings(sum *Sum) error {
	findings := sum.Findings
	sum.Findings = nil
	for _, f := range findings {
		fresh, err := w.examine(&f)
		if err != nil {
			return err
		}
		if fresh.ID() != f.ID {
			// When run on its own, the example seed fails differently or not at all. The finding's other seeds are not
			// stored and cannot be rerun, so assume that they behave the same way and reclassify them all.
			sum.moveRuns(f.Example.Verdict, fresh.Verdict, f.Runs)
			f.setExample(&fresh)
		} else if fresh.Seed == f.Example.Seed {
			// The rerun confirmed the failure. Use its evidence, which includes the result of the determinism check. We
			// compare seeds because w.examine may return a cached result for a different seed.
			f.Example.Evidence = fresh.Evidence
			if id := adapter.PropertyDeterminism; slices.Contains(fresh.Violations, id) && f.ID != id {
				f.Example.Violations = append(slices.Clip(f.Example.Violations), id)
			}
		}
		sum.addFindings(f)
	}
	return nil
}

// An examination pairs a finding with the result of rerunning its example in a new session.
type examination struct {
	Finding
	fresh sim.Result
}

// examinedMax is the maximum number of examinations a batchRunner caches.
const examinedMax = 1024

// examine reruns the finding's example seed in a new session and returns the result. If the client uses a worker
// process, the new session starts its own.
//
// A sweep keeps only the simplest example of each finding (see betterExample). If f's example is no simpler than one
// that was already rerun, examine skips the rerun and returns the earlier result.
func (w *batchRunner) examine(f *Finding) (sim.Result, error) {
	if e, ok := w.examined[f.ID]; ok && !f.betterExample(&e.Finding) {
		return e.fresh, nil
	}

	s := session.New(w.primary.Adapter)
	defer s.Close()
	s.Known = w.known
	account, err := s.Investigate(context.Background(), session.Request{Seen: session.Seen(&f.Example), Confirm: true})
	fresh := account.Result
	if err != nil {
		w.observe(&fresh)
		return fresh, err
	}

	if len(w.examined) == examinedMax {
		clear(w.examined)
	}
	w.examined[f.ID] = examination{Finding: *f, fresh: fresh}
	return fresh, nil
}
