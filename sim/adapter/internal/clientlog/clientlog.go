// Package clientlog turns what a guest or a driver prints into a bounded number of lines that are safe to show, and
// finds the report of a crash among them.
package clientlog

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// StepBytesMax is how much a client may print in one step. More than that is an endless loop.
const StepBytesMax = 16 << 20

const (
	runesMax = 500 // of a line
	keptMax  = 400 // lines of a Log; it exceeds the 208 that can be kept of one step

	// These count lines. A Log keeps stepSpan at either end of a step, and from a headline on.
	stepSpan    = 50
	contextSpan = 4  // before a headline
	headSpan    = 16 // that a summary has from a headline on
	tailSpan    = 12 // that a summary has at the end
)

// headlines has the words with which runtimes and sanitizers begin the report of a crash.
var headlines = []string{
	"ERROR: AddressSanitizer", "ERROR: LeakSanitizer", "WARNING: ThreadSanitizer", "WARNING: MemorySanitizer",
	": runtime error: ",                 // UndefinedBehaviorSanitizer
	"terminate called ", ": Assertion ", // C++ and C
	"panic: ", "fatal error: ", // Go
	"Traceback (most recent call last)", "Fatal Python error", // Python
	" panicked at ", " has overflowed its stack", // Rust
	"A fatal error has been detected", // Java
	"FATAL ERROR: ",                   // Node.js
	"[BUG] ",                          // Ruby
}

// framePrefixes start a stack frame of Node.js, .NET, Java and Ruby. The headline of an exception need not have any
// fixed words there, but it is the line before the first frame.
var framePrefixes = []string{"    at ", "   at ", "\tat ", "\tfrom "}

// A Log holds the latest lines that one process has printed, without the empty ones. The zero value is empty.
type Log struct {
	kept  []line
	count int // lines so far, kept or not
	taken int // the value of count at the latest Take

	// These are numbers of lines.
	stepStart int   // the first line of the latest step that printed any
	reports   []int // the first and the last headline of the latest step that printed any
}

// A line has a number, from 0, so that the lines that were left out before it can be counted.
type line struct {
	number int
	text   string
}

// Add appends all that the process has printed in one step. The end of a step also ends a line. Of a long output, Add
// keeps the first and the last 50 lines, and as many from the first and from the last headline of a crash report on.
func (l *Log) Add(output string) {
	start := l.count
	reports, count := findReports(output, start)
	if count == 0 {
		return
	}

	l.count += count
	l.stepStart = start
	if reports != nil {
		l.reports = reports
	}
	n := start
	for text := range nonEmptyLines(output) {
		if n < start+stepSpan || n >= l.count-stepSpan || near(n, reports, stepSpan) {
			l.kept = append(l.kept, line{n, Printable(text)})
		}
		n++
	}
	l.kept = l.kept[max(0, len(l.kept)-keptMax):]
}

// findReports returns the numbers of the first and the last headline in output, and how many lines that has. The first
// line has the number start.
func findReports(output string, start int) (reports []int, count int) {
	found := func(n int) { reports = append(reports[:min(len(reports), 1)], n) }
	inStack := false
	for text := range nonEmptyLines(output) {
		isFrame := slices.ContainsFunc(framePrefixes, func(p string) bool { return strings.HasPrefix(text, p) })
		if isFrame && !inStack {
			found(start + max(0, count-1))
		} else if slices.ContainsFunc(headlines, func(h string) bool { return strings.Contains(text, h) }) {
			found(start + count)
		}
		inStack = isFrame
		count++
	}
	return reports, count
}

func nonEmptyLines(output string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for text := range strings.Lines(output) {
			if text = strings.TrimRightFunc(text, unicode.IsSpace); text != "" && !yield(text) {
				return
			}
		}
	}
}

// near reports whether line n is one of the span lines from any of starts on, or comes just before them.
func near(n int, starts []int, span int) bool {
	return slices.ContainsFunc(starts, func(start int) bool { return start-contextSpan <= n && n < start+span })
}

// Take returns the lines that were added since the last call, at most 400. A note stands for those that are left out.
func (l *Log) Take() []string {
	first := len(l.kept)
	for first > 0 && l.kept[first-1].number >= l.taken {
		first--
	}
	from := l.taken
	l.taken = l.count
	return withGaps(l.kept[first:], from)
}

// Summary returns what explains the end of the process, in at most 75 lines: the first lines of its crash report, a few
// before them, and the last lines of all. A note stands for those that are left out in between.
//
// A report starts at a known headline, such as that of a Python traceback. It can be older than the latest step,
// because a runtime may wait for its threads before it exits. If the latest step that printed anything has no headline,
// its first line is taken for one as well.
func (l *Log) Summary() []string {
	starts := l.reports
	if len(starts) == 0 || starts[0] < l.stepStart {
		starts = append(slices.Clone(starts), l.stepStart)
	}
	shown := slices.DeleteFunc(slices.Clone(l.kept), func(x line) bool {
		return x.number < l.count-tailSpan && !near(x.number, starts, headSpan)
	})
	if len(shown) == 0 {
		return nil
	}
	return withGaps(shown, shown[0].number)
}

// withGaps returns the texts of lines, with a note wherever lines are missing from number next on.
func withGaps(lines []line, next int) (texts []string) {
	for _, x := range lines {
		if x.number > next {
			texts = append(texts, fmt.Sprintf("[lines left out: %d]", x.number-next))
		}
		texts = append(texts, x.text)
		next = x.number + 1
	}
	return texts
}

// color matches an escape sequence with which a logger sets the color of a terminal.
var color = regexp.MustCompile("\x1b\\[[0-9;]*m")

// Printable makes a line from a client safe for a terminal. It cuts the line after 500 characters, removes colors, and
// blanks all other characters that are not printable. The result shares no memory with text.
func Printable(text string) string {
	short := fmt.Sprintf("%.*s", runesMax, text)
	if len(short) < len(text) {
		short += "…"
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, color.ReplaceAllString(short, ""))
}
