package sweep

import (
	"fmt"

	"ticketing/sim"
	"ticketing/sim/adapter"
)

// A batch is the consecutive seeds from First up to, but not including, End.
type batch struct {
	First, End   uint64
	UntilFailure bool // stop after the first seed that fails
}

// A worker runs batches, one at a time.
type worker struct {
	process  *process // nil unless the client is isolated
	primary  *Session
	verifier *Session // reruns seeds for the determinism check
}

func newWorker(a *adapter.Adapter) *worker {
	return &worker{process: newProcess(a), primary: NewSession(a), verifier: NewSession(a)}
}

func (w *worker) close() {
	w.process.stop()
	w.primary.Close()
	w.verifier.Close()
}

// run runs a batch up to and including the first seed that crashes the worker process. The sum is valid even with an
// error, which wraps ErrWorker or ErrDriver.
func (w *worker) run(spec sim.Spec, b batch) (sum Sum, crashed bool, err error) {
	if spec.Driver() != "" {
		return w.runDriver(spec, b)
	}
	if w.process == nil {
		return w.runSeeds(spec, b), false, nil
	}
	r, crash, err := w.process.do(job{Spec: spec.Settings(), Batch: &b})
	switch {
	case err != nil:
		return sum, false, err
	case crash == nil:
		return *r.Sum, false, nil
	case b.End-b.First == 1:
		sum = w.runSeeds(spec, b) // The sessions confirm the crash in processes of their own.
	default:
		// The partial sum is lost with the process. Running the seeds one by one restores it and finds the culprit.
		for seed := b.First; seed < b.End && !crashed && err == nil; seed++ {
			var one Sum
			one, crashed, err = w.run(spec, batch{First: seed, End: seed + 1})
			sum.Add(&one)
		}
	}
	if err == nil && sum.Failed() == 0 {
		return Sum{}, false, fmt.Errorf("%w in seeds %d..%d, but not when they ran again: %s",
			ErrWorker, b.First, b.End, crash.reason)
	}
	return sum, true, err
}

// runDriver is run for a driver. A hang counts as a crash, since it takes as long to detect.
func (w *worker) runDriver(spec sim.Spec, b batch) (sum Sum, crashed bool, err error) {
	sum = w.runSeeds(spec, b)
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
func (w *worker) runSeeds(spec sim.Spec, b batch) (sum Sum) {
	for seed := b.First; seed < b.End && !(b.UntilFailure && sum.Failed() > 0); seed++ {
		res, err := w.primary.Run(seed, spec.Apply(sim.Config{}))
		if err != nil {
			panic(err) // The scenario is unknown.
		}
		if RunsTwice(seed) || Fails(&res) {
			res = w.verifier.CheckDeterminism(res)
		}
		sum.addResult(&res)
	}
	sum.Probes = w.primary.runner.TakeProbes()
	return sum
}

// FirstFailure runs seeds in order, as a sweep of client a does, and returns the first run that [Fails] in the form of
// [Finding.Example]. It returns nil if all pass. The error wraps [ErrWorker]. The scenario must exist.
func FirstFailure(a *adapter.Adapter, spec sim.Spec, seeds Range) (*sim.Result, error) {
	w := newWorker(a)
	defer w.close()
	for seeds.len() > 0 {
		sum, _, err := w.run(spec, batch{First: seeds.From, End: seeds.head(batchSeeds).To, UntilFailure: true})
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
