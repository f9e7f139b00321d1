// Package clientlog collects the output of a guest or driver. It limits the number of lines, makes them safe to
// display, and finds crash reports.
package clientlog

import (
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// StepBytesMax is the most a client may print in one step. Exceeding it is treated as an infinite loop.
const StepBytesMax = 16 << 20

const (
	runesMax = 500 // maximum line length
	keptMax  = 400 // maximum lines in a Log; more than the 208 a single step can add

	// stepSpan is the length in lines of each excerpt that a Log keeps when a step prints too much; see [Log.Add].
	stepSpan    = 50
	contextSpan = 4  // lines of context kept before a crash report
	headSpan    = 16 // lines a summary shows from the start of a crash report
	tailSpan    = 12 // lines a summary shows from the end of the log
)

// headlines lists phrases that identify the first line of a crash report from a runtime or sanitizer.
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

// framePrefixes identify stack frames printed by Node.js, .NET, Java and Ruby. Exceptions in these runtimes have no
// fixed wording, so the line before the first frame is treated as the start of the crash report.
var framePrefixes = []string{"    at ", "   at ", "\tat ", "\tfrom "}

// A Log holds the most recent non-empty lines printed by a process. The zero value is an empty log.
type Log struct {
	kept  []line
	count int // total lines added, including those discarded
	taken int // the value of count at the latest Take

	// The following fields hold line numbers.
	stepStart int   // first line of the most recent step that printed anything
	reports   []int // starts of the first and last crash reports in the most recent step that printed one
}

// A line is a log line with its zero-based number, which is used to count omitted lines.
type line struct {
	number int
	text   string
}

// Add appends one step's output. An unterminated last line is treated as complete.
//
// If the output is long, Add keeps only the first and last 50 lines. It also keeps 50-line excerpts of the first and
// last crash reports.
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

// findReports returns the line numbers where the first and last crash reports begin, and a count of the non-empty lines
// in output. Lines are numbered from start.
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

// near reports whether line n is in the range [start-contextSpan, start+span) for any start in starts.
func near(n int, starts []int, span int) bool {
	return slices.ContainsFunc(starts, func(start int) bool { return start-contextSpan <= n && n < start+span })
}

// Take returns up to 400 of the lines added since the last call. Omitted lines are replaced by a marker.
func (l *Log) Take() []string {
	first := len(l.kept)
	for first > 0 && l.kept[first-1].number >= l.taken {
		first--
	}
	from := l.taken
	l.taken = l.count
	return withGaps(l.kept[first:], from)
}

// Summary returns up to 75 lines that help explain why the process ended: the start of its crash report with a few
// lines of context, and the end of the log. Omitted lines in between are replaced by a marker.
//
// We recognize a crash report by its first line, such as the header of a Python traceback. The report is not always the
// last thing printed, because a runtime may wait for other threads before exiting. The summary also shows the start of
// the latest output if no report was found there.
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

// withGaps returns the text of each line, inserting a marker wherever lines were omitted. The next argument is the
// first line number expected.
func withGaps(lines []line, next int) (texts []string) {
	for _, x := range lines {
		if x.number > next {
			texts = append(texts, fmt.Sprintf("[lines omitted: %d]", x.number-next))
		}
		texts = append(texts, x.text)
		next = x.number + 1
	}
	return texts
}

// color matches an ANSI color escape sequence.
var color = regexp.MustCompile("\x1b\\[[0-9;]*m")

// Printable makes a line of client output safe to display in a terminal. It truncates the line to 500 characters,
// strips color codes, and replaces other unprintable characters with spaces. The result shares no memory with text.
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
