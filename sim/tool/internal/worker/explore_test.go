package worker_test

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/client/demux"
	"ticketing/client/demux/demuxtest"
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/core"
	"ticketing/sim/property"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/internal/worker"
	"ticketing/sim/tool/session"
)

// exploreIsolated searches a scope in a worker process, which is the test t.
func exploreIsolated(t *testing.T, a *adapter.Adapter, o explore.Options) explore.Report {
	usual := *worker.SimulatorCPU
	*worker.SimulatorCPU = 500 * time.Millisecond // The worker process runs this line too, and then stays in Isolate.
	defer func() { *worker.SimulatorCPU = usual }()

	r := worker.NewRunner(session.Isolate(a, "-test.run=^"+t.Name()+"$"))
	defer r.Close()
	report, err := r.Explore(sim.Spec{Scenario: "handshake"}, o)
	require.NoError(t, err)
	return report
}

// The first searcher reaches the limit on states, and then waits for the second, which is blocked for good.
func TestSearchEndsAlthoughAnotherSearcherIsBlocked(t *testing.T) {
	secondIsBlocked := make(chan struct{})
	announce := sync.OnceFunc(func() { close(secondIsBlocked) })
	step := func(c demux.Core, now demux.Time, in *demux.Input) []demux.Effect {
		if isFirst := strings.Contains(string(debug.Stack()), "worker.ServeIfWorker"); !isFirst {
			announce()
			select {}
		}
		if hasSecond := runtime.GOMAXPROCS(0) > 1; hasSecond {
			<-secondIsBlocked
		}
		return c.Step(now, in)
	}

	report := exploreIsolated(t, core.New(demuxtest.New(step)), explore.Options{Workers: 2, StatesMax: 50})
	require.Equal(t, explore.LimitStates, report.Limit)
	require.Nil(t, report.Violation)
}

// refuseMemory ends the process as the Go runtime does when the operating system refuses it memory.
func refuseMemory(bytes int64) {
	fmt.Fprintf(os.Stderr, "runtime: out of memory: cannot allocate %d-byte block (1 in use)\n", bytes)
	fmt.Fprintln(os.Stderr, "fatal error: out of memory")
	os.Exit(2)
}

func TestLackOfMemoryOutsideClientIsALimit(t *testing.T) {
	a := *core.Default
	a.Traits = func(any) trace.Traits { // The simulator calls this outside the steps of the client.
		refuseMemory(2 << 30)
		return trace.Traits{}
	}
	require.Equal(t, explore.Report{Limit: explore.LimitMemory}, exploreIsolated(t, &a, explore.Options{Workers: 2}))
}

func TestSmallAllocationThatFailsInClientIsALimit(t *testing.T) {
	modest := func(demux.Core, demux.Time, *demux.Input) []demux.Effect {
		refuseMemory(4 << 20)
		return nil
	}
	report := exploreIsolated(t, core.New(demuxtest.New(modest)), explore.Options{Workers: 1})
	require.Equal(t, explore.Report{Limit: explore.LimitMemory}, report)
}

func TestHugeAllocationInClientIsACrash(t *testing.T) {
	greedy := func(demux.Core, demux.Time, *demux.Input) []demux.Effect {
		refuseMemory(2 << 30)
		return nil
	}
	v := exploreIsolated(t, core.New(demuxtest.New(greedy)), explore.Options{Workers: 1}).Violation
	require.NotNil(t, v)
	require.Equal(t, property.Crash, v.Property)
}

func TestHangOfSimulatorInSearchIsAnInternalError(t *testing.T) {
	a := *core.Default
	a.Traits = func(any) trace.Traits { // The simulator calls this outside the steps of the client.
		for rounds := 0; ; rounds++ {
		}
	}

	v := exploreIsolated(t, &a, explore.Options{Workers: 1}).Violation
	require.NotNil(t, v)
	require.Equal(t, property.SimulatorHang, v.Property, v.Notes)
	require.Equal(t, sim.InternalError, v.Verdict)
	require.Contains(t, v.Notes[1], "explore_test.go:")
}
