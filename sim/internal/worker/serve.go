package worker

import (
	"encoding/gob"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/choice"
)

// A server is the inside of a worker process.
type server struct {
	*sender
	primary  *Runner
	verifier *Runner // see Batch
	jobs     chan job
	watchdog watchdog
	traced   bool // see runJob.Traced
}

// ServeIfWorker returns at once unless this is a worker process. If it is, it runs the jobs that arrive on stdin with
// the clients of a, and exits when the parent does. A step of a client that takes more than stepCPU is a hang.
func ServeIfWorker(a *adapter.Adapter, stepCPU time.Duration) {
	if os.Getenv(workerEnv) == "" {
		return
	}

	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP) // The parent decides when to stop.
	// Porcupine starts a goroutine for each history, which would wake a second thread. The watchdog needs none, because
	// the runtime preempts a loop.
	runtime.GOMAXPROCS(1)
	debug.SetMaxStack(stackMax)
	debug.SetMemoryLimit(heapMax / 8 * 7) // so that garbage alone does not reach the limit
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // The live heap is small, so the default collects too often.
	}
	s := &server{sender: newSender(os.Stdout), primary: NewRunner(a), verifier: NewRunner(a), jobs: make(chan job)}
	s.watchdog.stepCPU = stepCPU
	os.Stdout = os.Stderr
	s.primary.watch = s.cross
	s.verifier.watch = s.cross

	go readJobs(s.jobs)
	s.watchdog.start()
	for r := (reply{}); ; r = s.handle(<-s.jobs) {
		s.watchdog.report(idle)
		s.send(message{Reply: &r}, true)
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

// cross is the [sim.Runner.Watch] of all runs.
func (s *server) cross(entering bool) {
	if s.traced {
		yield()
		s.send(message{Crossing: &crossing{InClient: entering}}, true)
	}
	if entering {
		s.watchdog.report(inClient)
	} else {
		s.watchdog.report(inSimulator)
	}
}

func (s *server) handle(j job) (r reply) {
	s.watchdog.report(inSimulator)
	s.traced = j.Run != nil && j.Run.Traced
	switch {
	case j.Batch != nil:
		r.Sum = j.Batch.Run(s.primary, s.verifier)
	case j.Run != nil:
		r.Result = s.primary.runHere(j.Run.Seed, s.config(j.Run))
	case j.Shrink != nil:
		s.shrink(j.Shrink)
	case j.Explore != nil:
		r = s.explore(j.Explore)
	case j.Fingerprint > 0:
		runner := sim.NewRunner(nil)
		runner.Watch = s.cross
		r.Fingerprint = fingerprint(runner, j.Fingerprint)
	}
	yield()
	return r
}

// yield runs the goroutines that a client may have started, so that one that crashes does so while the blame is clear.
func yield() {
	runtime.Gosched()
	runtime.Gosched() // For fairness, the scheduler now and then resumes the caller first.
}

// config returns the Config of j, with a source and callbacks that send what they see to the parent.
func (s *server) config(j *runJob) sim.Config {
	index := 0
	send := func(wanted bool, m message) {
		if wanted {
			index++
			m.Index = index
		}
		s.send(m, j.Traced)
	}

	c := j.Config
	if j.Source != nil {
		c.Source = j.Source.Source()
	}
	if j.Draws {
		c.Source = sendingSource{Source: c.Source, send: func(d *draw) { send(true, message{Draw: d}) }}
	}
	if j.Start {
		c.Start = func(h *trace.Header) { send(true, message{Header: h}) }
	}
	if j.Events || j.Traced {
		c.Event = func(e *trace.Event) { send(j.Events && e.Step >= j.Config.EventsFrom, message{Event: e}) }
	}
	if j.Traced {
		c.EventsFrom = 0
	}
	return c
}

type sendingSource struct {
	choice.Source
	send func(*draw)
}

// Choose implements [choice.Source].
func (s sendingSource) Choose(label choice.Label, n int) int {
	if n > 1 { // No source takes note of any other draw.
		s.send(&draw{label, n})
	}
	return s.Source.Choose(label, n)
}

func (s *server) shrink(j *shrinkJob) {
	// If the file does not fail, the parent notices when it confirms the result.
	_ = s.primary.Shrink(j.File, j.Budget, func(p Shrinking) bool {
		s.send(message{Progress: &p}, true)
		return true
	})
}
