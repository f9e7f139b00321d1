package mutants

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"sync"

	"ticketing/checker/invariant"
	"ticketing/sim"

	"golang.org/x/exp/stats"
)

// Options select the mutants and bound the effort spent on each. All numbers must be positive.
type Options struct {
	Dir     string // directory of patches; empty selects the built-in ones
	Only    string // path.Match pattern for patch names or, with Generic, function names
	Generic bool   // run generic mutants instead of patches
	Ranges  int    // number of disjoint seed ranges to sweep for each mutant
	Seeds   int    // maximum number of seeds per range; fewer for a slow client
	Jobs    int    // number of mutants to run in parallel

	// Reproduce runs the command that a sweep prints for the kill in the first range. Unless it shows the same failure,
	// the outcome is NotRun.
	Reproduce bool

	Client string  // if not empty, selects the mutants of this client
	Labels []Label // if not empty, selects the mutants with these labels

	// Checks, if not zero, are the only checks that may kill a mutant, and no tests are run. Mutants that are left to
	// tests are then omitted, unless their label names an invariant.
	Checks sim.Checks

	// Explore selects the mutants that name a scope, and runs only the model checker, on that scope. If the label
	// names an invariant, the others and the reference model are off. Ranges, Seeds and Reproduce do not apply, and
	// Checks must be zero.
	Explore bool
}

// selects reports whether to run a mutant whose name matches. The others are still compiled, so that different
// selections share the go command's build cache.
func (o *Options) selects(m *Mutant) bool {
	return (o.Client == "" || o.Client == m.client) &&
		(!o.Explore || m.scope != "") &&
		(len(o.Labels) == 0 || slices.Contains(o.Labels, m.Label)) &&
		(o.Checks == 0 || !m.skipSweep || m.Invariant != "")
}

// ShouldSurvive reports whether killing m would be a false alarm. Only the reference model may object to a policy.
func (o *Options) ShouldSurvive(m *Mutant) bool {
	return m.Label == Policy && !o.Checks.Has(sim.CheckReference)
}

// survivorShare divides the seeds of a mutant that should survive, because its sweep does not end early.
const survivorShare = 100

// An Outcome says whether a mutant was killed, and by what.
type Outcome int

// The outcomes, ordered by how much attention they need.
const (
	NotRun          Outcome = iota // see Result.Err
	Survived                       // nothing failed
	KilledBySweep                  // a seed failed in every range
	KilledByTest                   // go test failed
	KilledByExplore                // the model checker found a counterexample
)

// A Result is the outcome of one mutant and the effort that it took.
type Result struct {
	*Mutant
	Outcome Outcome
	Err     error // why the outcome is NotRun

	Kill Kill   // with KilledBySweep, the failure in the first range; with KilledByExplore, the violation
	Test string // with KilledByTest, the package and, unless the test binary crashed, the test that failed

	Seeds Cost // seeds swept per range
	CPU   Cost // CPU seconds per range
}

// A Cost summarizes one measurement over the seed ranges. It is zero if no sweep was run.
type Cost struct{ Median, Max float64 }

func costOf(values []float64) Cost {
	return Cost{Median: stats.Median(values), Max: slices.Max(values)}
}

// A Job is a seed range or a scope for the worker, which takes it as JSON in its only argument.
type Job struct {
	Scope string        // if not empty, the scope to model-check; Client must be the core
	Only  invariant.Set // with Scope, the invariants to check; empty selects all checks

	Client   string
	Guest    string // the client's WebAssembly file; empty for the core
	Scenario string // empty selects the default
	Checks   sim.Checks
	First    uint64 // first seed
	Count    int    // number of seeds, to be divided by the cost of the client
}

// A Kill is the first failing simulation in a seed range or a scope, if any. The worker prints it as JSON.
type Kill struct {
	Property  string // ID of the violated property, or empty if all seeds passed
	Signature string // see [sim.Result.Signature]; empty if the mutant crashes the program before any seed
	sim.Spec         // valid with Signature
	Seed      uint64 // valid with Signature
	Seeds     int    // number of seeds run, including the failing one; without Signature, the size of the range

	Broken invariant.Set // all invariants that the simulation violated
	Steps  int64         // for a scope, the length of the counterexample
}

// rangeStride is the distance between the first seeds of consecutive ranges.
const rangeStride = 1 << 40

// Run tries to kill each selected mutant and passes its result to report, together with the total number of results to
// expect. The calls to report are serialized, in no particular order. Generic mutants that do not compile are skipped.
//
// Run needs git, the go command, and a working directory inside this module. It returns an error if a patch does not
// apply, the module does not build, or ctx ends. A surviving mutant is not an error.
func Run(ctx context.Context, o Options, report func(r Result, total int)) error {
	m, err := openModule(ctx)
	if err != nil {
		return err
	}
	var all []*Mutant
	if o.Generic {
		all, err = m.generic(o.Only)
	} else {
		all, err = m.loadPatches(cmp.Or(o.Dir, filepath.Join(m.root, packageDir, "patches")), o.Only)
	}
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, o.selects) {
		return nil
	}

	dir, err := os.MkdirTemp("", "mutants")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	p, err := m.build(ctx, dir, all)
	if err != nil {
		return err
	}

	ids := make(chan int, len(all))
	for id := 1; id <= len(all); id++ {
		if o.selects(all[id-1]) && (!o.Generic || p.compileErrors[id] == "") {
			ids <- id
		}
	}
	close(ids)
	total := len(ids)

	var reporting sync.Mutex
	var jobs sync.WaitGroup
	for range min(o.Jobs, total) {
		jobs.Go(func() {
			for id := range ids {
				r := Result{Mutant: all[id-1]}
				r.Err = p.try(ctx, id, &r, o)
				if ctx.Err() != nil {
					return
				}

				reporting.Lock()
				report(r, total)
				reporting.Unlock()
			}
		})
	}
	jobs.Wait()
	return ctx.Err()
}

// try fills in the result of one mutant. A failure counts as a kill only if it disappears without the mutant.
func (p *program) try(ctx context.Context, id int, r *Result, o Options) (err error) {
	if message := p.compileErrors[id]; message != "" {
		return errors.New(message)
	}
	mutated := p
	if r.files != nil {
		if mutated, err = p.buildSeparately(ctx, r.Mutant); err != nil {
			return err
		}
		defer os.RemoveAll(mutated.dir)
	}

	if o.Explore {
		r.Outcome, err = p.tryScope(ctx, mutated, id, r)
		return err
	}
	if !r.skipSweep || o.Checks != 0 {
		if r.Outcome, err = p.trySweeps(ctx, mutated, id, r, o); r.Outcome != Survived || o.Checks != 0 {
			return err
		}
	}

	for _, pkg := range r.tests {
		// A mutant may need a particular goroutine schedule, so the tests get several attempts.
		test, failed, err := mutated.test(ctx, id, pkg, "-test.count=5")
		if err != nil {
			return err
		}
		if !failed {
			continue
		}
		if err := p.checkTestPasses(ctx, pkg, test); err != nil {
			return err
		}
		r.Outcome = KilledByTest
		r.Test = pkg + " " + cmp.Or(test, "crashed")
		return nil
	}

	r.Outcome = Survived
	return nil
}

// trySweeps sweeps one seed range after another until the mutant survives one, and records the effort in r.
func (p *program) trySweeps(ctx context.Context, mutated *program, id int, r *Result, o Options) (Outcome, error) {
	if o.ShouldSurvive(r.Mutant) {
		o.Ranges = 1
		o.Seeds = max(1, o.Seeds/survivorShare)
	}

	var seeds, cpu []float64
	job := Job{Client: r.client, Scenario: r.scenario, Checks: o.Checks, Count: o.Seeds}
	for i := range o.Ranges {
		job.First = uint64(i) * rangeStride
		kill, seconds, err := mutated.runWorker(ctx, id, job)
		if err != nil {
			return NotRun, err
		}

		seeds = append(seeds, float64(kill.Seeds))
		cpu = append(cpu, seconds)
		r.Seeds = costOf(seeds)
		r.CPU = costOf(cpu)
		if kill.Property == "" {
			return Survived, nil
		}
		if err := p.checkSeedPasses(ctx, job, kill); err != nil {
			return NotRun, err
		}
		r.Kill = cmp.Or(r.Kill, kill)
	}

	if o.Reproduce {
		if err := mutated.reproduce(ctx, id, r.Kill); err != nil {
			return NotRun, err
		}
	}
	return KilledBySweep, nil
}

// tryScope model-checks the scope of a mutant. It returns an error if the scope also fails without the mutant.
func (p *program) tryScope(ctx context.Context, mutated *program, id int, r *Result) (Outcome, error) {
	if r.client != coreClient {
		return NotRun, errors.New("only the core can be model-checked")
	}
	job := Job{Client: coreClient, Scope: r.scope, Only: invariant.SetOf(r.Invariant)}
	kill, seconds, err := mutated.runWorker(ctx, id, job)
	if err != nil {
		return NotRun, err
	}
	r.CPU = costOf([]float64{seconds})
	if kill.Property == "" {
		return Survived, nil
	}

	job.Only = 0 // one search with all checks serves all mutants of the scope
	err = p.once(fmt.Sprint(job), func() error {
		control, _, err := p.runWorker(ctx, noMutant, job)
		if control.Property != "" {
			return fmt.Errorf("scope %s violates %s without the mutant", job.Scope, control.Property)
		}
		return err
	})
	if err != nil {
		return NotRun, err
	}
	r.Kill = kill
	return KilledByExplore, nil
}

// checkSeedPasses returns an error if the simulation of k also fails without a mutant.
func (p *program) checkSeedPasses(ctx context.Context, job Job, k Kill) error {
	job.Scenario = k.Scenario
	job.First = k.Seed
	job.Count = 1
	return p.once(fmt.Sprint(job), func() error {
		control, _, err := p.runWorker(ctx, noMutant, job)
		if control.Property != "" {
			return fmt.Errorf("seed %d of %s violates %s without the mutant", k.Seed, k.Scenario, control.Property)
		}
		return err
	})
}

// checkTestPasses returns an error if a test also fails without a mutant. An empty name stands for all tests of pkg.
func (p *program) checkTestPasses(ctx context.Context, pkg, test string) error {
	filter := "-test.run=^" + cmp.Or(test, ".*") + "$"
	return p.once(pkg+filter, func() error {
		_, failed, err := p.test(ctx, noMutant, pkg, filter)
		if failed {
			return fmt.Errorf("go test %s %s fails without the mutant", pkg, filter)
		}
		return err
	})
}

// runWorker runs the worker with one mutant enabled.
func (p *program) runWorker(ctx context.Context, id int, job Job) (kill Kill, cpuSeconds float64, err error) {
	if job.Client != coreClient {
		if job.Guest, err = p.guest(ctx, job.Client); err != nil {
			return kill, 0, err
		}
	}

	arg, _ := json.Marshal(job) // no field can fail
	c := p.command(ctx, id, p.worker(), string(arg))
	c.Env = append(c.Env, "GOMAXPROCS=1")
	out, err := c.Output()
	if c.ProcessState == nil {
		return kill, 0, err
	}

	kill.Seeds = job.Count
	exit, failed := errors.AsType[*exec.ExitError](err)
	switch {
	case failed && exit.ExitCode() == 1:
		err = fmt.Errorf("worker: %s", exit.Stderr)
	case failed:
		kill.Property = sim.Crash
		err = nil
	case len(out) > 0:
		err = json.Unmarshal(out, &kill)
	}
	return kill, (c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Seconds(), err
}

// testFailure matches the line with which a test binary reports a failed test or a crash.
var testFailure = regexp.MustCompile(`(?m)^(?:--- FAIL: (\S+)|panic: |fatal error: )`)

// test runs the tests of pkg until one fails, and returns its name. The name is empty if the test binary crashed.
func (p *program) test(ctx context.Context, id int, pkg, flag string) (name string, failed bool, err error) {
	binary := p.path(pkg + ".test")
	err = p.once(binary, func() error { return p.goBuild(ctx, "test", "-c", "-vet=off", "-o", binary, pkg) })
	if err != nil {
		return "", false, err
	}
	if _, err := os.Stat(binary); err != nil {
		return "", false, nil // the package has no tests
	}

	c := p.command(ctx, id, binary, "-test.timeout=5m", "-test.failfast", flag)
	c.Dir = filepath.Join(p.root, pkg)
	out, err := c.CombinedOutput()
	if err == nil {
		return "", false, nil
	}
	if match := testFailure.FindSubmatch(out); match != nil {
		return string(match[1]), true, nil
	}
	return "", false, fmt.Errorf("go test %s: %w: %s", pkg, err, out)
}

// once calls f the first time that it sees key, and returns the result of that call from then on.
func (p *program) once(key string, f func() error) error {
	call, _ := p.calls.LoadOrStore(key, sync.OnceValue(f))
	return call.(func() error)()
}
