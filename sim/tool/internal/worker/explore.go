package worker

import (
	"cmp"
	"errors"
	"math"
	"runtime"
	"runtime/debug"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/property"
	"ticketing/sim/tool/explore"
)

// This file runs a search of the model checker in a worker process. Package explore calls the goroutines of a search
// workers too. Here they are called searchers, and Options.Workers is their number.
//
// The first searcher calls Options.Stop every thousand steps or so, and each such call is a poll. A search with a
// single searcher takes the same steps every time, so the number of polls says how far it has come.

// An exploreJob is a call of Runner.Explore.
type exploreJob struct {
	Scope   sim.Spec
	Options explore.Options // Its callbacks are not transmitted.

	// TraceFrom is the number of polls after which the job is traced. The worker then sends every crossing at once and,
	// before each call of the client, the path that has led to it.
	TraceFrom int
}

// neverTraced is a value of exploreJob.TraceFrom that no search reaches.
const neverTraced = math.MaxInt

// Explore model-checks the client of r on a scope, as [explore.Run] does. It ignores Options.Watch.
//
// If the search crashes or hangs its worker process, the report has that as its violation, with the path that leads to
// it. The only other number that survives is that of the states. The same goes for a search that ends at
// [explore.LimitMemory]. An error may wrap [ErrProcess].
func (r *Runner) Explore(scope sim.Spec, o explore.Options) (explore.Report, error) {
	o.Watch = nil
	if r.process == nil {
		return explore.Run(r.Adapter, scope, o)
	}
	// A search raises the limits of the worker process on threads and memory, so later jobs need a new process.
	defer r.process.stop()

	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	j := exploreJob{Scope: scope, Options: o, TraceFrom: neverTraced}
	end, err := r.runSearch(j)

	// The path to a crash can be found only by repeating the search, and only a search with a single searcher repeats
	// itself. Tracing all of it would be slow, so first count the polls until it crashes, and then trace it from there.
	if end.crash != nil && o.Workers > 1 {
		parallelCrash := end.crash
		j.Options.Workers = 1
		end, err = r.runSearch(j)
		reportIfUnrepeated(&end.Report, parallelCrash)
	}
	if end.crash != nil {
		j.TraceFrom = end.lastPoll.Count
		end, err = r.runSearch(j)
	}

	switch {
	case end.Err != "":
		return explore.Report{}, errors.New(end.Err)
	case end.crash != nil:
		return end.crashReport(), nil
	}
	return end.Report, err
}

// reportIfUnrepeated makes c, the crash of a search with several searchers, the violation of report if a single
// searcher has since completed the same search and found nothing. report is the result of that second search.
func reportIfUnrepeated(report *explore.Report, c *crash) {
	if !report.Exhausted() {
		return
	}
	// What looked like a hang may have been the load of the other searchers, and they need memory too. Any other crash
	// was real.
	if c.hang || c.isMemoryRefused() {
		return
	}
	f := trace.Failure{Property: property.Crash, Notes: []string{"with several workers: " + c.reason}}
	report.Violation = &explore.Violation{Failure: f, Verdict: sim.Violation}
}

// A searchEnd is how an exploreJob has ended, and how far it had come.
type searchEnd struct {
	outcome
	lastPoll poll

	// These are set only if the job was traced when it ended.
	inClient bool          // code of the client was running
	path     []choice.Draw // the draws that led to the latest call of the client
}

// isOutOfMemory reports whether the search has ended because its states have used up the memory. traced says whether
// the job was to be traced.
func (e *searchEnd) isOutOfMemory(traced bool) bool {
	switch {
	case e.crash == nil || !e.crash.isMemoryRefused():
		return e.killed
	case traced: // A client that asks for more than the machine has, all at once, gets the same error.
		return !e.inClient
	}
	// A small search is repeated and traced like any other that crashes. A large one would take long to repeat, and its
	// states are reason enough.
	return stateBytesMax*uint64(e.lastPoll.States) > stepHeapMax
}

// crashReport returns the report of a traced search that has crashed.
func (e *searchEnd) crashReport() explore.Report {
	var res sim.Result
	if e.crash.hang && !e.inClient && !e.crash.simulatorTimeout {
		// The watchdog has ended the process between two calls of the client, for the size of the heap. That limit
		// grows with the states of the search, so the excess is taken to be the client's: it can leak a little in each
		// step, and the heap then passes the limit at any moment. The stack of that moment says nothing.
		leak := crash{hang: true, reason: "the search runs out of memory"}
		leak.setFailure(&res, blameClient)
	} else {
		e.crash.setFailure(&res, e.crash.blame(e.inClient))
	}

	v := &explore.Violation{
		Failure: trace.Failure{Property: res.Property, Notes: res.Evidence}, Verdict: res.Verdict, Draws: e.path,
	}
	return explore.Report{States: uint64(e.lastPoll.States), Limit: explore.LimitNone, Violation: v}
}

// runSearch has the worker process run j once, and follows its progress. It passes each poll on to j.Options.Stop, and
// interrupts the search if that returns true.
func (r *Runner) runSearch(j exploreJob) (end searchEnd, err error) {
	end.outcome, err = r.process.do(job{Explore: &j}, func(m *message) bool {
		switch {
		case m.Crossing != nil:
			end.inClient = m.Crossing.InClient
		case m.Poll != nil:
			end.lastPoll = *m.Poll
			if j.Options.Stop != nil && j.Options.Stop(m.Poll.States) {
				r.interruptSearch()
			}
		default:
			end.path = m.Path
		}
		return true
	})
	if end.isOutOfMemory(j.TraceFrom != neverTraced) {
		// Neither the client nor the simulator is to blame, so there is no path to look for.
		end.outcome = outcome{}
		end.Report = explore.Report{States: uint64(end.lastPoll.States), Limit: explore.LimitMemory}
	}
	return end, err
}

// interruptSearch asks the worker process to end its search at the next poll, and to reply with the report so far. The
// arrival of any job does that, so it sends an empty one.
func (r *Runner) interruptSearch() {
	_ = r.process.jobs.Encode(job{}) // If the process has ended, process.do notices when it reads the next message.
}

// stateBytesMax is the heap that a search may need for each state, garbage included.
const stateBytesMax = 32

// explore runs the search j inside the worker process, until it is complete or another job interrupts it.
//
// Options.Watch reports only the first searcher to the watchdog, and that is enough to find a hang in any of them.
// Suppose that another searcher hangs in a step from the state S. Then S is never finished, and neither is any state on
// the path to S, because a state is finished only after all its successors. A searcher does not wait for an unfinished
// state, but enters it and takes its steps itself. So the first searcher cannot complete the search without coming to S
// and taking the same step. It hangs there too, and the watchdog sees that. If the first searcher stops earlier, at a
// violation or a limit, it waits for the others, and the watchdog limits that wait.
func (s *server) explore(j *exploreJob) (r reply) {
	// ServeIfWorker has tuned the runtime for one simulation at a time with a small heap. A search needs a thread for
	// each searcher, and its visited set can outgrow any fixed limit, so garbage must stay a small part of the heap.
	runtime.GOMAXPROCS(j.Options.Workers)
	debug.SetMemoryLimit(math.MaxInt64)
	debug.SetGCPercent(50)

	polls := 0
	s.traced = j.TraceFrom == 0
	j.Options.Stop = func(states int) bool {
		polls++
		s.traced = polls >= j.TraceFrom
		s.watchdog.allowExtraHeap(stateBytesMax * uint64(states))
		s.sendNow(message{Poll: &poll{Count: polls, States: states}})
		select {
		case <-s.jobs:
			return true
		default:
			return false
		}
	}
	j.Options.Watch = func(inClient bool, path func() []choice.Draw) {
		if s.traced && inClient {
			s.send(message{Path: path()}) // The crossing that follows flushes it.
		}
		s.reportCrossing(inClient)
	}

	var err error
	if r.Report, err = explore.Run(s.primary.Adapter, j.Scope, j.Options); err != nil {
		r.Err = err.Error()
	}
	return r
}
