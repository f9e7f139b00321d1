package sweep

import (
	"encoding/gob"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/tool/internal/worker"
)

// A batch is consecutive seeds of one Spec. A worker process can run it on its own, and send back only its Sum.
type batch struct {
	sim.Spec     // in canonical form, which also means that it is valid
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

// runOn runs the seeds of b on primary, and returns their sum. It runs two kinds of seeds again on verifier: each one
// with a violation, to see whether it fails without the runs before it, and some that pass, to check determinism.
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

// determinismEvery is the number of seeds for each one whose determinism a sweep checks.
const determinismEvery = 128

// checksDeterminism reports whether a seed of b that has passed runs a second time, to see if it does the same.
func (b batch) checksDeterminism(seed uint64) bool {
	// A driver is a program of its own, which can read something that is not simulated, such as a file. Most sweeps of
	// a driver are shorter than determinismEvery, so its first seed is always checked.
	if b.Driver != "" && b.StartsSweep && seed == b.Seeds.From {
		return true
	}
	// Take the last seed of each group, so that a very short sweep does not pay for warming up a second runner.
	return seed%determinismEvery == determinismEvery-1
}

// A batchRunner runs batches, one at a time, and examines their findings.
type batchRunner struct {
	primary  *Session
	verifier *Session // repeats seeds, for the determinism check and for violations

	examined map[string]examination // by the ID of the finding
}

func newBatchRunner(a *adapter.Adapter) *batchRunner {
	return &batchRunner{primary: NewSession(a), verifier: NewSession(a), examined: map[string]examination{}}
}

func (w *batchRunner) close() {
	w.primary.Close()
	w.verifier.Close()
}

// run runs a batch and examines its findings. If a seed crashes the worker process, the batch ends with that seed, and
// crashed is true. The sum is valid even with an error, which wraps ErrWorker or ErrDriver.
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

// runDriver runs a batch of a driver. A driver that cannot be tested is an error and not a finding. A hang of the
// driver ends no worker process, but it takes as long to detect, so it sets crashed too.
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

// runInWorker has the worker process run a batch. If the process crashes, runInWorker looks for the seed that is to
// blame, and returns the sum up to and including that seed.
func (w *batchRunner) runInWorker(b batch) (sum Sum, crashed bool, err error) {
	whole, crash, err := w.primary.runner.RunBatch(b)
	if err != nil {
		return Sum{}, false, err
	}
	if crash == "" {
		return whole.(Sum), false, nil
	}

	if b.Seeds.len() == 1 {
		// From this process, the seed goes through Session.Run, which turns the crash into a result that says where.
		sum = b.runOn(w.primary, w.verifier)
	} else {
		// The partial sum is lost with the process. Running the seeds one by one restores it and finds the culprit.
		sum, err = w.runOneByOne(b)
	}

	// Any failure counts as the cause, because a seed that fails a check before it crashes is reported under the check.
	// If all seeds pass this time, no finding would tell of the crash, so it becomes an error.
	if err == nil && sum.Failed() == 0 {
		return Sum{}, false, fmt.Errorf("%w in seeds %v, but not when they ran again: %s", ErrWorker, b.Seeds, crash)
	}
	return sum, true, err
}

// runOneByOne has the worker process run each seed of b as a batch of its own, up to and including the first that
// crashes.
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

// examineFindings corrects each finding of sum by what its example shows in a new session.
//
// A report prints a command for each finding, which runs the seed of the example in a new process. That command must
// show the failure. New clients are not enough to ensure that, because a client can keep state in a package variable.
func (w *batchRunner) examineFindings(sum *Sum) {
	findings := sum.Findings
	sum.Findings = nil
	for _, f := range findings {
		fresh := w.examine(&f)
		if fresh.ID() != f.ID {
			// By itself the seed fails in another way, or is not Reproducible. The example is the only run that the
			// finding keeps, so it stands for all of them, and they all take its new verdict and ID.
			sum.moveRuns(f.Example.Verdict, fresh.Verdict, f.Runs)
			f.setExample(&fresh)
		} else if fresh.Seed == f.Example.Seed {
			// The examination may have found nondeterminism. One that was remembered from another seed does not apply.
			f.Example.Evidence = fresh.Evidence
			f.addViolations(fresh.Violations)
		}
		sum.addFindings(f)
	}
}

// An examination is a finding, and what the seed of its example has shown in a new session.
type examination struct {
	Finding
	fresh sim.Result
}

// examinedMax bounds the examinations that a batchRunner remembers.
const examinedMax = 1024

// examine runs the example of f in a new session, and thus in a new worker process if there is one, and returns what it
// shows there. If an example with the same ID that is at least as good has been examined, the sweep will keep that one,
// so examine saves the effort and returns the earlier result.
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
