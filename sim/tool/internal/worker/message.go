package worker

import (
	"errors"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter/host"
	"ticketing/sim/engine/choice"
	"ticketing/sim/spec"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/replay"
)

// A job is a request to a worker process. At most one field is set. An empty job interrupts a running search.
type job struct {
	Batch   Batch
	Run     *runJob
	Shrink  *shrinkJob
	Explore *exploreJob
}

// A runJob holds the arguments to Runner.Run. The callbacks and the random source in a Config cannot be sent to another
// process. Instead, the worker sends the arguments of each call, and the parent makes the call on its behalf.
type runJob struct {
	Seed   uint64
	Config sim.Config          // the source and callbacks are not transmitted
	Source *choice.Snapshot    // a copy of Config.Source, or nil to draw from Seed
	Draws  packed[choice.Draw] // Source.Draws, which is sent empty

	SendHeader bool // forward the trace header to the parent's Config.Start
	SendEvents bool // forward events to the parent's Config.Event
	SendDraws  bool // mirror draws on the parent's Config.Source

	// Traced makes the worker report the start of every step and every transfer of control to or from the client. It
	// also disables buffering, which is slow but ensures that no messages are lost in a crash.
	Traced bool
	// Shown sends each event and the start of each step at once, so that prints are correctly interleaved with events.
	Shown bool

	print func(line string) // if not nil, receives the job's printed output; not transmitted
}

// A shrinkJob holds the arguments to Runner.Shrink.
type shrinkJob struct {
	File   *replay.File
	Known  spec.Known
	Budget int64
}

// A message is sent from a worker process to its parent. At most one field is set.
type message struct {
	Reply *reply // completes a job; also sent at startup to signal readiness

	Failure  *sim.Result   // see [Batch]
	Header   *trace.Header // argument to Config.Start
	Calls    *calls
	Crossing *crossing
	Step     *stepStart
	Progress *ShrinkProgress
	Poll     *poll
	Path     []choice.Draw // in a traced search, the draws leading to the next call into the client
}

// A reply is the result of a job.
type reply struct {
	Sum        any // the result of Batch.Run
	Result     sim.Result
	Report     explore.Report
	Executable uint64 // the worker's [Identity]; set only in its first reply
	Err        string // the job's error message, if it failed
	IsLimit    bool   // the error wrapped a [host.Limit]
}

// setErr stores err, which may be nil. Package gob cannot send errors.
func (r *reply) setErr(err error) {
	if err != nil {
		r.Err, r.IsLimit = err.Error(), host.Reached(err)
	}
}

// err returns the error that setErr stored.
func (r *reply) err() error {
	switch {
	case r.IsLimit:
		return host.Limit(r.Err)
	case r.Err != "":
		return errors.New(r.Err)
	}
	return nil
}

type (
	// A crossing marks a transfer of control from the simulator to the client or back.
	crossing struct{ InClient bool }
	// A stepStart marks the start of a simulation step.
	stepStart struct {
		Step int64
		At   trace.Time
	}
	// A poll is a periodic progress report from a search.
	poll struct {
		States int // states found so far
		Count  int // number of polls so far, including this one; see exploreJob.TraceFrom
	}
)
