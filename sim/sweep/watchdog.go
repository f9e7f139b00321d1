package sweep

import (
	"context"
	"fmt"
	"regexp"
	"runtime/metrics"
	"runtime/pprof"
	"strings"
	"sync/atomic"
	"time"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/choice"
)

// The limits above which the watchdog reports a step as a hang. Change them only while no simulation is running.
var (
	// StepCPU is the CPU time that one step may use. A step normally takes microseconds, and a linearizability check
	// a few seconds at most. Unlike wall-clock time, CPU time does not pass while the process is starved or suspended.
	StepCPU = 20 * time.Second
	// StepMemory is the heap size per running simulation, in bytes. A normal run needs less than 1% of it.
	StepMemory = uint64(1 << 30)
)

// pollInterval is how often the watchdog checks for progress.
var pollInterval = 100 * time.Millisecond

var (
	watched     atomic.Int64 // number of live goroutines started by watch, including hung ones
	lastWatchID atomic.Int64
)

// watch runs f in a new goroutine and reports whether it returned. If f exceeds a limit while progress does not
// change, watch abandons the goroutine, which Go cannot kill, and returns its stack.
func watch(progress *atomic.Uint64, f func()) (stack string, ok bool) {
	id := fmt.Sprint(lastWatchID.Add(1))
	done := make(chan struct{})
	watched.Add(1)
	go func() {
		defer watched.Add(-1)
		defer close(done)
		pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("watch", id)))
		f()
	}()

	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	last := progress.Load()
	since := cpuTime()
	for {
		select {
		case <-done:
			return "", true
		case <-ticker.C:
		}

		if now := progress.Load(); now != last {
			last = now
			since = cpuTime()
			continue
		}

		// Usage is measured for the whole process, so the limits scale with the number of watched goroutines. That
		// number can be 0 if f has returned since the tick.
		n := max(1, watched.Load())
		if cpuTime()-since > StepCPU*time.Duration(n) || heapBytes() > StepMemory*uint64(n) {
			return stackOf(id), false
		}
	}
}

func heapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// stackOf returns the stack of the goroutine that watch labeled with id.
func stackOf(id string) string {
	var profile strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&profile, 1)
	for stack := range strings.SplitSeq(profile.String(), "\n\n") {
		if strings.Contains(stack, `"watch":"`+id+`"`) {
			return stack
		}
	}
	return ""
}

// A monitor tracks how far a run has come, for another goroutine to read.
type monitor struct {
	progress atomic.Uint64 // incremented by steps, draws and events
	steps    atomic.Int64  // number of completed steps
	now      atomic.Int64  // virtual time after the last completed step
}

// instrument returns c with callbacks that update m. An atomic increment follows each call of c's own source and
// callbacks, so that what they wrote before a hang can be read without a data race.
func (m *monitor) instrument(c sim.Config) sim.Config {
	if c.Source != nil {
		c.Source = &monitoredSource{Source: c.Source, progress: &m.progress}
	}

	if onEvent := c.Event; onEvent != nil {
		c.Event = func(e *trace.Event) {
			onEvent(e)
			m.progress.Add(1)
		}
	}

	onStep := c.Step
	c.Step = func(cluster *sim.Cluster) {
		if onStep != nil {
			onStep(cluster)
		}
		m.steps.Store(cluster.Steps())
		m.now.Store(int64(cluster.Now()))
		m.progress.Add(1)
	}
	return c
}

// A monitoredSource counts each draw as progress.
type monitoredSource struct {
	choice.Source
	progress *atomic.Uint64
}

// Choose implements [choice.Source].
func (s *monitoredSource) Choose(label choice.Label, n int) int {
	defer s.progress.Add(1)
	return s.Source.Choose(label, n)
}

// clientFrame matches a frame of the client in a goroutine profile, and captures its function and line.
var clientFrame = regexp.MustCompile(`\t(ticketing/client/\S+)\+0x\S+\t.*:(\d+)`)

// hangResult returns the result of a run that hung: a violation if the client is on the stack, and an internal error
// otherwise.
func (m *monitor) hangResult(seed uint64, spec sim.Spec, stack string) sim.Result {
	step := m.steps.Load() + 1
	res := sim.Result{Seed: seed, Spec: spec.ForSeed(seed), At: trace.Time(m.now.Load()), Step: step, Steps: step}

	const evidence = "the step does not return"
	if frame := clientFrame.FindStringSubmatch(stack); frame != nil {
		setFailure(&res, sim.Violation, sim.Hang, evidence, fmt.Sprintf("at %s line %s", frame[1], frame[2]))
	} else {
		setFailure(&res, sim.InternalError, SimulatorHang, evidence, stack)
	}
	return res
}

// Hangs reports whether r is a hang of the client or the simulator. Repeating such a run leaks another goroutine.
func Hangs(r *sim.Result) bool {
	return r.Property == sim.Hang || r.Property == SimulatorHang
}
