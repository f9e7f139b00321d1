package sweep

import (
	"sync/atomic"

	"ticketing/sim"
)

// worker runs the batches of one goroutine of a sweep.
type worker struct {
	*Options
	first, second *Session // the second one repeats some worlds of the first
}

func newWorker(o *Options) *worker {
	return &worker{o, NewSession(o.NewRunner), NewSession(o.NewRunner)}
}

// run runs the worlds of a batch, up to the first one that does not end. It watches all of them together: a watch for
// each would take a few percent of the time.
func (w *worker) run(batch Range) Sum {
	var last *sim.Result // of a world that does not end
	for {
		var sum Sum
		var seed atomic.Uint64 // that runs
		b := *w
		if _, ended := watch(&seed, func() { sum = b.sum(batch, &seed) }); ended {
			if last != nil {
				sum.addWorld(last)
			}
			return sum
		}
		*w = *newWorker(w.Options)
		// The worlds before it run again, because their sum belongs to a goroutine that never ends.
		batch.To = seed.Load()
		last = w.confirm(batch.To)
	}
}

func (w *worker) config(seed uint64) sim.Config {
	return sim.Config{Scenario: w.Scenario, FastHistory: seed%porcupineEvery != 0}
}

func (w *worker) sum(batch Range, running *atomic.Uint64) (sum Sum) {
	for seed := batch.From; seed < batch.To; seed++ {
		running.Store(seed)
		res, err := w.first.run(seed, w.config(seed))
		if err != nil {
			panic(err) // the scenario was checked before
		}
		if RunsTwice(seed) {
			res = w.second.CheckDeterminism(res)
		}
		sum.addWorld(&res)
	}
	sum.Probes = w.first.runner.TakeProbes()
	return sum
}

// confirm runs a world that did not end once more, which tells the step.
func (w *worker) confirm(seed uint64) *sim.Result {
	res, _ := NewSession(w.NewRunner).Run(seed, w.config(seed))
	if !Hangs(&res) {
		res.Verdict, res.Property = sim.InternalError, Nondeterminism
		res.Evidence = []string{"the first run has a step that does not end", "the second run ends"}
	}
	return &res
}
