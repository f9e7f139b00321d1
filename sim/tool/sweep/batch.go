package sweep

import (
	"encoding/gob"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/tool/internal/worker"
)

// A batch is a range of seeds to run with one Spec. A worker process can run a whole batch and send back just the Sum.
type batch struct {
	sim.Spec     // validated and in canonical form
	Seeds        Range
	UntilFailure bool // stop after the first seed that fails
	StartsSweep  bool // Seeds.From is the first seed of the sweep
}

func init() {
	gob.Register(batch{})
	gob.Register(Sum{})
}

// Run runs b inside a worker process. It implements [worker.Batch].
func (b batch) Run(primary, verifier *worker.Runner) any {
	return b.runOn(&Session{runner: primary}, &Session{runner: verifier})
}

// runOn runs b's seeds on primary and returns their sum. It uses verifier to rerun:
//
//   - every seed with a violation, to check that the failure does not depend on earlier runs;
//   - a sample of the passing seeds, to check determinism.
func (b batch) runOn(primary, verifier *Session) (sum Sum) {
	for seed := b.Seeds.From; seed < b.Seeds.To; seed++ {
		res, err := primary.Run(seed, sim.Config{Spec: b.Spec})
		if err != nil {
			panic(err) // The Spec has been validated.
		}
		if res.Verdict == sim.Violation {
			res = verifier.rerunWithNewClients(res)
		} else if !res.Fails() && b.checksDeterminism(seed) {
			res = verifier.CheckDeterminism(res)
		}

		sum.addResult(&res)
		if b.UntilFailure && sum.Failed() > 0 {
			break
		}
	}
	sum.Probes = primary.runner.TakeProbes()
	return sum
}

// determinismEvery is the sampling interval of the determinism check, in seeds.
const determinismEvery = 128

// checksDeterminism reports whether a passing seed should be rerun to check that it is deterministic.
func (b batch) checksDeterminism(seed uint64) bool {
	// Always check a driver's first seed. A driver is a separate program that can read unsimulated input, such as a
	// file, and most driver sweeps run fewer than determinismEvery seeds.
	if b.Driver != "" && b.StartsSweep && seed == b.Seeds.From {
		return true
	}
	// Pick the last seed of each interval, so that very short sweeps avoid the cost of warming up a second runner.
	return seed%determinismEvery == determinismEvery-1
}

// A batchRunner runs batches one at a time and rechecks their findings.
type batchRunner struct {
	primary  *Session
	verifier *Session // reruns seeds to check determinism and confirm violations

	examined map[string]examination // keyed by finding ID
}

func newBatchRunner(a *adapter.Adapter) *batchRunner {
	return &batchRunner{primary: NewSession(a), verifier: NewSession(a), examined: map[string]examination{}}
}

func (w *batchRunner) close() {
	w.primary.Close()
	w.verifier.Close()
}

// run runs a batch and rechecks its findings. If a seed crashes the worker process, the batch stops after that seed and
// crashed is true. Any error wraps ErrWorker or ErrDriver; the sum is valid regardless.
func (w *batchRunner) run(b batch) (sum Sum, crashed bool, err error) {
	switch {
	case b.Driver != "":
		sum, crashed, err = w.runDriver(b)
	case w.primary.runner.UsesWorker():
		sum, crashed, err = w.runInWorker(b)
	default:
		sum = b.runOn(w.primary, w.verifier)
	}
	w.examineFindings(&sum)
	return sum, crashed, err
}

// runDriver runs a batch against a driver. An untestable driver is reported as an error rather than a finding. A driver
// hang sets crashed even though no worker process dies, because it takes just as long to detect.
func (w *batchRunner) runDriver(b batch) (sum Sum, crashed bool, err error) {
	sum = b.runOn(w.primary, w.verifier)
	for i := range sum.Findings {
		res := &sum.Findings[i].Example
		if err := Untestable(res); err != nil {
			return Sum{}, false, err
		}
		crashed = crashed || res.Crashed()
	}
	return sum, crashed, nil
}

// runInWorker runs a batch in the worker process. If the process crashes, runInWorker finds the offending seed and
// returns the sum up to and including that seed.
func (w *batchRunner) runInWorker(b batch) (sum Sum, crashed bool, err error) {
	whole, crash, err := w.primary.runner.RunBatch(b)
	if err != nil {
		return Sum{}, false, err
	}
	if crash == "" {
		return whole.(Sum), false, nil
	}

	if b.Seeds.len() == 1 {
		// Rerun the seed through Session.Run, which locates the crash and converts it to a result.
		sum = b.runOn(w.primary, w.verifier)
	} else {
		// The partial sum was lost in the crash. Run the seeds one by one to rebuild it and find the culprit.
		sum, err = w.runOneByOne(b)
	}

	// If every seed passed this time, return an error so that the crash does not go unreported. Any failure is enough
	// to explain the crash, because a seed that fails a check and then crashes is reported as a check failure.
	if err == nil && sum.Failed() == 0 {
		return Sum{}, false, fmt.Errorf("%w on seeds %v, but not when they were rerun: %s", ErrWorker, b.Seeds, crash)
	}
	return sum, true, err
}

// runOneByOne sends each of b's seeds to the worker process as a separate batch, stopping after the first crash.
func (w *batchRunner) runOneByOne(b batch) (sum Sum, err error) {
	for seed := b.Seeds.From; seed < b.Seeds.To; seed++ {
		one, crashed, err := w.runInWorker(batch{Spec: b.Spec, Seeds: Range{From: seed, To: seed + 1}})
		sum.Add(&one)
		if crashed || err != nil {
			return sum, err
		}
	}
	return sum, nil
}

// examineFindings reruns each finding's example in a new session and updates the finding to match.
//
// Reports include a command that reruns the example's seed in a new process, and that command must reproduce the
// failure. Rerunning with new clients would not guarantee this, because a client can keep state in package variables.
func (w *batchRunner) examineFindings(sum *Sum) {
	findings := sum.Findings
	sum.Findings = nil
	for _, f := range findings {
		fresh := w.examine(&f)
		if fresh.ID() != f.ID {
			// In isolation, the seed fails differently or is not Reproducible. A finding stores only its example run,
			// so apply the example's new verdict and ID to all of the finding's runs.
			sum.moveRuns(f.Example.Verdict, fresh.Verdict, f.Runs)
			f.setExample(&fresh)
		} else if fresh.Seed == f.Example.Seed {
			// Record any nondeterminism the rerun found. The seeds must match because examine can return a cached
			// result for a different seed.
			f.Example.Evidence = fresh.Evidence
			f.addViolations(fresh.Violations)
		}
		sum.addFindings(f)
	}
}

// An examination pairs a finding with the result of rerunning its example in a new session.
type examination struct {
	Finding
	fresh sim.Result
}

// examinedMax is the maximum number of examinations a batchRunner caches.
const examinedMax = 1024

// examine reruns f's example in a new session (and a new worker process, if the client uses one) and returns the
// result. If an equally good or better example with the same ID was already examined, examine returns the cached result
// instead, because the sweep will discard f's example anyway.
func (w *batchRunner) examine(f *Finding) sim.Result {
	if e, ok := w.examined[f.ID]; ok && !f.betterExample(&e.Finding) {
		return e.fresh
	}

	session := NewSession(w.primary.runner.Adapter)
	defer session.Close()
	fresh := session.CheckDeterminism(f.Example)

	if len(w.examined) == examinedMax {
		clear(w.examined)
	}
	w.examined[f.ID] = examination{Finding: *f, fresh: fresh}
	return fresh
}
