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

// A shrinkJob holds the arguments to Runner.Shrink.
type shrinkJob struct {
	File   *replay.File
	Known  spec.Known
	Budget int64
}

// A message is sent from a worker process to its parent. At most one field is set.
type message struct {
	Reply *reply // completes a job; also sent at startup to signal readiness

	Failure *sim.Result // see Runner.Failed

	// For these fields, see [runJob].
	Began    bool
	Header   *trace.Header
	Events   []trace.Event
	Draw     *choice.Draw
	Crossing *crossing
	Step     *stepStart

	Progress *ShrinkProgress
	Poll     *poll
	Found    *explore.Violation // see explore.Options.Found
	Path     []choice.Draw      // in a traced search, the draws leading to the next call into the client
}

// A reply is the result of a job.
type reply struct {
	Sum        any // the result of Batch.Run
	Outcome    Outcome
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
