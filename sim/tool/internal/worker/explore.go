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

// This file runs the model checker in a worker process. To avoid confusion with worker processes, the goroutines that
// package explore calls workers (see Options.Workers) are called searchers here.
//
// The first searcher polls Options.Stop about every thousand steps. With a single searcher the search is deterministic,
// so the poll count identifies a position in the search.

// An exploreJob holds the arguments to Runner.Explore.
type exploreJob struct {
	Scope   sim.Spec
	Options explore.Options // callbacks are not transmitted

	// TraceFrom is the poll count at which tracing starts. From then on, the worker immediately reports whenever
	// control enters or leaves the client, and sends the current path before each call into the client.
	TraceFrom int
}

// neverTraced is the exploreJob.TraceFrom value that disables tracing.
const neverTraced = math.MaxInt

// Explore model-checks r's client on a scope, like [explore.Run]. It ignores Options.Watch.
//
// If the worker process crashes or hangs, Explore reports a violation along with the path that led to it. In that case,
// or if the search hits [explore.LimitMemory], the state count is the only statistic available. The returned error may
// wrap [ErrProcess].
func (r *Runner) Explore(scope sim.Spec, o explore.Options) (explore.Report, error) {
	o.Watch = nil
	if r.process == nil {
		return explore.Run(r.Adapter, scope, o)
	}
	// A search raises the worker's thread and memory limits, so later jobs need a new process.
	defer r.process.stop()

	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	j := exploreJob{Scope: scope, Options: o, TraceFrom: neverTraced}
	end, err := r.runSearch(j)

	// To find the path to a crash, repeat the search with a single searcher, which makes it deterministic. Tracing the
	// whole search would be slow, so first count the polls before the crash, then run again and trace from the last
	// poll.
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

// reportIfUnrepeated handles a crash c that occurred only in a parallel search. If report, the result of the sequential
// rerun, covers every state without a violation, it records c as the violation.
func reportIfUnrepeated(report *explore.Report, c *crash) {
	if !report.Exhausted() {
		return
	}
	// Ignore hangs and failed allocations, which may just reflect the other searchers' CPU and memory use.
	if c.hang || c.isMemoryRefused() {
		return
	}
	f := trace.Failure{Property: property.Crash, Notes: []string{"with several workers: " + c.reason}}
	report.Violation = &explore.Violation{Failure: f, Verdict: sim.Violation}
}

// A searchEnd describes how an exploreJob ended and how far it got.
type searchEnd struct {
	outcome
	lastPoll poll

	// These fields are set only if tracing was active when the job ended.
	inClient bool          // client code was running
	path     []choice.Draw // the draws leading to the last call into the client
}

// isOutOfMemory reports whether the search ended because the visited states exhausted memory. traced indicates whether
// the job requested tracing.
func (e *searchEnd) isOutOfMemory(traced bool) bool {
	switch {
	case e.crash == nil || !e.crash.isMemoryRefused():
		return e.killed
	case traced: // A single huge allocation in the client produces the same error.
		return !e.inClient
	}
	// In a large search, the states alone explain the failure and a rerun would be slow. A small search is rerun with
	// tracing, as for any other crash.
	return stateBytesMax*uint64(e.lastPoll.States) > stepHeapMax
}

// crashReport returns the report for a traced search that crashed.
func (e *searchEnd) crashReport() explore.Report {
	var res sim.Result
	if e.crash.hang && !e.inClient && !e.crash.simulatorTimeout {
		// The heap limit was exceeded while simulator code was running. Blame the client anyway: the limit already
		// allows for the visited states, and a client that leaks a little in each step can cause it to be crossed at
		// any time. Omit the stack, which would be unrelated to the leak.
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

// runSearch runs j once in the worker process and tracks its progress. It forwards each poll to j.Options.Stop and
// interrupts the search if Stop returns true.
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

// interruptSearch asks the worker process to stop searching at the next poll and reply with a partial report. Any
// incoming job interrupts a search, so it sends an empty one.
func (r *Runner) interruptSearch() {
	_ = r.process.jobs.Encode(job{}) // If the process died, process.do will detect it on the next read.
}

// stateBytesMax is a search's heap allowance per state, including garbage.
const stateBytesMax = 32

// explore runs search j inside the worker process until it finishes or another job interrupts it.
//
// The watchdog monitors only the first searcher, but still detects a hang in any of them. Suppose another searcher
// hangs in a step from state S. A state finishes only after all of its successors, so S and its ancestors never finish.
// Searchers enter unfinished states rather than wait for them, so the first searcher eventually reaches S, takes the
// same step and hangs too. If a violation or limit stops it before then, it waits for the other searchers, and the
// watchdog times out that wait.
func (s *server) explore(j *exploreJob) (r reply) {
	// Undo ServeIfWorker's tuning, which assumes one simulation at a time and a small heap. A search needs a thread per
	// searcher, and its visited set can outgrow any fixed limit, so garbage must remain a small fraction of the heap.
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
			s.send(message{Path: path()}) // Flushed by reportCrossing below.
		}
		s.reportCrossing(inClient)
	}

	var err error
	if r.Report, err = explore.Run(s.primary.Adapter, j.Scope, j.Options); err != nil {
		r.Err = err.Error()
	}
	return r
}
