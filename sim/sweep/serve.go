package sweep

import (
	"encoding/gob"
	"encoding/json"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"syscall"
	"time"

	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/tail"
	"ticketing/sim/replay"
)

// StepCPU is the CPU time after which a step of the client counts as a hang. A step normally takes microseconds. Unlike
// wall-clock time, CPU time does not pass while a process is starved or suspended. Change it only before [Isolate].
var StepCPU = 500 * time.Millisecond

// The other limits of a worker process. They leave room for a hard linearizability check.
const (
	stackMax     = 16 << 20
	stepHeapMax  = 64 << 20 // growth of the heap in one step of the client
	heapMax      = 1 << 30
	simulatorCPU = 30 * time.Second // one step or check of the simulator
	pollInterval = 50 * time.Millisecond
)

// statusLimit is the exit status of a worker process that has exceeded a limit of time or memory.
const statusLimit = 124

// A server is the inside of a worker process.
type server struct {
	*worker
	stdout   *os.File
	progress atomic.Uint64 // changes with every job, and every few steps
}

// serve runs the jobs that arrive on stdin. It does not return.
func serve(a *adapter.Adapter) {
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP) // The parent decides when to stop.
	runtime.GOMAXPROCS(2)                                          // for the job, and for what watches it
	debug.SetMaxStack(stackMax)
	debug.SetMemoryLimit(heapMax / 8 * 7) // so that garbage alone does not reach the limit
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // The live heap is small, so the default collects too often.
	}
	s := server{worker: newWorker(a), stdout: os.Stdout}
	os.Stdout = os.Stderr
	s.primary.heartbeat = func() { s.progress.Add(1) }
	s.verifier.heartbeat = s.primary.heartbeat

	jobs := make(chan job)
	go readJobs(jobs)
	go enforceLimits(&s.progress)
	fmt.Fprint(s.stdout, workerReady)
	for {
		s.reply(s.handle(<-jobs))
	}
}

// readJobs exits when stdin ends. It goes on reading during a job, so not even a hung process outlives its parent.
func readJobs(jobs chan<- job) {
	stdin := gob.NewDecoder(os.Stdin)
	for {
		var j job
		if stdin.Decode(&j) != nil {
			os.Exit(0)
		}
		jobs <- j
	}
}

func (s *server) send(message []byte) { fmt.Fprintf(s.stdout, "%s%s\n", messagePrefix, message) }

func (s *server) reply(r reply) {
	message, err := json.Marshal(r)
	if err != nil {
		panic(err)
	}
	s.send(message)
}

// jobFunction marks the stack of the goroutine that runs a job.
const jobFunction = "ticketing/sim/sweep.(*server).handle"

func (s *server) handle(j job) (r reply) {
	s.progress.Add(1)
	var spec sim.Spec
	for _, setting := range j.Spec {
		if err := spec.Set(setting.Name, setting.Value); err != nil {
			panic(err)
		}
	}

	switch {
	case j.Batch != nil:
		r.Sum = new(s.runSeeds(spec, *j.Batch))
	case j.Trial != nil:
		s.try(spec, j.Trial)
	case j.Shrink != nil:
		s.shrink(j.Shrink)
	case j.Fingerprint:
		r.Fingerprint = sim.Fingerprint()
	}
	return r
}

func (s *server) try(spec sim.Spec, t *trial) {
	c := spec.Apply(sim.Config{FailFast: t.FailFast, StepsMax: t.StepsMax, CloneEvery: t.CloneEvery, Repeat: t.Repeat})
	if t.Source != nil {
		c.Source = t.Source.Source()
	}
	if t.Traced {
		c = onTick(c, func() { s.send(nil) })
	}
	_, _ = s.primary.run(t.Seed, c) // The parent repeats the run for its result.
}

func (s *server) shrink(j *shrinkJob) {
	f, err := replay.Parse(j.File)
	if err != nil {
		panic(err)
	}
	// If f does not fail, the parent notices when it confirms the result.
	_ = s.primary.search(f, j.Budget, func(p shrinking) bool {
		s.reply(reply{Progress: &p})
		return true
	})
}

// enforceLimits prints the stack and exits if a job exceeds a limit while progress does not change. Not all
// work reports progress, so the limits of the client apply only as long as every sample of the stack finds it there.
func enforceLimits(progress *atomic.Uint64) {
	var (
		last, lastHeap    uint64
		cpu               time.Duration
		stalled, inClient time.Duration
		dump              = make([]byte, tail.Size)
	)
	for range time.Tick(pollInterval) {
		used := cpuTime() - cpu
		cpu += used
		heap := heapBytes()
		var s stack
		if progress.Load() == last || heap > heapMax {
			s = jobStack(string(dump[:runtime.Stack(dump, true)]))
		}
		if s == "" {
			last, lastHeap = progress.Load(), heap
			stalled, inClient = 0, 0
			continue
		}

		stalled += used
		switch {
		case !s.inClient():
			inClient, lastHeap = 0, heap
		case s.blocked(): // A deadlock uses no CPU time.
			inClient += pollInterval
		default:
			inClient += used
		}
		if inClient > StepCPU || inClient > 0 && heap > lastHeap+stepHeapMax ||
			stalled > simulatorCPU || heap > heapMax {
			fmt.Fprintf(os.Stderr, "\n\n%s\n", s)
			os.Exit(statusLimit)
		}
	}
}

func heapBytes() uint64 {
	sample := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}
