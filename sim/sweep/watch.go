package sweep

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"runtime/metrics"
	"runtime/pprof"
	"strconv"
	"sync/atomic"
	"time"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/clock"
	"ticketing/sim/internal/cluster"
)

// What one step of a world may use. A step takes some microseconds, and the judge of a history some seconds at most.
// CPU time tells a slow or sleeping machine from an endless loop: it stands still while the machine sleeps or the
// process is stopped.
var (
	StepCPU    = 20 * time.Second
	StepMemory = uint64(1 << 30) // bytes. A world needs less than a hundredth of it
)

// watchEvery is the time between two looks at a world.
var watchEvery = 100 * time.Millisecond

var (
	watches atomic.Int64 // calls of watch that run, and functions that go on after them: they share the processors
	named   atomic.Int64 // gives each call a name of its own
)

// watch calls f in another goroutine. If f uses too much while progress stays the same, watch returns the stack of f,
// which then goes on for ever: Go cannot end it.
func watch(progress *atomic.Uint64, f func()) (stack string, ended bool) {
	name := strconv.FormatInt(named.Add(1), 10)
	done := make(chan struct{})
	watches.Add(1)
	go func() {
		defer watches.Add(-1)
		defer close(done)
		pprof.SetGoroutineLabels(pprof.WithLabels(context.Background(), pprof.Labels("watch", name)))
		f()
	}()
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for last, since := progress.Load(), cpuTime(); ; {
		select {
		case <-done:
			return "", true
		case <-tick.C:
		}
		if now := progress.Load(); now != last {
			last, since = now, cpuTime()
			continue
		}
		share := max(1, watches.Load()) // f may have ended since the tick
		if cpuTime()-since > StepCPU*time.Duration(share) || heap() > StepMemory*uint64(share) {
			return stackOf(name), false
		}
	}
}

func heap() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

func stackOf(name string) string {
	var all bytes.Buffer
	_ = pprof.Lookup("goroutine").WriteTo(&all, 1)
	for _, stack := range bytes.Split(all.Bytes(), []byte("\n\n")) {
		if bytes.Contains(stack, []byte(`"watch":"`+name+`"`)) {
			return string(stack)
		}
	}
	return ""
}

// clientFrame is a function of the client on a stack, and its line.
var clientFrame = regexp.MustCompile(`\t(ticketing/client/\S+)\+0x\S+\t.*:(\d+)`)

// watched runs one world and returns the step that does not end as a violation.
type watched struct {
	progress atomic.Uint64 // counts what the world does
	steps    atomic.Int64  // that ended
	at       atomic.Int64
}

// config lets the world report its progress. It also makes all that the world gave to its callers before its last step
// visible to the goroutine that goes on.
func (w *watched) config(c sim.Config) sim.Config {
	if c.Source != nil {
		c.Source = &observed{c.Source, w}
	}
	if observe := c.Event; observe != nil {
		c.Event = func(e *trace.Event) {
			observe(e)
			w.progress.Add(1)
		}
	}
	observe := c.Step
	c.Step = func(world *cluster.Cluster) {
		if observe != nil {
			observe(world)
		}
		w.steps.Store(world.Steps())
		w.at.Store(int64(world.Now()))
		w.progress.Add(1)
	}
	return c
}

// observed is a source that notes its answers as progress.
type observed struct {
	choice.Source
	world *watched
}

func (o *observed) Choose(label choice.Label, n int) int {
	answer := o.Source.Choose(label, n)
	o.world.progress.Add(1)
	return answer
}

// endless reports whether a world has a step that does not end.
func Hangs(r *sim.Result) bool {
	return r.Property == sim.Hang || r.Property == ToolHang
}

// result is the result of a world with a step that does not end.
func (w *watched) result(seed uint64, scenario, stack string) sim.Result {
	step := w.steps.Load() + 1
	res := sim.Result{Seed: seed, Scenario: scenario, At: clock.Time(w.at.Load()), Step: step, Steps: step}
	res.Verdict, res.Property, res.Evidence = sim.InternalError, ToolHang, []string{"the step does not end", stack}
	if place := clientFrame.FindStringSubmatch(stack); place != nil {
		res.Verdict, res.Property = sim.Violation, sim.Hang
		res.Evidence[1] = fmt.Sprintf("at %s line %s", place[1], place[2])
	}
	return res
}
