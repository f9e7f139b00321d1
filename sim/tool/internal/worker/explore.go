package worker

import (
	"cmp"
	"math"
	"runtime"
	"runtime/debug"

	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/tool/explore"
)

// This file runs the model checker in a worker process. To avoid confusion with worker processes, the goroutines that
// package explore calls workers (see Options.Workers) are called searchers here.
//
// The first searcher calls Options.Stop about every thousand steps; each call is a poll. A search with one searcher is
// deterministic, so a given poll count identifies the same point in every rerun.

// An exploreJob holds the arguments to Runner.Explore.
type exploreJob struct {
	Scope   sim.Spec
	Options explore.Options // callbacks are not transmitted

	// TraceFrom is the number of polls after which the worker starts tracing. Tracing lets the parent locate a crash:
	// the worker reports whenever control enters or leaves the client, and sends the current search path on each entry.
	TraceFrom int
}

// neverTraced is the exploreJob.TraceFrom value that disables tracing.
const neverTraced = math.MaxInt

// Explore model-checks r's client on a scope, like [explore.Run]. It ignores Options.Watch and Options.Found.
//
// If the worker process crashes or hangs, Explore reports a violation along with the path that led to it. In that case,
// or if the search hits [explore.LimitMemory], the state count is the only statistic available. The returned error may
// wrap [ErrProcess] or a host.Limit, and the report still holds any violation that was found before.
func (r *Runner) Explore(scope sim.Spec, o explore.Options) (explore.Report, error) {
	o.Watch, o.Found = nil, nil
	if r.process == nil {
		return explore.Run(r.Adapter, scope, o)
	}
	// A search raises the worker's thread and memory limits, so later jobs need a new process.
	defer r.process.stop()

	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	j := exploreJob{Scope: scope, Options: o, TraceFrom: neverTraced}
	var found *explore.Violation // the most severe one, in case its search does not get to report it
	j.Options.Found = func(v *explore.Violation) { found = explore.Worse(found, v) }
	end, err := r.runSearch(j)

	// If the search crashed, rerun it with tracing to find the path that led to the crash. Tracing is slow, so it
	// should start as late as possible. First run the search on a single goroutine, which is deterministic, and note
	// the last progress report before the crash. Then run it again and start tracing at that point.
	var unlocated *explore.Violation
	if end.crash != nil && o.Workers > 1 {
		// A hang or a failed allocation may just reflect the other searchers' CPU and memory use.
		if !end.crash.hang && !end.crash.isMemoryRefused() {
			unlocated = end.crash.violation("a parallel search crashed, but a sequential one did not")
		}
		j.Options.Workers = 1
		end, err = r.runSearch(j)
	}
	if end.crash != nil {
		if !end.crash.isMemoryRefused() {
			unlocated = end.crash.violation("a search crashed, but its repetition did not")
		}
		j.TraceFrom = end.lastPoll.Count
		end, err = r.runSearch(j)
	}

	report := end.Report
	if end.crash != nil {
		report = end.crashReport()
	}
	report.Violation = explore.Worse(cmp.Or(report.Violation, unlocated), found)
	return report, err
}

// violation describes a crash whose path is not known. Its first note says when it occurred.
func (c *crash) violation(when string) *explore.Violation {
	res := c.result(sim.Result{}, blameClient)
	notes := append([]string{when}, res.Evidence...)
	return &explore.Violation{Property: res.Property, Notes: notes, Verdict: res.Verdict}
}

// A searchEnd describes how an exploreJob ended and how far it got.
type searchEnd struct {
	outcome
	lastPoll poll

	// These fields are set only if tracing was active when the job ended.
	inClient bool          // client code was running
	path     []choice.Draw // the draws leading to the last call into the client
}

// isOutOfMemory reports whether the search ended because it had too many states to fit in memory. The traced argument
// indicates whether the job ran with tracing enabled.
func (e *searchEnd) isOutOfMemory(traced bool) bool {
	switch {
	case e.crash == nil || !e.crash.isMemoryRefused():
		return e.outOfMemory
	case traced:
		// An allocation failed. If client code was running, the cause may be one huge allocation rather than the number
		// of states, so report an ordinary crash.
		return !e.inClient
	}
	// An allocation failed, and without tracing we cannot tell whether the client is to blame. A large search would be
	// slow to rerun, so assume that its states used up the memory. For a small search, report an ordinary crash, which
	// triggers a rerun with tracing.
	return stateBytesMax*uint64(e.lastPoll.States) > stepHeapMax
}

// crashReport returns the report for a traced search that crashed.
func (e *searchEnd) crashReport() explore.Report {
	res := e.crash.result(sim.Result{}, e.crash.blame(e.inClient))
	if e.crash.hang && !e.inClient && !e.crash.simulatorTimeout {
		// We hit the heap limit in simulator code, but the likely cause is a memory leak in the client. (The limit
		// already allows for the visited states.) Omit the stack trace, because a slow leak can make any allocation
		// exceed the limit.
		leak := crash{hang: true, reason: "the search runs out of memory"}
		res = leak.result(sim.Result{}, blameClient)
	}

	v := &explore.Violation{
		Property: res.Property, Site: res.Symptom, Notes: res.Evidence, Verdict: res.Verdict, Draws: e.path,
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
		case m.Found != nil:
			j.Options.Found(m.Found)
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

// interruptSearch asks the worker process to stop searching and reply with a partial report. The request is just an
// empty job, because the worker periodically checks for new jobs and stops searching if it finds one.
func (r *Runner) interruptSearch() {
	_ = r.process.jobs.Encode(job{}) // If the process died, process.do will detect it on the next read.
}

// stateBytesMax is a search's heap allowance per state, including garbage.
const stateBytesMax = 32

// explore runs search j inside the worker process until it finishes or another job interrupts it.
//
// The watchdog monitors only the first of the search goroutines (searchers), but this is enough to detect a hang in any
// of them. Suppose that another searcher hangs in a step from state S. Then S and its ancestors are never marked as
// finished. Searchers help with unfinished states, so the first searcher eventually reaches S, takes the same step and
// hangs too.
//
// A violation or limit may stop the first searcher before it reaches S. It then blocks waiting for the hung searcher to
// exit, which the watchdog also detects.
func (s *server) explore(j *exploreJob) (explore.Report, error) {
	// ServeIfWorker tuned the runtime for one simulation at a time and a small heap. A search needs one thread per
	// searcher, and its visited set can grow very large. Remove the memory limit, and run the GC more often to keep
	// garbage from piling up.
	runtime.GOMAXPROCS(j.Options.Workers)
	debug.SetMemoryLimit(math.MaxInt64)
	debug.SetGCPercent(50)

	polls := 0
	s.traced = j.TraceFrom == 0
	j.Options.Stop = func(states int) bool {
		polls++
		s.traced = polls >= j.TraceFrom
		s.watchdog.allowExtraHeap(stateBytesMax * uint64(states))
		s.send(message{Poll: &poll{Count: polls, States: states}})
		select {
		case <-s.jobs:
			return true
		default:
			return false
		}
	}
	j.Options.Found = func(v *explore.Violation) { s.send(message{Found: v}) }
	j.Options.Watch = func(inClient bool, path func() []choice.Draw) {
		if s.traced && inClient {
			s.send(message{Path: path()})
		}
		s.reportCrossing(inClient)
	}

	return explore.Run(s.primary.Adapter, j.Scope, j.Options)
}
