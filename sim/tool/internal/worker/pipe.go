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

// A worker process's stdout and stderr share one pipe, which keeps protocol messages and any other output in the order
// they were written. The messages form a gob stream, split into base64 lines that start with linePrefix. Everything
// else is ordinary printed text.
const (
	linePrefix = "\x00worker:"

	// lineBytesMax is the largest pipe write that POSIX guarantees to be atomic. Staying within it keeps crash reports
	// and output from other goroutines from landing in the middle of a line.
	lineBytesMax    = 512
	payloadBytesMax = (lineBytesMax - len(linePrefix) - len("\n")) / 4 * 3

	// endLine is a line with no payload. The parent writes it to the pipe after the process exits.
	endLine = linePrefix + "\n"

	textBytesMax = 64 << 10 // printed lines longer than this may be split

	// crashReportMax is how many bytes at the end of a worker's output are searched for a crash report. It is large
	// enough to hold a stack dump.
	crashReportMax = 128 << 10
)

// A sender encodes a worker process's messages and writes them as lines.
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

// send writes m at once, so that a crash cannot lose it.
func (s *sender) send(m message) {
	if err := s.encoder.Encode(m); err != nil {
		panic(err) // Encoding a message cannot fail.
	}
	for payload := range slices.Chunk(s.pending.Bytes(), payloadBytesMax) {
		line := base64.StdEncoding.AppendEncode([]byte(linePrefix), payload)
		_, _ = s.out.Write(append(line, '\n')) // If the parent is gone, readJobs exits the process.
	}
	s.pending.Reset()
}

// A receiver reads a worker process's pipe, separating the gob stream from printed text.
type receiver struct {
	lines   *bufio.Scanner
	payload []byte // unread remainder of the current line
	ended   bool   // endLine has been read

	// print, if not nil, is called with each printed line before Read returns any part of the next message.
	print func(line string)
	// held is the text received since the last message. It is withheld from print because it may be a crash report.
	held []byte
	// recent is the tail of all text received. Unlike held, it retains a crash report even if a message follows it.
	recent []byte
}

func newReceiver(pipe io.Reader) *receiver {
	r := &receiver{lines: bufio.NewScanner(pipe)}
	r.lines.Buffer(make([]byte, textBytesMax), 2*textBytesMax)
	r.lines.Split(splitLines)
	return r
}

// splitLines is a [bufio.SplitFunc] that returns each line with its trailing newline. Very long lines are returned in
// pieces. Such a line may end in a protocol message, so splitLines always holds back enough bytes to keep the message
// in one piece.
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

// Read implements io.Reader. It returns io.EOF after the process exits.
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

		// The base64 decoder ignores the newline at the end of the line.
		if r.payload, err = base64.StdEncoding.AppendDecode(nil, encoded); err != nil {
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

// hold buffers text. If the buffer grows too large, hold releases text that is too old to be part of a crash report.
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

// release removes the first n bytes from r.held and passes them to r.print.
func (r *receiver) release(n int) {
	if r.print != nil {
		for line := range strings.Lines(string(r.held[:n])) {
			r.print(strings.TrimRight(line, "\r\n"))
		}
	}
	r.held = slices.Delete(r.held, 0, n)
}

// drain discards messages until the process exits.
func (r *receiver) drain() {
	for {
		if _, err := io.Copy(io.Discard, r); err == nil { // An error means a garbled line, so keep reading.
			return
		}
	}
}
