package worker

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/gob"
	"fmt"
	"io"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/engine/choice"
	"ticketing/sim/engine/explore"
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

	// Traced makes the worker send every event and every crossing, and buffer no message. That is slow, but the
	// messages are then complete up to a crash.
	Traced bool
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
	Progress *Shrinking
	Poll     *poll
	Path     []choice.Draw // the draws that have led a traced search to the call of the client that comes next
}

// A reply is the result of a job.
type reply struct {
	Sum    any // what Batch.Run has returned
	Result sim.Result
	Report explore.Report
	Source uint64 // in the first reply of a process, its [ticketing.SourceHash]
	Err    string // why an exploreJob is invalid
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
	// A poll is the periodic report of a search.
	poll struct {
		States int // found so far
		Count  int // the polls so far, including this one; see exploreJob.TraceFrom
	}
)

// Messages form a gob stream on the worker's stdout. A client may write there too, for example through a logger, so the
// stream is cut into lines of base64 that start with linePrefix.
const (
	linePrefix   = "\x00worker:"
	lineBytesMax = 64 << 10 // a sender that has this much flushes it
)

// A sender encodes the messages of a worker process, and collects them into lines.
type sender struct {
	out     io.Writer
	pending bytes.Buffer
	encoder *gob.Encoder
}

func newSender(out io.Writer) *sender {
	s := &sender{out: out}
	s.encoder = gob.NewEncoder(&s.pending)
	return s
}

// send adds m to the buffer, and writes the buffer only if it is full. A crash loses what has not been written.
func (s *sender) send(m message) {
	s.encode(m)
	if s.pending.Len() >= lineBytesMax {
		s.flush()
	}
}

// sendNow writes m at once, after all that is buffered.
func (s *sender) sendNow(m message) {
	s.encode(m)
	s.flush()
}

func (s *sender) encode(m message) {
	if err := s.encoder.Encode(m); err != nil {
		panic(err) // Every message has an encoding.
	}
}

func (s *sender) flush() {
	fmt.Fprintf(s.out, "%s%s\n", linePrefix, base64.StdEncoding.EncodeToString(s.pending.Bytes()))
	s.pending.Reset()
}

// A lineReader reads the gob stream from the output of a sender.
type lineReader struct {
	in      *bufio.Reader
	pending []byte
}

// Read implements io.Reader.
func (r *lineReader) Read(p []byte) (n int, err error) {
	for len(r.pending) == 0 {
		line, err := r.in.ReadString('\n')
		if err != nil {
			return 0, err
		}
		// What comes before the prefix is output of the client. A line without a prefix leaves text empty.
		_, text, _ := strings.Cut(line, linePrefix)
		if r.pending, err = base64.StdEncoding.DecodeString(text); err != nil {
			return 0, err
		}
	}
	n = copy(p, r.pending)
	r.pending = r.pending[n:]
	return n, nil
}
