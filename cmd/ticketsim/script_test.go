package main

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/simtest/long"
)

// TestMain provides three programs to the scripts: ticketsim itself; ticketbad, whose client core reports a wrong
// outcome; and ticketcrash, whose core is crashingStep, and prints what $PRINT says.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"ticketsim": scripted(func() *adapter.Adapter { return core.Default }),
		"ticketbad": scripted(func() *adapter.Adapter {
			a := core.New(newBadCore)
			a.Build = 1 // The faulty core shares its executable with the correct one.
			switch {
			case os.Getenv(slowCore) != "":
				a.Cost = 64 // for small chunks and little shrinking
			case os.Getenv("TEST_WEAR") == "":
				a.Cost = 8 // This core is deterministic, so a sweep need not repeat each finding 86 times.
			}
			return a
		}),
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
		signalTimeout = time.Hour // A slow machine must not cut the shutdown short.
		a := *newCore()
		a.ShrinkSteps, _ = strconv.Atoi(cmp.Or(os.Getenv("SHRINK_STEPS"), "5000"))
		os.Exit(int(newTool(&a).run(os.Args[1:])))
	}
}

// newBadCore returns a core that reports Busy for TimedOut. If $TEST_LEAK is set, it also leaks a slot then. If
// $TEST_OUTCOME is set, it reports NotFound for Released instead, which a history shows. If $TEST_WEAR is set, it
// is correct until its process has taken many steps.
func newBadCore(o demux.Options) (demux.Core, error) {
	if os.Getenv("TEST_WEAR") != "" {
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

var stepsInProcess int

func wearOut(m demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
	if stepsInProcess++; stepsInProcess > 20_000 {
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

func (c *leakingCore) Leaks() int { return c.leaks }

func (c *leakingCore) Reset(o demux.Options) {
	c.Machine.Reset(o)
	c.leaks = 0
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
	commands := map[string]func(*testscript.TestScript, bool, []string){"exits": exits}
	// The scripts run as if in the root of the module, where commands start with go run.
	setup := func(env *testscript.Env) error {
		if cache, err := os.UserCacheDir(); err == nil { // It has the preload library, which takes seconds to compile.
			env.Setenv("XDG_CACHE_HOME", cache)
		}
		return os.MkdirAll(filepath.Join(env.WorkDir, "cmd/ticketsim"), 0o777)
	}
	testscript.Run(t, testscript.Params{Dir: dir, Cmds: commands, Setup: setup})
}

// exits runs a program and checks its exit status: exits STATUS PROGRAM ARGUMENTS...
func exits(ts *testscript.TestScript, _ bool, args []string) {
	status := 0
	var failed *exec.ExitError
	if err := ts.Exec(args[1], args[2:]...); errors.As(err, &failed) {
		status = failed.ExitCode()
	} else {
		ts.Check(err)
	}
	if got := strconv.Itoa(status); got != args[0] {
		ts.Fatalf("exit status %s, want %s", got, args[0])
	}
}
