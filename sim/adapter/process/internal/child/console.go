package child

import (
	"bytes"
	"fmt"

	"ticketing/sim/internal/tail"
)

const (
	stdoutMax = 1 << 20  // bytes in one step or line
	stderrMax = 16 << 20 // bytes in one step
)

// A console collects what a process prints.
type console struct {
	stdout     []byte // not yet taken
	stderr     tail.Buffer
	stderrSize int // bytes in this step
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
	c.stderr.Write(text)
	if c.stderrSize += len(text); c.stderrSize > stderrMax {
		return &Error{Kind: ErrFlood, Detail: fmt.Sprintf("over %d MiB on stderr at once", stderrMax>>20)}
	}
	return nil
}

// takeLines ends a step. It removes the complete lines of stdout and returns them.
func (c *console) takeLines() (lines []string) {
	c.stderrSize = 0
	for {
		line, rest, complete := bytes.Cut(c.stdout, []byte("\n"))
		if !complete {
			return lines
		}
		lines = append(lines, string(line))
		c.stdout = rest
	}
}
