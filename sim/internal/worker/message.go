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
	"ticketing/sim/choice"
	"ticketing/sim/explore"
	"ticketing/sim/replay"
)

// A job is a request to a worker process. Exactly one field is set.
type job struct {
	Batch       Batch
	Run         *runJob
	Shrink      *shrinkJob
	Explore     *exploreJob
	Fingerprint uint64 // the seeds per scenario
}

// A runJob is a call of Runner.Run. The worker sends back what the source and the callbacks have to see.
type runJob struct {
	Seed   uint64
	Config sim.Config       // Its source and its callbacks are not transmitted.
	Source *choice.Snapshot // nil for the draws of Seed

	Start, Events bool // which callbacks there are
	Draws         bool // the source has to see the draws

	// Traced makes the worker send every message at once, and say when it enters and leaves the client. That is slow,
	// but the messages are then complete up to a crash.
	Traced bool
}

// A shrinkJob holds the arguments of Runner.Shrink.
type shrinkJob struct {
	File   *replay.File
	Budget int64
}

// A message comes from a worker process. At most one field besides Index is set.
type message struct {
	Index int // counts the messages of a runJob that a source or a callback has to see, from 1; 0 for all others

	Reply *reply // ends a job; the first says that the worker is ready

	Header   *trace.Header
	Event    *trace.Event
	Draw     *draw
	Crossing *crossing
	Progress *Shrinking
	Poll     *poll
	Path     []choice.Draw // what has led an exploreJob to its next crossing
}

// A reply is the result of a job.
type reply struct {
	Sum         any // of a Batch
	Result      sim.Result
	Report      explore.Report
	Fingerprint sim.Hash
	Err         string // why an exploreJob is invalid
}

type (
	// A draw holds the arguments of choice.Source.Choose.
	draw struct {
		Label choice.Label
		N     int
	}
	// A crossing holds the argument of sim.Runner.Watch.
	crossing struct{ InClient bool }
	// A poll holds the argument of explore.Options.Stop, and counts its calls.
	poll struct{ States, Count int }
)

// Messages form a gob stream on the worker's stdout. A client may write there too, for example through a logger, so the
// stream is cut into lines of base64 that start with linePrefix.
const (
	linePrefix   = "\x00worker:"
	lineBytesMax = 64 << 10 // a sender that has this much flushes it
)

// A sender writes messages.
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

// send buffers m or, if now is set, writes it with all that is buffered.
func (s *sender) send(m message, now bool) {
	if err := s.encoder.Encode(m); err != nil {
		panic(err) // Every message has an encoding.
	}
	if now || s.pending.Len() >= lineBytesMax {
		fmt.Fprintf(s.out, "%s%s\n", linePrefix, base64.StdEncoding.EncodeToString(s.pending.Bytes()))
		s.pending.Reset()
	}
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
		_, text, _ := strings.Cut(line, linePrefix)
		if r.pending, err = base64.StdEncoding.DecodeString(text); err != nil {
			return 0, err
		}
	}
	n = copy(p, r.pending)
	r.pending = r.pending[n:]
	return n, nil
}
