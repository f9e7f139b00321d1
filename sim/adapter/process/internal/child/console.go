package child

import (
	"bytes"
	"fmt"

	"ticketing/sim/adapter/internal/clientlog"
)

const (
	stdoutMax = 1 << 20                // bytes in one step or line
	stderrMax = clientlog.StepBytesMax // bytes in one step
)

// A console collects what a process prints.
type console struct {
	stdout []byte // not yet taken
	stderr []byte // of this step
}

func (c *console) addStdout(text []byte) error {
	if len(c.stdout)+len(text) > stdoutMax {
		c.stdout = append(c.stdout, text...)[:stdoutMax] // the same bytes, however the pipe has split them
		return &Error{Kind: ErrFlood, Detail: fmt.Sprintf("over %d MiB on stdout at once", stdoutMax>>20)}
	}
	c.stdout = append(c.stdout, text...)
	return nil
}

func (c *console) addStderr(text []byte) error {
	if c.stderr = append(c.stderr, text...); len(c.stderr) > stderrMax {
		c.stderr = c.stderr[:stderrMax]
		return &Error{Kind: ErrFlood, Detail: fmt.Sprintf("over %d MiB on stderr at once", stderrMax>>20)}
	}
	return nil
}

// takeStderr returns what was written to stderr since the last call.
func (c *console) takeStderr() string {
	text := string(c.stderr)
	c.stderr = nil
	return text
}

// takeLines removes the complete lines of stdout and returns them. After the last step, an unfinished line counts too.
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
