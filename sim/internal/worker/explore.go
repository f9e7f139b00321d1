package worker

import (
	"cmp"
	"errors"
	"math"
	"runtime"
	"runtime/debug"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/choice"
	"ticketing/sim/explore"
	"ticketing/sim/property"
)

// An exploreJob is a call of Runner.Explore.
type exploreJob struct {
	Scope     sim.Spec
	Options   explore.Options // Its callbacks are not transmitted.
	TraceFrom int             // the number of polls after which the job is traced (see runJob) and sends its paths
}

// Explore is like [explore.Run] for the client of r, and ignores Options.Watch.
//
// A crash or a hang in a worker process is a violation, in a report that counts only states. An error may wrap
// [ErrProcess].
func (r *Runner) Explore(scope sim.Spec, o explore.Options) (explore.Report, error) {
	o.Watch = nil
	if r.process == nil {
		return explore.Run(r.Adapter, scope, o)
	}
	defer r.process.stop() // The search has changed its limits.

	o.Workers = cmp.Or(o.Workers, runtime.GOMAXPROCS(0))
	j := exploreJob{Scope: scope, Options: o, TraceFrom: math.MaxInt}
	last, err := r.runSearch(j)

	// Only one worker takes the same steps each time. Tracing them all would be slow, so first see how far it gets.
	if first := last.crash; first != nil && o.Workers > 1 {
		j.Options.Workers = 1
		last, err = r.runSearch(j)

		// What looked like a hang may have been the load of the other workers. A crash was real.
		if found := &last.Report; found.Limit == explore.LimitNone && found.Violation == nil && !first.hang {
			f := trace.Failure{Property: property.Crash, Notes: []string{"with several workers: " + first.reason}}
			found.Violation = &explore.Violation{Failure: f, Verdict: sim.Violation}
		}
	}
	if last.crash != nil {
		j.TraceFrom = last.Count
		last, err = r.runSearch(j)
	}
	switch {
	case last.Err != "":
		return explore.Report{}, errors.New(last.Err)
	case last.crash == nil:
		return last.Report, err
	}

	// The limits allow for the memory of the search, so the client has exceeded them even if it is not running.
	if last.crash.hang && !last.inClient {
		last.crash = &crash{hang: true, reason: "the search runs out of memory"}
	}
	seen := relay{Config: &sim.Config{Spec: scope}, inClient: last.inClient}
	res := seen.crashResult(0, last.crash)
	v := &explore.Violation{
		Failure: trace.Failure{Property: res.Property, Notes: res.Evidence}, Verdict: res.Verdict, Draws: last.path,
	}
	return explore.Report{States: uint64(last.States), Limit: explore.LimitNone, Violation: v}, nil
}

// A searchEnd is how an exploreJob has ended, and how far it had come.
type searchEnd struct {
	exchange
	poll     // the latest
	inClient bool
	path     []choice.Draw
}

func (r *Runner) runSearch(j exploreJob) (end searchEnd, err error) {
	end.exchange, err = r.process.do(job{Explore: &j}, func(m *message) bool {
		switch {
		case m.Crossing != nil:
			end.inClient = m.Crossing.InClient
		case m.Poll != nil:
			end.poll = *m.Poll
			if j.Options.Stop != nil && j.Options.Stop(end.States) {
				_ = r.process.jobs.Encode(job{}) // If the process has ended, do notices.
			}
		default:
			end.path = m.Path
		}
		return true
	})
	return end, err
}

// stateBytesMax is the heap that a search may need for each state, garbage included.
const stateBytesMax = 32

// explore runs j until another job arrives.
//
// The watchdog sees only the first worker. If another one hangs, the state before stays unfinished, so the first joins
// it there and hangs too.
func (s *server) explore(j *exploreJob) (r reply) {
	runtime.GOMAXPROCS(j.Options.Workers)
	debug.SetMemoryLimit(math.MaxInt64)
	debug.SetGCPercent(50)

	polls := 0
	s.traced = j.TraceFrom == 0
	j.Options.Stop = func(states int) bool {
		polls++
		s.traced = polls >= j.TraceFrom
		s.watchdog.extraHeap.Store(max(s.watchdog.extraHeap.Load(), stateBytesMax*uint64(states)))
		s.send(message{Poll: &poll{Count: polls, States: states}}, true)
		select {
		case <-s.jobs:
			return true
		default:
			return false
		}
	}
	j.Options.Watch = func(inClient bool, path func() []choice.Draw) {
		if s.traced && inClient {
			s.send(message{Path: path()}, false)
		}
		s.cross(inClient)
	}

	var err error
	if r.Report, err = explore.Run(s.primary.Adapter, j.Scope, j.Options); err != nil {
		r.Err = err.Error()
	}
	return r
}
