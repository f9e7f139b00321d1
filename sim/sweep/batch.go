package sweep

import (
	"encoding/gob"
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/worker"
)

// A batch is consecutive seeds of one Spec.
type batch struct {
	sim.Spec     // canonical
	Seeds        Range
	UntilFailure bool // stop after the first seed that fails
	First        bool // it starts with the first seed of the sweep
}

func init() {
	gob.Register(batch{})
	gob.Register(Sum{})
}

// Run implements [worker.Batch].
func (b batch) Run(primary, verifier *worker.Runner) any {
	return b.sum(&Session{runner: primary}, &Session{runner: verifier})
}

// sum runs b on primary, and repeats some of its seeds on verifier.
func (b batch) sum(primary, verifier *Session) (sum Sum) {
	for seed := b.Seeds.From; seed < b.Seeds.To && !(b.UntilFailure && sum.Failed() > 0); seed++ {
		res, err := primary.Run(seed, sim.Config{Spec: b.Spec})
		if err != nil {
			panic(err) // The Spec has been validated.
		}
		// A driver can read anything on the machine, so even the shortest sweep checks it.
		firstOfDriver := b.First && seed == b.Seeds.From && b.Driver != ""
		if res.Verdict == sim.Violation {
			res = verifier.alone(res)
		} else if (runsTwice(seed) || firstOfDriver) && !res.Fails() {
			res = verifier.CheckDeterminism(res)
		}
		sum.addResult(&res)
	}
	sum.Probes = primary.runner.TakeProbes()
	return sum
}

// A batchRunner runs batches, one at a time, and examines their findings.
type batchRunner struct {
	primary  *Session
	verifier *Session // repeats seeds, for the determinism check and for violations

	examined map[string]examination // by ID
}

func newBatchRunner(a *adapter.Adapter) *batchRunner {
	return &batchRunner{primary: NewSession(a), verifier: NewSession(a), examined: map[string]examination{}}
}

func (w *batchRunner) close() {
	w.primary.Close()
	w.verifier.Close()
}

// run runs a batch up to and including the first seed that crashes the worker process. The sum is valid even with an
// error, which wraps ErrWorker or ErrDriver.
func (w *batchRunner) run(b batch) (sum Sum, crashed bool, err error) {
	sum, crashed, err = w.runBatch(b)
	findings := sum.Findings
	sum.Findings = nil
	for _, f := range findings {
		if alone := w.examine(&f); alone.ID() != f.ID {
			sum.moveRuns(f.Example.Verdict, alone.Verdict, f.Runs)
			f.setExample(&alone)
		} else if alone.Seed == f.Example.Seed {
			f.Example.Evidence = alone.Evidence
		}
		sum.addFindings(f)
	}
	return sum, crashed, err
}

// An examination is a finding, and what the seed of its example shows by itself.
type examination struct {
	Finding
	alone sim.Result
}

// examinedMax bounds the examinations that a batchRunner remembers.
const examinedMax = 1024

// examine runs the example of f in a new process, as the command that reports print does. It spares that effort if it
// has examined a better example, which the sweep will prefer.
func (w *batchRunner) examine(f *Finding) sim.Result {
	if e, ok := w.examined[f.ID]; ok && !f.betterExample(&e.Finding) {
		return e.alone
	}
	fresh := NewSession(w.primary.runner.Adapter)
	defer fresh.Close()
	if len(w.examined) == examinedMax {
		clear(w.examined)
	}
	w.examined[f.ID] = examination{Finding: *f, alone: fresh.CheckDeterminism(f.Example)}
	return w.examined[f.ID].alone
}

// runBatch is run without the examination of the findings.
func (w *batchRunner) runBatch(b batch) (sum Sum, crashed bool, err error) {
	if b.Driver != "" {
		return w.runDriver(b)
	}
	if !w.primary.runner.InWorker() {
		return b.sum(w.primary, w.verifier), false, nil
	}
	whole, crash, err := w.primary.runner.RunBatch(b)
	switch {
	case err != nil:
		return sum, false, err
	case crash == "":
		return whole.(Sum), false, nil
	case b.Seeds.len() == 1:
		sum = b.sum(w.primary, w.verifier) // The session finds out where it crashes.
	default:
		// The partial sum is lost with the process. Running the seeds one by one restores it and finds the culprit.
		for seed := b.Seeds.From; seed < b.Seeds.To && !crashed && err == nil; seed++ {
			var one Sum
			one, crashed, err = w.runBatch(batch{Spec: b.Spec, Seeds: Range{From: seed, To: seed + 1}})
			sum.Add(&one)
		}
	}
	if err == nil && sum.Failed() == 0 {
		return Sum{}, false, fmt.Errorf("%w in seeds %v, but not when they ran again: %s", ErrWorker, b.Seeds, crash)
	}
	return sum, true, err
}

// runDriver is run for a driver. A hang counts as a crash, since it takes as long to detect.
func (w *batchRunner) runDriver(b batch) (sum Sum, crashed bool, err error) {
	sum = b.sum(w.primary, w.verifier)
	for i := range sum.Findings {
		res := &sum.Findings[i].Example
		if err := Untestable(res); err != nil {
			return Sum{}, false, err
		}
		crashed = crashed || res.Crashed()
	}
	return sum, crashed, nil
}
