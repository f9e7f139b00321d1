package sweep

import (
	"sync/atomic"

	"ticketing/sim"
)

// A worker runs batches of seeds, one at a time.
type worker struct {
	*Options
	primary  *Session
	verifier *Session // reruns seeds for the determinism check
}

func newWorker(o *Options) worker {
	return worker{Options: o, primary: NewSession(o.Adapter), verifier: NewSession(o.Adapter)}
}

func (w *worker) close() {
	w.primary.Close()
	w.verifier.Close()
}

// run runs a batch up to and including its first hang. One watchdog covers the whole batch, because one per seed
// would cost a few percent.
func (w *worker) run(batch Range) Sum {
	var hang *sim.Result
	for {
		var sum Sum
		var current atomic.Uint64
		snapshot := *w // A hung goroutine must not see the sessions that replace its own.
		if _, ok := watch(&current, func() { sum = snapshot.runSeeds(batch, &current) }); ok {
			if hang != nil {
				sum.addResult(hang)
			}
			return sum
		}

		// The partial sum is lost with the hung goroutine, so the seeds before the hang run again.
		*w = newWorker(w.Options)
		batch.To = current.Load()
		hang = w.confirmHang(batch.To)
	}
}

// runSeeds runs a batch and publishes the running seed in current.
func (w *worker) runSeeds(batch Range, current *atomic.Uint64) (sum Sum) {
	for seed := batch.From; seed < batch.To; seed++ {
		current.Store(seed)
		res, err := w.primary.run(seed, w.Apply(sim.Config{}))
		if err != nil {
			panic(err) // Options.Scenario is unknown.
		}
		if RunsTwice(seed) || Fails(&res) {
			res = w.verifier.CheckDeterminism(res)
		}
		sum.addResult(&res)
	}
	sum.Probes = w.primary.runner.TakeProbes()
	return sum
}

// confirmHang reruns a seed that hung, this time monitoring each step to find the one that hangs. If a check fails
// before that step, that failure is the result.
func (w *worker) confirmHang(seed uint64) *sim.Result {
	res, _ := w.verifier.Run(seed, w.Apply(sim.Config{FailFast: true}))
	if !Fails(&res) {
		setFailure(&res, sim.InternalError, sim.Nondeterminism, "the first run hangs", "the second run finishes")
	}
	return &res
}
