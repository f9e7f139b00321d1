package worker

import (
	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/tool/explore"
	"ticketing/sim/tool/replay"
)

// A job is a request to a worker process. At most one field is set. The empty job only interrupts a search.
type job struct {
	Batch   Batch
	Run     *runJob
	Shrink  *shrinkJob
	Explore *exploreJob
}

// A runJob is a call of Runner.Run. The source of draws and the callbacks of its Config stay in the parent, so the
// worker sends back what they have to see.
type runJob struct {
	Seed   uint64
	Config sim.Config       // Its source and its callbacks are not transmitted.
	Source *choice.Snapshot // a copy of Config.Source, or nil for the draws of Seed

	SendHeader bool // the parent has a Config.Start, which gets the header of the trace
	SendEvents bool // the parent has a Config.Event
	SendDraws  bool // the parent's Config.Source has to make the same draws as the copy

	// Traced makes the worker send the start of every step and every crossing, and buffer no message. That is slow, but
	// the messages are then complete up to a crash.
	Traced bool
	// Shown is like Traced without the crossings. What the worker prints then arrives in its place among the events.
	Shown bool

	print func(line string) // if not nil, gets what the worker prints during the job; it stays in the parent
}

// A shrinkJob holds the arguments of Runner.Shrink.
type shrinkJob struct {
	File   *replay.File
	Budget int64
}

// A message comes from a worker process. At most one field besides Index is set.
type message struct {
	// Index numbers the messages of a runJob that the parent's source or callbacks have to see, from 1. It is 0 in all
	// others. If the run starts again after a crash, the parent skips the numbers that it has already passed on.
	Index int

	Reply *reply // ends a job; a new process sends one to say that it is ready

	Header   *trace.Header // the argument of Config.Start
	Event    *trace.Event  // the argument of Config.Event
	Draw     *draw
	Crossing *crossing
	Step     *stepStart
	Progress *Shrinking
	Poll     *poll
	Path     []choice.Draw // the draws that have led a traced search to the call of the client that comes next
}

// A reply is the result of a job.
type reply struct {
	Sum        any // what Batch.Run has returned
	Result     sim.Result
	Report     explore.Report
	Executable uint64 // in the first reply of a process, its [Identity]
	Err        string // why an exploreJob is invalid
}

type (
	// A draw holds the arguments of a call of choice.Source.Choose. The value that was drawn is not sent, because the
	// parent's source arrives at the same one.
	draw struct {
		Label choice.Label
		N     int
	}
	// A crossing says that control passes from the simulator to the client, or back.
	crossing struct{ InClient bool }
	// A stepStart says that a step of the simulation begins.
	stepStart struct {
		Step int64
		At   trace.Time
	}
	// A poll is the periodic report of a search.
	poll struct {
		States int // found so far
		Count  int // the polls so far, including this one; see exploreJob.TraceFrom
	}
)
