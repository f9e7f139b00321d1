package mutants

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Options say which bugs are planted, and how long each is searched.
type Options struct {
	Dir     string // of the patches; empty: those of this package
	Only    string // a valid pattern of path.Match for the names of patches; with Generic for those of functions
	Generic bool   // generic mutants instead of patches
	Ranges  int    // disjoint ranges of seeds in which each bug is searched
	Seeds   int    // at most, in one range
	Jobs    int    // bugs at a time
}

// Result is what became of one bug.
type Result struct {
	*Mutant
	Detection           // the median over the ranges, by the number of worlds
	Worst     Detection // the range that took most worlds
	Killed    bool      // in every range
	Err       error     // the bug could not be tried
}

// Detection is a world that notices a bug, or a search that ended without one.
type Detection struct {
	Seeds    int // that were run
	CPU      time.Duration
	Property string // that was violated, or the test that failed
	Names    string // the rule that the page of this world names, or -
	Scenario string
	Seed     uint64
}

// rangeStride is the distance between the first seeds of two ranges.
const rangeStride = 1 << 40

// Run plants bugs, searches for each, and reports the results in the order of the bugs. total is the number of bugs;
// generic mutants that do not compile are not reported.
func Run(ctx context.Context, o Options, report func(r Result, total int)) error {
	m, err := openModule(ctx)
	if err != nil {
		return err
	}
	var all []*Mutant
	if o.Generic {
		all, err = generic(m, o.Only)
	} else {
		all, err = loadPatches(m, cmp.Or(o.Dir, filepath.Join(m.root, Dir, "patches")), o.Only)
	}
	if err != nil || len(all) == 0 {
		return err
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
	results := make([]chan Result, len(all))
	running := make(chan bool, o.Jobs)
	for i := range all {
		results[i] = make(chan Result, 1)
	}
	go func() {
		for i, mutant := range all {
			running <- true
			go func() {
				results[i] <- p.try(ctx, i+1, mutant, o)
				<-running
			}()
		}
	}()
	for i := range all {
		r := <-results[i]
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if !o.Generic || p.invalid[i+1] == "" {
			report(r, len(all))
		}
	}
	return nil
}

// try searches for one bug in all ranges.
func (p *program) try(ctx context.Context, bug int, m *Mutant, o Options) Result {
	r := Result{Mutant: m}
	if why := p.invalid[bug]; why != "" {
		r.Err = errors.New(why)
		return r
	}
	planted := p
	if m.files != nil {
		if planted, r.Err = p.alone(ctx, m); r.Err != nil {
			return r
		}
		defer os.RemoveAll(planted.dir)
	}
	if m.tests != nil {
		r.Detection, r.Killed, r.Err = planted.test(ctx, bug, m.tests)
		return r
	}
	var all []Detection
	for k := range o.Ranges {
		d, found, err := planted.search(ctx, bug, uint64(k)*rangeStride, o.Seeds, m.scenario)
		if err != nil || !found {
			r.Detection, r.Err = d, err
			return r
		}
		// The same world must pass without the bug.
		other, found, err := p.search(ctx, 0, d.Seed, 1, d.Scenario)
		if found {
			err = fmt.Errorf("seed %d of %s violates %s without the bug", d.Seed, d.Scenario, other.Property)
		}
		if err != nil {
			r.Err = err
			return r
		}
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b Detection) int { return cmp.Compare(a.Seeds, b.Seeds) })
	r.Detection, r.Worst, r.Killed = all[len(all)/2], all[len(all)-1], true
	return r
}

// search runs the worker with a bug. A worker that crashes notices the bug, too.
func (p *program) search(ctx context.Context, bug int, seed uint64, worlds int, scenario string) (
	d Detection, found bool, err error) {
	c := p.command(ctx, bug, p.worker(), strconv.FormatUint(seed, 10), strconv.Itoa(worlds), scenario)
	c.Env = append(c.Env, "GOMAXPROCS=1")
	out, err := c.Output()
	if s := c.ProcessState; s != nil {
		d.Seeds, d.CPU = worlds, s.UserTime()+s.SystemTime()
	}
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit) && exit.ExitCode() != 1 && ctx.Err() == nil:
		d.Property = "crash"
	case exit != nil:
		return d, false, fmt.Errorf("%w: %s", err, exit.Stderr)
	case err != nil:
		return d, false, err
	case len(out) == 0:
		return d, false, nil
	default:
		_, err = fmt.Sscan(string(out), &d.Seeds, &d.Seed, &d.Scenario, &d.Property, &d.Names)
	}
	return d, true, err
}

// failedTest is a line of go test that names a test that failed, or says that the program crashed.
var failedTest = regexp.MustCompile(`(?m)^(?:--- FAIL|panic|fatal error): (\S+)`)

// test runs the tests of some packages with a bug, until one fails.
func (p *program) test(ctx context.Context, bug int, packages []string) (d Detection, found bool, err error) {
	for _, name := range packages {
		file, err := p.buildTests(ctx, name)
		if err != nil {
			return d, false, err
		}
		// Goroutines run in another order each time, and a bug can need a certain one.
		c := p.command(ctx, bug, file, "-test.timeout=5m", "-test.count=5", "-test.failfast")
		c.Dir = filepath.Join(p.root, name)
		out, err := c.CombinedOutput()
		if s := c.ProcessState; s != nil {
			d.CPU += s.UserTime() + s.SystemTime()
		}
		if test := failedTest.FindSubmatch(out); err != nil && test != nil {
			d.Property = string(test[1])
			return d, true, nil
		} else if err != nil {
			return d, false, fmt.Errorf("tests of %s: %w: %s", name, err, out)
		}
	}
	return d, false, nil
}

// buildTests builds the tests of a package, once for all bugs.
func (p *program) buildTests(ctx context.Context, name string) (file string, err error) {
	p.building.Lock()
	defer p.building.Unlock()
	file = filepath.Join(p.dir, strings.ReplaceAll(name, "/", "-")+".test")
	if _, err := os.Stat(file); err == nil {
		return file, nil
	}
	args := []string{"test", "-c", "-vet=off", "-overlay", p.overlay(), "-o", file, name}
	out, err := p.command(ctx, 0, "go", args...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("go test -c %s: %w: %s", name, err, out)
	}
	return file, err
}
