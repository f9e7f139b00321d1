package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"ticketing/sim/tool/display"
	"ticketing/sim/tool/report"

	"golang.org/x/term"
)

// A terminal wraps stderr and maintains a status line, which any other output erases.
type terminal struct {
	stderr io.Writer
	width  func() int // returns the number of columns; nil unless stderr is a terminal with escape codes
	// inBackground reports whether another job, such as the shell's prompt, has the terminal's last line.
	inBackground func() bool

	mu    sync.Mutex
	shown bool // a status line is on the screen
}

// newTerminal returns a terminal that writes to w, which must wrap os.Stderr.
func newTerminal(w io.Writer) *terminal {
	stderr := int(os.Stderr.Fd())
	t := &terminal{stderr: w, inBackground: func() bool { return isBackgroundJob(stderr) }}
	kind := os.Getenv("TERM")
	if term.IsTerminal(stderr) && kind != "" && kind != "dumb" {
		t.width = func() int {
			if width, _, err := term.GetSize(stderr); err == nil && width > 0 {
				return width
			}
			return 80
		}
	}
	return t
}

// status prints a status line. On a terminal it replaces the previous one, and a background job prints nothing.
func (t *terminal) status(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.width == nil {
		fmt.Fprintln(t.stderr, line)
		return
	}
	if t.inBackground() {
		return
	}

	// Truncate at a word boundary, because a carriage return cannot erase a line that has wrapped.
	if width := t.width(); len(line) >= width {
		line = line[:max(0, strings.LastIndexByte(line[:width], ' '))]
	}
	fmt.Fprint(t.stderr, "\r", line, "\x1b[K")
	t.shown = true
}

// say prints a message. On a terminal it wraps the message, unless that contains a command, which could then not be
// pasted. Elsewhere, scripts expect one line.
func (t *terminal) say(message string) {
	if t.width == nil || strings.Contains(message, report.Program) {
		fmt.Fprintln(t, message)
	} else {
		fmt.Fprint(t, display.Wrap(message, 4))
	}
}

// Write erases the status line and writes to stderr.
func (t *terminal) Write(text []byte) (int, error) { return t.write(t.stderr, text) }

// write removes the status line and writes whole lines to stdout or stderr; see [display.Inert].
func (t *terminal) write(to io.Writer, text []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.shown && !t.inBackground() {
		fmt.Fprint(t.stderr, "\r\x1b[K")
	}
	t.shown = false
	if _, err := io.WriteString(to, display.Inert(string(text))); err != nil {
		return 0, err
	}
	return len(text), nil
}

// results wraps stdout, which may share a screen with the status line.
type results struct {
	*terminal
	stdout  io.Writer
	partial []byte // the start of a line, held back so that no command or control character is split
}

// Write erases the status line and writes the complete lines to stdout.
func (r *results) Write(text []byte) (int, error) {
	end := bytes.LastIndexByte(text, '\n') + 1
	if end > 0 {
		if _, err := r.write(r.stdout, append(r.partial, text[:end]...)); err != nil {
			return 0, err
		}
		r.partial = r.partial[:0]
	}
	r.partial = append(r.partial, text[end:]...)
	return len(text), nil
}
