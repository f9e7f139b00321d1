package sweep

import (
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
)

// A batch is consecutive seeds of one Spec.
type batch struct {
	sim.Spec     // canonical
	Seeds        Range
	UntilFailure bool // stop after the first seed that fails
	First        bool // it starts with the first seed of the sweep
}

// A worker runs batches, one at a time.
type worker struct {
	primary  *Session
	verifier *Session // reruns passing seeds for the determinism check

	examined map[string]examination // by ID
}

func newWorker(a *adapter.Adapter) *worker {
	return &worker{primary: NewSession(a), verifier: NewSession(a), examined: map[string]examination{}}
}

func (w *worker) close() {
	w.primary.Close()
	w.verifier.Close()
}

// run runs a batch up to and including the first seed that crashes the worker process. The sum is valid even with an
// error, which wraps ErrWorker or ErrDriver.
func (w *worker) run(b batch) (sum Sum, crashed bool, err error) {
	sum, crashed, err = w.runBatch(b)
	findings := sum.Findings
	sum.Findings = nil
	for _, f := range findings {
		if alone := w.examine(&f); alone.ID() != f.ID {
			sum.moveRuns(f.Example.Verdict, alone.Verdict, f.Runs)
			f.setExample(&alone)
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

// examinedMax bounds the examinations that a worker remembers.
const examinedMax = 1024

// examine runs the example of f in a new process, as the command that reports print does. It spares that effort if it
// has examined a better example, which the sweep will prefer.
func (w *worker) examine(f *Finding) sim.Result {
	if e, ok := w.examined[f.ID]; ok && !f.betterExample(&e.Finding) {
		return e.alone
	}
	fresh := NewSession(w.primary.adapter)
	defer fresh.Close()
	if len(w.examined) == examinedMax {
		clear(w.examined)
	}
	w.examined[f.ID] = examination{Finding: *f, alone: fresh.CheckDeterminism(f.Example)}
	return w.examined[f.ID].alone
}

// runBatch is run without the examination of the findings.
func (w *worker) runBatch(b batch) (sum Sum, crashed bool, err error) {
	if b.Driver != "" {
		return w.runDriver(b)
	}
	if w.primary.process == nil {
		return w.runSeeds(b), false, nil
	}
	x, err := w.primary.process.do(job{Batch: &b}, nil)
	switch {
	case err != nil:
		return sum, false, err
	case x.crash == nil:
		return x.Sum, false, nil
	case b.Seeds.len() == 1:
		sum = w.runSeeds(b) // The session finds out where it crashes.
	default:
		// The partial sum is lost with the process. Running the seeds one by one restores it and finds the culprit.
		for seed := b.Seeds.From; seed < b.Seeds.To && !crashed && err == nil; seed++ {
			var one Sum
			one, crashed, err = w.runBatch(batch{Spec: b.Spec, Seeds: Range{From: seed, To: seed + 1}})
			sum.Add(&one)
		}
	}
	if err == nil && sum.Failed() == 0 {
		return Sum{}, false, fmt.Errorf("%w in seeds %v, but not when they ran again: %s",
			ErrWorker, b.Seeds, x.crash.reason)
	}
	return sum, true, err
}

// runDriver is run for a driver. A hang counts as a crash, since it takes as long to detect.
func (w *worker) runDriver(b batch) (sum Sum, crashed bool, err error) {
	sum = w.runSeeds(b)
	for i := range sum.Findings {
		res := &sum.Findings[i].Example
		if err := Untestable(res); err != nil {
			return Sum{}, false, err
		}
		crashed = crashed || Crashed(res)
	}
	return sum, crashed, nil
}

// runSeeds runs a batch on the sessions.
func (w *worker) runSeeds(b batch) (sum Sum) {
	for seed := b.Seeds.From; seed < b.Seeds.To && !(b.UntilFailure && sum.Failed() > 0); seed++ {
		res, err := w.primary.Run(seed, sim.Config{Spec: b.Spec})
		if err != nil {
			panic(err) // The Spec has been validated.
		}
		// A driver can read anything on the machine, so even the shortest sweep checks it.
		firstOfDriver := b.First && seed == b.Seeds.From && b.Driver != ""
		if (runsTwice(seed) || firstOfDriver) && !Fails(&res) {
			res = w.verifier.CheckDeterminism(res)
		}
		sum.addResult(&res)
	}
	sum.Probes = w.primary.runner.TakeProbes()
	return sum
}

// FirstFailure runs seeds in order, as a sweep of client a does, and returns the first run that [Fails] in the form of
// [Finding.Example]. It returns nil if all pass. It returns an error for an invalid Spec, and one that wraps
// [ErrWorker] or [ErrDriver].
func FirstFailure(a *adapter.Adapter, spec sim.Spec, seeds Range) (*sim.Result, error) {
	w := newWorker(a)
	defer w.close()
	spec, err := w.primary.runner.Spec(spec)
	if err != nil {
		return nil, err
	}
	for seeds.len() > 0 {
		sum, _, err := w.run(batch{Spec: spec, Seeds: seeds.head(batchSeeds), UntilFailure: true})
		if err != nil {
			return nil, err
		}
		if len(sum.Findings) > 0 {
			return &sum.Findings[0].Example, nil
		}
		seeds.From += sum.Seeds
	}
	return nil, nil
}
