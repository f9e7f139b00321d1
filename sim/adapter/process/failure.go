package process

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/process/internal/child"
	"ticketing/sim/adapter/process/lines"
)

// stderrLinesMax is how many lines of a driver's stderr are quoted.
const stderrLinesMax = 20

var errNotReady = errors.New(`the driver waits without being ready; ` +
	`print "ready wire=0.3" or "ready wire=0.4" as its first line, and flush stdout after every line`)

const orLive = ", or test in real time with 'ticketsim live --driver'"

// remedies says what a user can do about the errors of package child.
var remedies = []struct {
	err  error
	text string
}{
	{child.ErrUnsupported, "use Linux with glibc, for example in a container" + orLive},
	{child.ErrNoCompiler, "install gcc or clang" + orLive},
	{child.ErrNoPreload, "link it dynamically with glibc and keep LD_PRELOAD set (for Go, use --client)" + orLive},
	{child.ErrBlocked, "start it outside a pipeline, and wait only for stdin, sockets, timers and other threads " +
		"(for Go, use --client)" + orLive},
	{child.ErrExited, "check that the command exists, is built, and reads stdin to its end"},
	{child.ErrSpin, `block on stdin after printing "ready"`},
	{child.ErrFlood, `print nothing but "ready" before the first call`},
}

// withRemedy adds the remedy and the driver's stderr to an error of package child.
func withRemedy(err error) error {
	var stderr string
	if e, ok := errors.AsType[*child.Error](err); ok {
		stderr = e.Stderr
	}
	for _, r := range remedies {
		if errors.Is(err, r.err) {
			err = fmt.Errorf("%w; %s", err, r.text)
		}
	}
	return withStderr(err, stderr)
}

func withStderr(err error, stderr string) error {
	if last := stderrTail(stderr); len(last) > 0 {
		return fmt.Errorf("%w\nits stderr: %s", err, strings.Join(last, "\n"))
	}
	return err
}

// stepError converts an error of a driver that was ready. It returns a [*trace.Failure] if the client is at fault.
func stepError(err error) error {
	e, ok := errors.AsType[*child.Error](err)
	if !ok {
		return err
	}
	notes := append([]string{e.Error()}, stderrNotes(e.Stderr)...)
	switch e.Kind {
	case child.ErrExited:
		return &trace.Failure{Property: adapter.PropertyPanic, Site: "exit", Notes: notes}
	case child.ErrSpin:
		return &trace.Failure{Property: adapter.PropertyHang, Site: "endless loop", Notes: notes}
	case child.ErrFlood:
		return &trace.Failure{Property: adapter.PropertyHang, Site: "flood", Notes: notes}
	}
	return withRemedy(err)
}

// errorName matches the start of a text, as far as it is unlikely to vary with the seed.
var errorName = regexp.MustCompile(`^[A-Za-z_.]{0,60}`)

// callCrashed returns the failure for a call that has crashed.
func callCrashed(r lines.Return, stderr string) *trace.Failure {
	return &trace.Failure{
		Property: adapter.PropertyPanic,
		Site:     errorName.FindString(r.Text),
		Notes:    append([]string{"a call crashed: " + printable(r.Text)}, stderrNotes(stderr)...),
	}
}

func stderrNotes(stderr string) (notes []string) {
	for _, line := range stderrTail(stderr) {
		notes = append(notes, "stderr: "+line)
	}
	return notes
}

// javaNotice matches the line with which Java confirms the settings of the preload library.
var javaNotice = regexp.MustCompile(`Picked up JAVA_TOOL_OPTIONS: .*`)

// stderrTail returns the last lines of stderr that are not empty.
func stderrTail(stderr string) (last []string) {
	all := strings.FieldsFunc(javaNotice.ReplaceAllString(stderr, ""), func(r rune) bool { return r == '\n' })
	for _, line := range all[max(0, len(all)-stderrLinesMax):] {
		last = append(last, printable(line))
	}
	return last
}

// printable shortens a line and blanks its control characters, which could reach a terminal.
func printable(line string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, fmt.Sprintf("%.240s", line))
}
