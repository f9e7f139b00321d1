package process_test

import (
	"flag"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/process"
)

var (
	command = flag.String("driver", "", "the command that TestDeterminism and BenchmarkDriver run")
	seeds   = flag.Uint64("seeds", 8, "number of seeds in TestDeterminism")
	first   = flag.Uint64("first", 0, "its first seed")
)

func runnerFromFlag(t testing.TB) *sim.Runner {
	if *command == "" {
		t.Skip("needs a driver that is built, such as -driver ../../drivers/python-0.3/run")
	}
	a, err := process.Open(t.Context(), *command)
	require.NoError(t, err)
	runner := sim.NewRunner(a)
	t.Cleanup(func() { runner.Close() })
	return runner
}

// A seed gives the same run twice, whatever its verdict.
func TestDeterminism(t *testing.T) {
	runner := runnerFromFlag(t)
	run := func(seed uint64) sim.Hash {
		result, err := runner.Run(seed, sim.Config{})
		require.NoError(t, err, "seed %d", seed)
		return result.Hash
	}
	for i := range *seeds {
		seed := *first + i
		require.Equal(t, run(seed), run(seed), "seed %d", seed)
		if done := i + 1; done%100 == 0 {
			t.Logf("%d seeds", done)
		}
	}
}

// BenchmarkDriver reports simulated time per CPU time of the simulator and the drivers, including their start.
func BenchmarkDriver(b *testing.B) {
	runner := runnerFromFlag(b)
	var busy, simulated time.Duration
	before := cpuTime(b)
	for seed := uint64(0); b.Loop(); seed++ {
		m := busyMeter{open: map[int16]int{}}
		_, err := runner.Run(seed, sim.Config{Event: m.observe})
		require.NoError(b, err, "seed %d", seed)
		busy += m.busy
		simulated += m.now
	}
	require.NoError(b, runner.Close()) // a child's time counts once it has ended

	cpu := (cpuTime(b) - before).Seconds()
	b.ReportMetric(busy.Seconds()/cpu, "busy-s/cpu-s")
	b.ReportMetric(simulated.Seconds()/cpu, "simulated-s/cpu-s")
	b.ReportMetric(float64(b.N)/cpu, "runs/cpu-s")
}

// A busyMeter adds up the simulated time during which at least one call is open.
type busyMeter struct {
	open      map[int16]int // number of calls, for each client that has any
	now, busy time.Duration
}

func (m *busyMeter) observe(e *trace.Event) {
	if len(m.open) > 0 {
		m.busy += e.At - m.now
	}
	m.now = e.At

	switch e.Kind {
	case trace.AcquireCalled, trace.ReleaseCalled:
		m.open[e.Client]++
	case trace.OutcomeReached:
		m.open[e.Client]--
	}
	if e.Kind == trace.ClientCrashed || m.open[e.Client] <= 0 {
		delete(m.open, e.Client)
	}
}

func cpuTime(t testing.TB) (total time.Duration) {
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var usage syscall.Rusage
		require.NoError(t, syscall.Getrusage(who, &usage))
		total += time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return total
}
