package main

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
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/adapter/process/drivertest"
	"ticketing/sim/simtest/long"
	"ticketing/sim/simtest/seedtest"
	"ticketing/sim/tool/session"
)

// TestMain provides four programs to the scripts: ticketsim itself; ticketbad, whose client core reports a wrong
// outcome; ticketcrash, whose core is crashingStep, and prints what $PRINT says; and ticketflaky (see flakyAdapter).
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"ticketsim": scripted(func() *adapter.Adapter { return core.Default }),
		"ticketbad": scripted(func() *adapter.Adapter {
			a := core.New(newBadCore)
			a.Build = 1 // The faulty core shares its executable with the correct one.
			a.Cost = 8  // A sweep need not repeat each finding 80 times.
			if os.Getenv(slowCore) != "" {
				a.Cost = 64 // for small batches and little shrinking
			}
			return a
		}),
		"ticketflaky": scripted(flakyAdapter),
		"ticketcrash": scripted(func() *adapter.Adapter {
			a := core.New(demuxtest.New(printingStep))
			a.StepCPU, _ = time.ParseDuration(cmp.Or(os.Getenv("STEP_CPU"), "1m"))
			return a
		}),
	})
}

// scripted returns ticketsim with the given core, adapted to tests.
//
// Whether a command lasts long enough to print progress depends on the load of the machine. So it is quiet, unless it
// is meant to last: it has --for, or $PROGRESS is set. With $PROGRESS, the first line comes at once.
//
// Shrinking uses up its budget for every failure, so the budget is small. A script that cares how far shrinking gets
// sets a larger one in $SHRINK_STEPS.
func scripted(newCore func() *adapter.Adapter) func() {
	return func() {
		if len(os.Args) > 1 && !slices.Contains(os.Args, "--for") && os.Getenv("PROGRESS") == "" {
			os.Args = slices.Insert(os.Args, 1, "--quiet")
		}
		if os.Getenv("PROGRESS") != "" {
			progressDelay = 50 * time.Millisecond
		}
		signalTimeout, session.Grace = time.Hour, time.Hour // A slow machine must not cut the shutdown short.
		a := *newCore()
		a.ShrinkSteps, _ = strconv.Atoi(cmp.Or(os.Getenv("SHRINK_STEPS"), "5000"))
		t := newTool(&a)
		if crashKind != "" || os.Getenv("SIGNAL") != "" {
			context.AfterFunc(t.ctx, func() { _ = os.WriteFile(interruptedFile, nil, 0o666) })
		}
		os.Exit(int(t.run(os.Args[1:])))
	}
}

// newBadCore returns a core that reports Busy for TimedOut. If $TEST_LEAK is set, it also leaks a slot then. If
// $TEST_OUTCOME is set, it reports NotFound for Released instead, which a history shows. If $TEST_WEAR is set, it
// is correct until its process has taken that many steps. If $TEST_ONCE is set, it is correct, but the first core of
// each process numbers its connections differently.
//
// An acquire times out in about a fifth of the runs of --scenario calm --ops 16. So a script that needs a failure
// sweeps 80 of those seeds, or uses findseed.
func newBadCore(o demux.Options) (demux.Core, error) {
	if os.Getenv("TEST_ONCE") != "" {
		firstCore.Do(func() { o.First++ })
		return demux.New(o)
	}
	if wearSteps > 0 {
		return demuxtest.New(wearOut)(o)
	}
	if os.Getenv("TEST_OUTCOME") != "" {
		return demuxtest.New(notFoundForReleased)(o)
	}
	if os.Getenv("TEST_LEAK") == "" {
		return demuxtest.New(demuxtest.BusyForTimedOut)(o)
	}
	m, err := demux.New(o)
	return &leakingCore{Machine: m}, err
}

var (
	wearSteps, _   = strconv.Atoi(os.Getenv("TEST_WEAR"))
	stepsInProcess int
	firstCore      sync.Once
)

func wearOut(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	if stepsInProcess++; stepsInProcess > wearSteps {
		return notFoundForReleased(m, now, in)
	}
	return m.Step(now, in)
}

func notFoundForReleased(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	effects := m.Step(now, in)
	for i := range effects {
		if e := &effects[i]; e.Outcome == demux.Released {
			e.Outcome = demux.NotFound
		}
	}
	return effects
}

type leakingCore struct {
	*demux.Machine
	leaks int
}

func (c *leakingCore) Step(now demux.Time, in *demux.Input) []demux.Effect {
	effects := demuxtest.BusyForTimedOut(c.Machine, now, in)
	if slices.ContainsFunc(effects, func(e demux.Effect) bool { return e.Outcome == demux.Busy }) {
		c.leaks++
	}
	return effects
}

func (c *leakingCore) FindLeak() *demux.Leak {
	if c.leaks == 0 {
		return nil
	}
	return &demux.Leak{Problem: "a slot is lost"}
}

func (c *leakingCore) CopyFrom(src demux.Core) {
	c.Machine.CopyFrom(src.(*leakingCore).Machine)
	c.leaks = src.(*leakingCore).leaks
}

func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

func TestSlowScripts(t *testing.T) {
	long.Only(t)
	runScripts(t, "testdata/script/slow")
}

func runScripts(t *testing.T, dir string) {
	commands := map[string]func(*testscript.TestScript, bool, []string){
		"exits": exits, "findseed": findSeed, "compile": compileDriver,
	}
	// The scripts run as if in the root of the module, where commands start with go run.
	setup := func(env *testscript.Env) error {
		if cache, err := os.UserCacheDir(); err == nil { // It has the preload library, which takes seconds to compile.
			env.Setenv("XDG_CACHE_HOME", cache)
		}
		// Otherwise even the shortest sweep starts a worker process for each CPU.
		env.Setenv("GOMAXPROCS", "1")
		env.Values[testKey] = env.T()
		env.Setenv("HANG", long.N("flood", "spin")) // A driver that spins takes seconds to detect.
		return os.MkdirAll(filepath.Join(env.WorkDir, "cmd/ticketsim"), 0o777)
	}
	testscript.Run(t, testscript.Params{Dir: dir, Cmds: commands, Setup: setup})
}

// testKey is the key under which a script finds its test.
const testKey = "test"

// compileDriver builds NAME from NAME.c, or skips the rest of the script if drivers cannot run here: compile NAME
func compileDriver(ts *testscript.TestScript, _ bool, args []string) {
	drivertest.Need(ts.Value(testKey).(testing.TB))
	program := ts.MkAbs(args[0])
	if output, err := drivertest.CC("-pthread", "-o", program, program+".c").CombinedOutput(); err != nil {
		ts.Fatalf("%v: %s", err, output)
	}
}

// exits runs a program and checks its exit status: exits STATUS PROGRAM ARGUMENTS...
func exits(ts *testscript.TestScript, _ bool, args []string) {
	if got := strconv.Itoa(exitStatus(ts, args[1:])); got != args[0] {
		ts.Fatalf("exit status %s, want %s", got, args[0])
	}
}

// exitStatus runs a command line and returns its exit status.
func exitStatus(ts *testscript.TestScript, command []string) int {
	err := ts.Exec(command[0], command[1:]...)
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return failed.ExitCode()
	}
	ts.Check(err)
	return 0
}

// findSeed appends one seed after another to a command until its output matches: findseed PATTERN PROGRAM ARGUMENTS...
// It sets $SEED to that seed, and $SEEDS to the range that contains only that seed. At least a tenth of all seeds
// should match, because each attempt starts a process.
func findSeed(ts *testscript.TestScript, _ bool, args []string) {
	pattern, err := regexp.Compile("(?m)" + args[0])
	ts.Check(err)
	seed := seedtest.Find(scriptT{ts: ts}, 300, "prints a match for "+args[0], func(seed uint64) bool {
		exitStatus(ts, append(slices.Clone(args[1:]), fmt.Sprint(seed)))
		return pattern.MatchString(ts.ReadFile("stdout"))
	})
	ts.Setenv("SEED", fmt.Sprint(seed))
	ts.Setenv("SEEDS", fmt.Sprintf("%d..%d", seed, seed+1))
}

// A scriptT lets [seedtest.Find] fail a script at its current line.
type scriptT struct {
	testing.TB
	ts *testscript.TestScript
}

func (scriptT) Helper() {}

func (t scriptT) Fatalf(format string, args ...any) { t.ts.Fatalf(format, args...) }
