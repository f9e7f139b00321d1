// Package bench measures how outages affect a client's callers.
//
// Package sim checks that a client stays within its declared limits, but not whether those limits are well chosen. To
// help evaluate the limits, [Run] simulates a typical workload under several outages and measures what callers
// experience. Simulated time and fixed seeds make the metrics the same on every machine.
//
// Unless [Options.Spec] says otherwise, every run has three nodes, eight keys and two clients. Each client serves eight
// callers. Messages take 1 to 10 ms. The outage starts at 5 s and lasts 10 s, unless it is permanent. Callers stop at
// 30 s.
//
// Each caller idles for up to 500 ms, requests a lock with a maximum wait of either 1 s or 5 s, and holds the lock for
// up to 200 ms. Leases last 10 s. The simulator may add a few seconds to a lease so that it can distinguish acquires
// for the same key.
package bench

import (
	"context"
	"encoding/gob"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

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

// Number of seeds to run per outage, starting at seed 0.
const (
	coreSeeds = 40
	slowSeeds = 8 // for a guest or a driver
)

// Options configures [Run].
type Options struct {
	// Adapter is the client to measure. Wrap it with session.Isolate to protect Run from client hangs and crashes.
	Adapter *adapter.Adapter
	// Spec sets the client's options, and the sizes and times of the workload. Options that it does not list have their
	// defaults. Its Scenario and Checks are ignored.
	Spec spec.Spec
	// Workers is the number of concurrent simulations and must be at least 1. It does not affect the metrics.
	Workers int
	// Progress, if not nil, is called at the start and after each run. It is never called concurrently.
	Progress func(done, total uint64)
}

// A Row holds the metrics for one outage.
type Row struct {
	// Outage is the scenario name. To reproduce one of the runs, use this scenario with a seed less than Runs.
	Outage string `json:"outage"`
	Metrics
	// Broken lists the IDs of the rules and guarantees that the client violated, in sorted order. It includes
	// "quiescence" if the client was still busy long after the callers stopped. Treat the metrics with caution if
	// Broken is not empty, because a client can score better by breaking the rules.
	Broken []string `json:"broken,omitempty"`
}

// A RunError reports a run that could not be measured, for example because the client panicked or the run hit its step
// limit.
type RunError struct{ Result sim.Result }

// Error names the run and its failure.
func (e *RunError) Error() string {
	return fmt.Sprintf("seed %d of %s cannot be measured: %s", e.Result.Seed, e.Result.Scenario, e.Result.ID())
}

// Run runs the benchmark and returns one row for each outage that the cluster has enough nodes for. It can fail with
// the context's error, a [*RunError], or an error wrapping session.ErrWorker or a host.Limit.
func Run(ctx context.Context, o Options) ([]Row, error) {
	seeds := coreSeeds
	if o.Adapter.Cost > 1 || o.Adapter.Driver != "" {
		seeds = slowSeeds
	}
	var jobs []job
	for _, s := range &scenario.Outages {
		if o.Spec.Nodes != 0 && o.Spec.Nodes < s.Nodes {
			continue
		}
		for seed := range uint64(seeds) {
			jobs = append(jobs, job{Spec: scenario.With(o.Spec, s.Name), Seed: seed})
		}
	}
	results, err := runAll(ctx, o, jobs)
	if err != nil {
		return nil, err
	}

	rows := make([]Row, len(jobs)/seeds)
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
	r.Metrics.add(m.Metrics)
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

// runAll runs the jobs and returns their measurements in order. Once a job fails, no new jobs start, so measurements
// after the first failure may be zero.
func runAll(ctx context.Context, o Options, jobs []job) ([]measurement, error) {
	results := make([]measurement, len(jobs))
	var started atomic.Int64
	var failed atomic.Bool

	var mu sync.Mutex // guards done and serializes calls to Progress
	var done uint64
	progress := func(finished uint64) {
		mu.Lock()
		defer mu.Unlock()
		if done += finished; o.Progress != nil {
			o.Progress(done, uint64(len(jobs)))
		}
	}
	progress(0)

	workers, working := errgroup.WithContext(ctx)
	for range o.Workers {
		workers.Go(func() (err error) {
			r := worker.NewRunner(o.Adapter)
			defer r.Close()
			for working.Err() == nil && !failed.Load() {
				i := int(started.Add(1)) - 1
				if i >= len(jobs) {
					break
				}
				if results[i], err = jobs[i].runOn(r); err != nil {
					return fmt.Errorf("%w (in seed %d of %s)", err, jobs[i].Seed, jobs[i].Spec.Scenario)
				}
				if results[i].Result.Fails() {
					failed.Store(true)
				}
				progress(1)
			}
			return context.Cause(ctx)
		})
	}
	return results, workers.Wait()
}

// A job is a single run. It implements [worker.Batch] so that the worker process sends back just the metrics rather
// than the whole trace.
type job struct {
	Spec spec.Spec
	Seed uint64
}

// A measurement is the result of a job.
type measurement struct {
	Result  sim.Result
	Metrics Metrics
}

func init() {
	gob.Register(job{})
	gob.Register(measurement{})
}

// runOn runs j on r, using r's worker process if it has one.
func (j job) runOn(r *worker.Runner) (measurement, error) {
	if !r.UsesWorker() {
		return j.measure(r)
	}
	m, crash, err := r.RunBatch(j)
	if err != nil {
		return measurement{}, err
	}
	if crash == nil {
		return m.(measurement), nil
	}

	res, err := r.Run(j.Seed, j.config()) // Run locates the crash, and assigns the blame.
	if err == nil && !res.Fails() {
		err = fmt.Errorf("%w, but not during a rerun: %s", worker.ErrProcess, strings.Join(crash.Evidence, "; "))
	}
	return measurement{Result: res}, err
}

// Run implements [worker.Batch].
func (j job) Run(r, _ *worker.Runner) (any, error) { return j.measure(r) }

func (j job) config() sim.Config {
	c := sim.Config{Spec: j.Spec, Known: tolerated}
	c.Checks = spec.CheckContract
	return c
}

func (j job) measure(r *worker.Runner) (measurement, error) {
	m, c := newMeter(), j.config()
	c.Event = m.observe
	res, err := r.Run(j.Seed, c)
	return measurement{Result: res, Metrics: m.finish()}, err
}

// tolerated lists the violations that a benchmark run allows: broken contract rules and calls that never return. Other
// failures, such as a busy loop or a flood of client output, abort the run.
var tolerated = func() spec.Known {
	ids := []string{property.Quiescence}
	for _, r := range rule.Contract {
		ids = append(ids, r.ID)
	}
	return spec.KnownOf(ids...)
}()
