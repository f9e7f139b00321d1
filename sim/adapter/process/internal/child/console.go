package child

import (
	"bytes"
	"fmt"

	"ticketing/sim/adapter/internal/clientlog"
)

const (
	stdoutMax = 1 << 20                // maximum bytes per step or per line
	stderrMax = clientlog.StepBytesMax // maximum bytes per step
)

// A console collects a process's output.
type console struct {
	stdout []byte // output not yet returned by takeLines
	stderr []byte // output from the current step
}

func (c *console) addStdout(text []byte) error {
	return addOutput(&c.stdout, text, stdoutMax, "stdout")
}

func (c *console) addStderr(text []byte) error {
	return addOutput(&c.stderr, text, stderrMax, "stderr")
}

// addOutput appends text to the output of the named stream, and reports a flood if that exceeds limit bytes.
func addOutput(output *[]byte, text []byte, limit int, name string) error {
	if *output = append(*output, text...); len(*output) > limit {
		*output = (*output)[:limit] // keep the same prefix however the pipe split it
		return &Error{Kind: ErrFlood, Detail: fmt.Sprintf("over %d MiB on %s in one step", limit>>20, name)}
	}
	return nil
}

// takeStderr returns what was written to stderr since the last call.
func (c *console) takeStderr() string {
	text := string(c.stderr)
	c.stderr = nil
	return text
}

// takeLines removes and returns the complete lines in stdout. If lastStep is set, it also returns any unterminated
// line.
func (c *console) takeLines(lastStep bool) (lines []string) {
	if lastStep && len(c.stdout) > 0 && !bytes.HasSuffix(c.stdout, []byte("\n")) {
		c.stdout = append(c.stdout, '\n')
	}
	for {
		line, rest, complete := bytes.Cut(c.stdout, []byte("\n"))
		if !complete {
			return lines
		}
		lines = append(lines, string(line))
		c.stdout = rest
	}
}
