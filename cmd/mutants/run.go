package main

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

	"golang.org/x/exp/stats"
	"golang.org/x/sync/errgroup"

	"ticketing/cmd/mutants/internal/job"
	"ticketing/sim/property"
	"ticketing/sim/simtest/long"
	"ticketing/sim/spec"
)

// selects reports whether m should be run. The caller must already have applied the --only filter.
//
// Unselected mutants are still compiled into the binary. That way, changing the selection does not change the source
// code, and the Go build cache stays valid.
func (o *options) selects(m *mutant) bool {
	switch {
	case o.Client != "" && o.Client != m.client:
		return false
	case len(o.Label) > 0 && !slices.Contains(o.Label, m.label):
		return false
	case o.Generic && m.err != nil: // Many generated changes are not valid Go.
		return false
	case o.Explore:
		return m.scope != ""
	case o.checks != nil: // Sweep every mutant that breaks an invariant, even if it normally skips the sweep.
		return m.label != labelLegal && (!m.skipSweep || m.invariant != "")
	}
	return true
}

// An outcome records whether and how a mutant was killed.
type outcome int

const (
	notRun          outcome = iota // see result.problem
	survived                       // nothing failed
	knownSurvivor                  // listed in survivors.txt, so not run
	passed                         // a legal variant that passed every seed
	killedBySweep                  // a seed failed in every range
	killedByTest                   // go test failed
	killedByExplore                // the model checker found a counterexample
)

// A result holds one mutant's outcome and the cost of testing it.
type result struct {
	*mutant
	outcome outcome
	problem error // why the outcome is notRun

	kill job.Kill // the first range's failure (killedBySweep) or the model checker's violation (killedByExplore)
	test string   // for killedByTest, the package followed by the failing test's name or "crashed"

	seeds cost // seeds swept per range
	cpu   cost // CPU seconds per range
}

// A cost summarizes one measurement over the seed ranges. It is zero if no sweep was run.
type cost struct{ median, max float64 }

func costOf(values []float64) cost {
	return cost{median: stats.Median(values), max: slices.Max(values)}
}

// rangeStride is the distance between the first seeds of consecutive ranges.
const rangeStride = 1 << 40

// withProgram loads and builds the mutants, then calls use with the program and the selected mutants, keyed by ID.
func (m module) withProgram(ctx context.Context, o *options, use func(p *program, selected map[int]*mutant)) error {
	all, err := m.load(o)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(all, o.selects) {
		return errNoMutant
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

	selected := map[int]*mutant{}
	for i, x := range all {
		if o.selects(x) {
			selected[i+1] = x
		}
	}
	use(p, selected)
	return ctx.Err()
}

// run tests each selected mutant and passes the result to the report callback, along with the total number of selected
// mutants. Results are reported one at a time, in no particular order.
//
// run returns an error if the build fails or ctx is done. A mutant that survives or no longer applies is not an error.
func (m module) run(ctx context.Context, o *options, report func(r result, total int)) error {
	return m.withProgram(ctx, o, func(p *program, selected map[int]*mutant) {
		var reporting sync.Mutex
		var jobs errgroup.Group
		jobs.SetLimit(o.Jobs)
		for id, x := range selected {
			jobs.Go(func() error {
				r := result{mutant: x}
				r.outcome, r.problem = p.try(ctx, id, &r, o)

				reporting.Lock()
				defer reporting.Unlock()
				if ctx.Err() == nil {
					report(r, len(selected))
				}
				return nil
			})
		}
		_ = jobs.Wait() // No job returns an error.
	})
}

// try tests one mutant, records the details in r, and returns the outcome. A test failure counts as a kill only if the
// same test passes on the unmutated code.
func (p *program) try(ctx context.Context, id int, r *result, o *options) (outcome, error) {
	mutated, err := p.programOf(ctx, r.mutant)
	if err != nil {
		return notRun, err
	}
	if mutated != p {
		defer os.RemoveAll(mutated.dir)
	}

	switch {
	case r.known:
		return knownSurvivor, nil
	case o.Explore:
		return p.tryScope(ctx, mutated, id, r)
	case o.checks != nil:
		return p.trySweeps(ctx, mutated, id, r, o)
	case r.label == labelLegal || !r.skipSweep:
		if swept, err := p.trySweeps(ctx, mutated, id, r, o); swept != survived {
			return swept, err
		}
	}
	if r.label == labelLegal {
		return passed, nil
	}
	return p.tryTests(ctx, mutated, id, r)
}

// tryTests tests each package in r.tests, stopping at the first failure.
func (p *program) tryTests(ctx context.Context, mutated *program, id int, r *result) (outcome, error) {
	for _, pkg := range r.tests {
		// Repeat the tests, because some mutants fail only under a particular goroutine schedule.
		test, failed, err := mutated.test(ctx, id, pkg, "-test.count=5")
		if err != nil {
			return notRun, err
		}
		if !failed {
			continue
		}
		if err := p.checkTestPasses(ctx, pkg, test); err != nil {
			return notRun, err
		}
		r.test = pkg + " " + cmp.Or(test, "crashed")
		return killedByTest, nil
	}
	return survived, nil
}

// trySweeps tests a mutant on several seed ranges and records the seed counts and CPU times in r. The mutant counts as
// killed only if every range contains a failing seed.
func (p *program) trySweeps(ctx context.Context, mutated *program, id int, r *result, o *options) (outcome, error) {
	j := job.Job{Scenario: r.scenario, Count: o.Seeds}
	if err := j.Set("client", r.client); err != nil {
		return notRun, err
	}
	if o.checks != nil {
		j.Checks = *o.checks
		j.ChecksOnly = true
	} else if r.label == labelLegal { // Most legal variants deviate from our policy.
		j.Checks = cmp.Or(r.checks, spec.CheckLinearizability|spec.CheckContract)
	}

	var seeds, cpu []float64
	for i := range o.Ranges {
		j.First = uint64(i) * rangeStride
		kill, seconds, err := mutated.runWorker(ctx, id, j)
		if err != nil {
			return notRun, err
		}

		seeds = append(seeds, float64(kill.Seeds))
		cpu = append(cpu, seconds)
		r.seeds = costOf(seeds)
		r.cpu = costOf(cpu)
		if kill.Property == "" {
			return survived, nil
		}
		control := j
		control.Scenario, control.First, control.Count = kill.Scenario, kill.Seed, 1
		if err := p.checkPasses(ctx, control); err != nil {
			return notRun, fmt.Errorf("%w: %s", err, commandOf(kill))
		}
		r.kill = cmp.Or(r.kill, kill)
	}

	if o.Reproduce {
		if err := mutated.reproduce(ctx, id, r.kill); err != nil {
			return notRun, err
		}
	}
	return killedBySweep, nil
}

// tryScope runs the model checker on a mutant, using the scope from the mutant's header. If the mutant's label names an
// invariant that the model checker can verify, we disable all other invariants.
func (p *program) tryScope(ctx context.Context, mutated *program, id int, r *result) (outcome, error) {
	if r.client != spec.Core {
		return notRun, errors.New("only the core can be model-checked")
	}
	j := job.Job{Scenario: r.scope, Explore: true}
	labeled := spec.Checks(r.verifiable())
	for _, j.Checks = range slices.Compact([]spec.Checks{labeled, cmp.Or(r.checks, labeled)}) {
		kill, seconds, err := mutated.runWorker(ctx, id, j)
		if err != nil {
			return notRun, err
		}
		r.cpu = costOf([]float64{seconds})
		if kill.Property == "" {
			return survived, nil
		}
		kill.Broken |= r.kill.Broken
		r.kill = kill
	}

	j.Checks = 0 // Enable all checks, so that mutants with the same scope can share one control run.
	if err := p.checkPasses(ctx, j); err != nil {
		return notRun, err
	}
	return killedByExplore, nil
}

// checkPasses returns an error if j fails without a mutant.
func (p *program) checkPasses(ctx context.Context, j job.Job) error {
	return p.once(fmt.Sprint(j), func() error {
		control, _, err := p.runWorker(ctx, noMutant, j)
		if control.Property != "" {
			return fmt.Errorf("%s violates %s without the mutant", j.Label(), control.Property)
		}
		return err
	})
}

// checkTestPasses returns an error if test fails on the unmutated code. If test is empty, it runs all tests in pkg.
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
func (p *program) runWorker(ctx context.Context, id int, j job.Job) (kill job.Kill, cpuSeconds float64, err error) {
	if j.Client != "" {
		if j.Guest, err = p.guest(ctx, j.Client); err != nil {
			return kill, 0, err
		}
	}

	arg, _ := json.Marshal(j) // a Job always marshals
	c := p.command(ctx, id, p.worker(), string(arg))
	c.Env = append(c.Env, "GOMAXPROCS=1")
	out, err := c.Output()
	if c.ProcessState == nil {
		return kill, 0, err
	}

	kill.Seeds = j.Count
	exit, failed := errors.AsType[*exec.ExitError](err)
	switch {
	case failed && exit.ExitCode() == 1:
		err = fmt.Errorf("worker: %s", exit.Stderr)
	case failed:
		kill.Property = property.Crash
		err = nil
	case len(out) > 0:
		err = json.Unmarshal(out, &kill)
	}
	return kill, (c.ProcessState.UserTime() + c.ProcessState.SystemTime()).Seconds(), err
}

// testFailure matches a failed test or a crash in a test binary's output.
var testFailure = regexp.MustCompile(`(?m)^(?:--- FAIL: (\S+)|panic: |fatal error: )`)

// test runs pkg's tests and returns the name of the first one that fails. The name is empty if the test binary crashed.
func (p *program) test(ctx context.Context, id int, pkg, flag string) (name string, failed bool, err error) {
	binary := p.file(pkg + ".test")
	err = p.once(binary, func() error { return p.goBuild(ctx, "test", "-c", "-vet=off", "-o", binary, pkg) })
	if err != nil {
		return "", false, err
	}
	if _, err := os.Stat(binary); err != nil {
		return "", false, nil // the package has no tests
	}

	c := p.command(ctx, id, binary, "-test.timeout=5m", "-test.failfast", flag)
	c.Dir = filepath.Join(p.root, pkg)
	c.Env = append(c.Env, long.Env+"=1") // some mutants fail only after many iterations
	out, err := c.CombinedOutput()
	if err == nil {
		return "", false, nil
	}
	if match := testFailure.FindSubmatch(out); match != nil {
		return string(match[1]), true, nil
	}
	return "", false, fmt.Errorf("go test %s: %w: %s", pkg, err, out)
}

// once calls f at most once per key and returns the cached result.
func (p *program) once(key string, f func() error) error {
	call, _ := p.calls.LoadOrStore(key, sync.OnceValue(f))
	return call.(func() error)()
}
