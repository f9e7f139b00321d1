// Package bench measures what outages cost the callers of a client.
//
// The checks of package sim hold a client to the limits that it declares, and cannot say whether those are good. [Run]
// can: it simulates one ordinary workload under each of a few outages, and counts what the callers got. The figures are
// in simulated time and come from fixed seeds, so they are the same on every machine.
//
// In every run, two clients with their default options and eight callers each contend for eight keys on three nodes.
// A message takes 1 to 10 ms. A caller thinks for up to 500 ms, waits 1 or 5 s for a lock, and holds it for up to
// 200 ms. Leases last 10 s, and a few seconds more where acquires of one key have to be told apart. The outage begins
// after 5 s and lasts 10 s, unless it is for good, and the callers stop after 30 s.
package bench

import (
	"context"
	"encoding/gob"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"ticketing/model/rule"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/scenario"
	"ticketing/sim/property"
	"ticketing/sim/spec"
	"ticketing/sim/tool/internal/worker"
)

// The number of seeds of each outage, counting from 0.
const (
	coreSeeds = 40
	slowSeeds = 8 // for a guest or a driver
)

// Options configures [Run].
type Options struct {
	// Adapter is the client. If it comes from sweep.Isolate, a client that hangs or crashes does not take Run with it.
	Adapter *adapter.Adapter
	// Workers is the number of simulations in parallel, at least 1. It does not change the figures.
	Workers int
	// Progress, if not nil, is called at the start and after each run, by one goroutine at a time.
	Progress func(done, total uint64)
}

// A Row has the figures of one outage.
type Row struct {
	// Outage is the name of a scenario. With a seed below Runs, it names one of the runs.
	Outage string `json:"outage"`
	Figures
	// Broken lists the sorted IDs of all rules and guarantees that the client broke, and quiescence if it was still
	// busy long after the callers had stopped. Breaking them may have improved its metrics.
	Broken []string `json:"broken,omitempty"`
}

// A RunError reports a run that yields no figures, as when the client panics or the run reaches its step limit.
type RunError struct{ Result sim.Result }

// Error names the run and its failure.
func (e *RunError) Error() string {
	return fmt.Sprintf("seed %d of %s cannot be measured: %s", e.Result.Seed, e.Result.Scenario, e.Result.ID())
}

// Run returns one row for each outage. An error is that of ctx, a [*RunError], or one that wraps sweep.ErrWorker.
func Run(ctx context.Context, o Options) ([]Row, error) {
	seeds := coreSeeds
	if o.Adapter.Cost > 1 || o.Adapter.Driver != "" {
		seeds = slowSeeds
	}
	var jobs []job
	for _, s := range &scenario.Outages {
		for seed := range uint64(seeds) {
			jobs = append(jobs, job{Outage: s.Name, Seed: seed})
		}
	}
	results, err := runAll(ctx, o, jobs)
	if err != nil {
		return nil, err
	}

	rows := make([]Row, len(scenario.Outages))
	for i, m := range results {
		if m.Result.Fails() {
			return nil, &RunError{Result: m.Result}
		}
		rows[i/seeds].add(&m)
	}
	return rows, nil
}

func (r *Row) add(m *measurement) {
	r.Outage = m.Result.Scenario
	r.Figures.add(m.Figures)
	for i := range m.Result.Score.Broken.All {
		r.Broken = append(r.Broken, i.String())
	}
	for _, id := range m.Result.Violations {
		violated, _, _ := strings.Cut(id, trace.IDSeparator)
		r.Broken = append(r.Broken, violated)
	}
	slices.Sort(r.Broken)
	r.Broken = slices.Compact(r.Broken)
}

// runAll returns the measurements in the order of the jobs. It starts no job after one has failed, so they end at or
// soon after the first failure.
func runAll(ctx context.Context, o Options, jobs []job) ([]measurement, error) {
	results := make([]measurement, len(jobs))
	var mu sync.Mutex // guards the next three variables, and the calls of Progress
	started, done, failed := 0, uint64(0), false

	take := func() (i int, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if failed || started == len(jobs) {
			return 0, false
		}
		started++
		return started - 1, true
	}
	finish := func(m *measurement) {
		mu.Lock()
		defer mu.Unlock()
		failed = failed || m.Result.Fails()
		if done++; o.Progress != nil {
			o.Progress(done, uint64(len(jobs)))
		}
	}

	if o.Progress != nil {
		o.Progress(0, uint64(len(jobs)))
	}
	workers, working := errgroup.WithContext(ctx)
	for range o.Workers {
		workers.Go(func() (err error) {
			r := worker.NewRunner(o.Adapter)
			defer r.Close()
			for i, ok := take(); ok && working.Err() == nil; i, ok = take() {
				if results[i], err = jobs[i].runOn(r); err != nil {
					return err
				}
				finish(&results[i])
			}
			return context.Cause(ctx)
		})
	}
	err := workers.Wait()
	return results[:started], err
}

// A job is one run. It is a [worker.Batch], so that a worker process sends back only the figures and not the trace.
type job struct {
	Outage string
	Seed   uint64
}

// A measurement is the result of a job.
type measurement struct {
	Result  sim.Result
	Figures Figures
}

func init() {
	gob.Register(job{})
	gob.Register(measurement{})
}

// runOn runs j in the worker process of r, if it has one.
func (j job) runOn(r *worker.Runner) (measurement, error) {
	if r.UsesWorker() {
		m, crash, err := r.RunBatch(j)
		if err != nil {
			return measurement{}, err
		}
		if crash == "" {
			return m.(measurement), nil
		}
		// The process has ended. A single run finds out where, and whose fault that is.
	}
	return j.Run(r, nil).(measurement), nil
}

// Run implements [worker.Batch].
func (j job) Run(r, _ *worker.Runner) any {
	m := newMeter()
	s := sim.Spec{Scenario: j.Outage, Checks: spec.CheckContract, Known: tolerated}
	res, err := r.Run(j.Seed, sim.Config{Spec: s, Event: m.observe})
	if err != nil {
		panic(err) // The Spec is valid.
	}
	return measurement{Result: res, Figures: m.finish()}
}

// tolerated lists the violations after which a run goes on and is measured: a broken rule, and a call that hangs. It
// does not accept a busy loop or a flood, which have their own IDs and abort the run.
var tolerated = func() spec.Known {
	ids := []string{property.Quiescence}
	for _, r := range rule.Contract {
		ids = append(ids, r.ID)
	}
	return spec.KnownOf(ids...)
}()
