package worker

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/gob"
	"io"
	"slices"
	"strings"
)

// The stdout and the stderr of a worker process are one pipe. It carries the worker's messages and whatever any code in
// the process prints, by whichever means, in the order in which they were written. The messages form a gob stream,
// which is cut into lines of base64 that start with linePrefix. Everything else is printed text.
const (
	linePrefix = "\x00worker:"

	// lineBytesMax is the size up to which POSIX makes a write to a pipe atomic. So a print of another goroutine, or
	// the report of a crash, never lands inside a line.
	lineBytesMax    = 512
	payloadBytesMax = (lineBytesMax - len(linePrefix) - len("\n")) / 4 * 3

	// endLine is a line without a payload. The parent writes it to the pipe when the process has ended.
	endLine = linePrefix + "\n"

	bufferBytesMax = 64 << 10 // a sender that has this much flushes it
	textBytesMax   = 64 << 10 // a printed line that is longer may be split

	// crashReportMax is how much of the end of the printed text is searched for the report of a crash. It is enough for
	// a dump of the stacks.
	crashReportMax = 128 << 10
)

// A sender encodes the messages of a worker process, and writes them as lines.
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
	if s.pending.Len() >= bufferBytesMax {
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
	for payload := range slices.Chunk(s.pending.Bytes(), payloadBytesMax) {
		line := base64.StdEncoding.AppendEncode([]byte(linePrefix), payload)
		_, _ = s.out.Write(append(line, '\n')) // If the parent is gone, readJobs ends the process.
	}
	s.pending.Reset()
}

// A receiver reads the pipe of a worker process. It yields the gob stream, and sets the printed text aside.
type receiver struct {
	lines   *bufio.Scanner
	payload []byte // what Read has not yet returned of the latest line
	ended   bool   // endLine has been read

	// print, if not nil, gets each printed line, before Read returns any of the message that follows it.
	print func(line string)
	// held is the text since the latest message. It may turn out to be the report of a crash, which is no print.
	held []byte
	// recent is the end of all text, in which the report of a crash can be found even if a message has followed it.
	recent []byte
}

func newReceiver(pipe io.Reader) *receiver {
	r := &receiver{lines: bufio.NewScanner(pipe)}
	r.lines.Buffer(make([]byte, textBytesMax), 2*textBytesMax)
	r.lines.Split(splitLines)
	return r
}

// splitLines is a [bufio.SplitFunc] for lines with their newlines. It splits a line that is too long, but never within
// a message, which can follow text that has no newline.
func splitLines(data []byte, _ bool) (advance int, line []byte, err error) {
	n := bytes.IndexByte(data, '\n') + 1
	if n == 0 && len(data) >= textBytesMax+lineBytesMax {
		n = textBytesMax
	}
	if n == 0 {
		return 0, nil, nil
	}
	return n, data[:n], nil
}

// Read implements io.Reader. It returns io.EOF once the process has ended.
func (r *receiver) Read(p []byte) (n int, err error) {
	for len(r.payload) == 0 {
		if r.ended || !r.lines.Scan() {
			return 0, io.EOF
		}
		text, encoded, isMessage := bytes.Cut(r.lines.Bytes(), []byte(linePrefix))
		r.hold(text)
		if !isMessage {
			continue
		}

		if r.payload, err = base64.StdEncoding.AppendDecode(nil, encoded); err != nil { // It ignores the newline.
			return 0, err
		}
		r.ended = len(r.payload) == 0
		if !r.ended {
			r.release(len(r.held))
		}
	}
	n = copy(p, r.payload)
	r.payload = r.payload[n:]
	return n, nil
}

// hold adds text to what is held. If that gets too much, it releases what is too old to be the report of a crash.
func (r *receiver) hold(text []byte) {
	r.recent = append(r.recent, text...)
	r.recent = r.recent[max(0, len(r.recent)-crashReportMax):]

	r.held = append(r.held, text...)
	if len(r.held) <= 2*crashReportMax {
		return
	}

	n := len(r.held) - crashReportMax
	if lineEnd := bytes.LastIndexByte(r.held[:n], '\n'); lineEnd >= 0 {
		n = lineEnd + 1
	}
	r.release(n)
}

// release passes the first n bytes that are held to r.print.
func (r *receiver) release(n int) {
	if r.print != nil {
		for line := range strings.Lines(string(r.held[:n])) {
			r.print(strings.TrimRight(line, "\r\n"))
		}
	}
	r.held = slices.Delete(r.held, 0, n)
}

// drain discards the remaining messages, until the process has ended.
func (r *receiver) drain() {
	for {
		if _, err := io.Copy(io.Discard, r); err == nil { // A garbled line is an error, and not the end.
			return
		}
	}
}
