package wasm

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/adapter/internal/clientlog"
)

// linesMax is the maximum number of stack trace lines in the report of an endless loop.
const linesMax = 40

// errBusy aborts a step that produces too many effects or too much output without blocking.
var errBusy = errors.New("too many actions in one step")

// An exitStatus is the panic value used to abort a step when the guest exits.
type exitStatus uint32

// crashStatus is the Go runtime's exit status after a panic or fatal error.
const crashStatus exitStatus = 2

func (s exitStatus) Error() string {
	return fmt.Sprintf("the program exited with status %d", uint32(s))
}

// A console collects what a guest writes to standard output and standard error in one step.
type console struct{ strings.Builder }

// Write appends p, or aborts the step if the guest prints too much. Without this limit, a guest that prints in an
// infinite loop could produce gigabytes of output before the loop is detected.
func (c *console) Write(p []byte) (int, error) {
	if c.Len()+len(p) > clientlog.StepBytesMax {
		panic(errBusy)
	}
	return c.Builder.Write(p)
}

// take returns what was written since the last call.
func (c *console) take() string {
	defer c.Reset()
	return c.String()
}

// withLog appends the tail of the guest's log to f's notes.
func (m *machine) withLog(f *trace.Failure) *trace.Failure {
	f.QuotesLog = true
	for _, line := range m.log.Summary() {
		f.Notes = append(f.Notes, "printed: "+line)
	}
	return f
}

// reportStart matches the start of a Go runtime crash report. The report may begin mid-line if the client's last output
// had no newline. Lines starting with a tab are skipped because they continue a multi-line panic message.
var reportStart = regexp.MustCompile(`(?m)^(?:[^\t\n].*?)??(panic: |fatal error: )`)

// cutReport splits a failed step's output into the client's log and the Go runtime's crash report, if any.
//
// If the output appears to contain several reports, cutReport picks the last, because a guest prints nothing after it
// crashes. The earlier ones are ordinary log output, such as a panic that the client recovered from and logged.
func cutReport(err error, output string) (log, report string) {
	if status, exited := errors.AsType[exitStatus](err); exited && status != crashStatus {
		return output, ""
	}
	matches := reportStart.FindAllStringSubmatchIndex(output, -1)
	if matches == nil {
		return output, ""
	}
	at := matches[len(matches)-1][2]
	return output[:at], output[at:]
}

// crashSite returns the innermost function in the report's first stack trace, skipping the runtime and package guest.
// It returns "" if there is none.
func crashSite(report string) string {
	for _, match := range stackFrame.FindAllStringSubmatch(report, -1) {
		if !runtimeFunc.MatchString(match[1]) {
			return match[1]
		}
	}
	return ""
}

// lines returns the non-empty lines in text.
func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// crashFailure returns the failure to report when the guest crashes, and adds the guest's output to the log. The
// failure's notes contain the beginning and end of the runtime's crash report, followed by the last lines logged before
// the crash.
func (m *machine) crashFailure(err error, output string) *trace.Failure {
	log, report := cutReport(err, output)
	if status, ok := errors.AsType[exitStatus](err); ok {
		err = status
	}
	notes := lines(err.Error())[:1]
	if report != "" {
		var compact clientlog.Log
		compact.Add(compactFrames(report))
		notes = compact.Summary()
	}

	m.log.Add(log)
	f := m.withLog(&trace.Failure{Property: adapter.PropertyPanic, Site: crashSite(report), Notes: notes})
	f.OutOfMemory = m.memory.isExhausted
	m.log.Add(report)
	return f
}

// wasmFrame matches a function name in a wazero stack trace.
var wasmFrame = regexp.MustCompile(`(?m)^\t\.(\S+\.\S+)\(`)

// hangFailure returns the failure to report when the guest runs too long, and adds the guest's output to the log.
func (m *machine) hangFailure(err error, output string) *trace.Failure {
	notes := []string{"endless loop: the client keeps running without waiting for a timer or the network"}
	for _, match := range wasmFrame.FindAllStringSubmatch(err.Error(), linesMax) {
		notes = append(notes, "  at "+match[1])
	}
	m.log.Add(output)
	return m.withLog(&trace.Failure{Property: adapter.PropertyHang, Site: "endless loop", Notes: notes})
}
