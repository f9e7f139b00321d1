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
	"ticketing/sim/engine/choice"
)

// A server is the inside of a worker process.
type server struct {
	*sender
	primary  *Runner // makes the runs
	verifier *Runner // has other instances of the client, on which a Batch can repeat runs
	jobs     chan job
	watchdog watchdog
	traced   bool // the parent wants to be told of every crossing at once
}

// ServeIfWorker returns at once unless this is a worker process. If it is, it runs the jobs that arrive on stdin with
// the clients of a, and exits when stdin ends. A step of a client that takes more than stepCPU is a hang.
func ServeIfWorker(a *adapter.Adapter, stepCPU time.Duration) {
	if os.Getenv(workerEnv) == "" {
		return
	}

	// The parent decides when to stop. After the last two signals the runtime would also exit as if after a crash.
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT, syscall.SIGABRT)

	// The process runs one simulation at a time. Porcupine starts a goroutine for each history, and with a higher
	// GOMAXPROCS the runtime would wake a second thread for it each time. The watchdog gets its turns on a single
	// thread too, because the runtime preempts even an endless loop.
	runtime.GOMAXPROCS(1)
	debug.SetMaxStack(stackMax)
	debug.SetMemoryLimit(heapMax / 8 * 7) // so that garbage alone does not reach the limit
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // The live heap is small, so the default collects too often.
	}

	s := &server{sender: newSender(os.Stdout), primary: NewRunner(a), verifier: NewRunner(a), jobs: make(chan job)}
	s.watchdog.stepCPU = stepCPU
	s.primary.watch = s.reportCrossing
	s.verifier.watch = s.reportCrossing

	go readJobs(s.jobs)
	s.watchdog.start()
	r := reply{Executable: Identity()} // The first reply tells the parent that the process is ready.
	for {
		s.watchdog.begin(idle)
		s.sendNow(message{Reply: &r})
		r = s.handle(<-s.jobs)
	}
}

// readJobs passes the jobs on stdin to the channel, and exits the process when stdin ends. It goes on reading during a
// job, so the parent can abandon one, and not even a hung process outlives its parent.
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

// reportCrossing tells the watchdog, and in a traced job also the parent, that code of the client is about to run or
// has returned. It is the [sim.Runner.Watch] of all runs.
func (s *server) reportCrossing(entering bool) {
	if s.traced {
		runOtherGoroutines()
		s.sendNow(message{Crossing: &crossing{InClient: entering}})
	}
	if entering {
		s.watchdog.begin(inClient)
	} else {
		s.watchdog.begin(inSimulator)
	}
}

// handle runs a job and returns its reply.
func (s *server) handle(j job) (r reply) {
	s.watchdog.begin(inSimulator)
	s.traced = j.Run != nil && j.Run.Traced
	s.primary.onStep = nil
	if j.Run != nil && (j.Run.Traced || j.Run.Shown) {
		s.primary.onStep = func(start stepStart) { s.sendNow(message{Step: &start}) }
	}

	switch {
	case j.Batch != nil:
		r.Sum = j.Batch.Run(s.primary, s.verifier)
	case j.Run != nil:
		r.Result = s.primary.runHere(j.Run.Seed, s.runConfig(j.Run))
	case j.Shrink != nil:
		s.shrink(j.Shrink)
	case j.Explore != nil:
		r = s.explore(j.Explore)
	}
	runOtherGoroutines()
	return r
}

// runOtherGoroutines gives a turn to the goroutines that a client may have started. One that is going to crash then
// does so now, and not during a later step or job that would get the blame.
func runOtherGoroutines() {
	runtime.Gosched()
	runtime.Gosched() // For fairness, the scheduler now and then resumes the caller first.
}

// runConfig returns the Config of j, with a source and callbacks that send what they see to the parent.
func (s *server) runConfig(j *runJob) sim.Config {
	send := s.send
	if j.Traced || j.Shown {
		send = s.sendNow
	}

	// The parent passes a message on to its own source or callbacks only if it has a number. The numbers are the same
	// whether or not the job is traced, so when the parent repeats a run that has crashed, it can skip what it has
	// seen.
	index := 0
	sendNumbered := func(m message) {
		index++
		m.Index = index
		send(m)
	}

	c := j.Config
	if j.Source != nil {
		c.Source = j.Source.Source()
	}
	if j.SendDraws {
		c.Source = sendingSource{Source: c.Source, send: func(d *draw) { sendNumbered(message{Draw: d}) }}
	}
	if j.SendHeader {
		c.Start = func(h *trace.Header) { sendNumbered(message{Header: h}) }
	}
	if j.SendEvents {
		c.Event = func(e *trace.Event) { sendNumbered(message{Event: e}) }
	}
	return c
}

// A sendingSource is a source that tells the parent of each draw, so that the parent's source can make it too.
type sendingSource struct {
	choice.Source
	send func(*draw)
}

// Choose sends the draw and then makes it.
func (s sendingSource) Choose(label choice.Label, n int) int {
	if n > 1 { // A draw with only one possible value is not recorded, and does not change the state of any source.
		s.send(&draw{label, n})
	}
	return s.Source.Choose(label, n)
}

// shrink runs j, and sends each report of its progress to the parent. To stop it, the parent ends the process.
func (s *server) shrink(j *shrinkJob) {
	// Shrink returns an error if the file does not fail. The parent need not be told: it replays the best run that it
	// knows of afterwards, and then finds the same.
	_ = s.primary.Shrink(j.File, j.Budget, func(p Shrinking) bool {
		s.sendNow(message{Progress: &p})
		return true
	})
}
