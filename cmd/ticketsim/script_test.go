package main

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/sim/adapter/core"
	"ticketing/sim/sweep"
)

// TestMain provides three programs to the scripts: ticketsim itself; ticketbad, whose client core reports a wrong
// outcome; and ticketcrash, whose core is crashingStep.
func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){
		"ticketsim": main,
		"godriver":  goDriver,
		"ticketbad": func() {
			t := newTool(core.New(newBadCore))
			t.program = 1
			sweep.ShrinkSteps = 400_000
			t.chunkSeeds, _ = strconv.ParseUint(os.Getenv(smallChunks), 10, 64)
			if t.chunkSeeds > 0 {
				t.core.Cost = 64 // for small batches and little shrinking
			}
			os.Exit(int(t.run(os.Args[1:])))
		},
		"ticketcrash": func() {
			sweep.StepCPU, _ = time.ParseDuration(cmp.Or(os.Getenv("STEP_CPU"), "1m"))
			os.Exit(int(newTool(core.New(demuxtest.New(crashingStep))).run(os.Args[1:])))
		},
	})
}

// newBadCore returns a core that reports Busy for TimedOut. If $TEST_LEAK is set, it also leaks a slot then. If
// $TEST_OUTCOME is set, it reports NotFound for Released instead, which a history shows.
func newBadCore(o demux.Options) (demux.Core, error) {
	if os.Getenv("TEST_OUTCOME") != "" {
		return demuxtest.New(notFoundForReleased)(o)
	}
	if os.Getenv("TEST_LEAK") == "" {
		return demuxtest.New(demuxtest.BusyForTimedOut)(o)
	}
	m, err := demux.New(o)
	return &leakingCore{Machine: m}, err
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

func TestScripts(t *testing.T) {
	commands := map[string]func(*testscript.TestScript, bool, []string){"exits": exits}
	testscript.Run(t, testscript.Params{Dir: "testdata/script", Cmds: commands})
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
