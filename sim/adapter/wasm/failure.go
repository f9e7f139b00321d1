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

// linesMax is how many lines of stack traces a hang or a leak quotes.
const linesMax = 40

// errBusy aborts a step that does too much without blocking.
var errBusy = errors.New("too many actions in one step")

// An exitStatus aborts the step in which the guest exits.
type exitStatus uint32

// crashStatus is the status with which the Go runtime exits after a panic or a fatal error.
const crashStatus exitStatus = 2

func (s exitStatus) Error() string {
	return fmt.Sprintf("the program exited with status %d", uint32(s))
}

// A console collects what a guest writes to standard output and standard error in one step.
type console struct{ strings.Builder }

// Write aborts the step if the guest prints without end. Its fuel would last for gigabytes.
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

// withLog adds the end of the guest's log to the notes of f.
func (m *machine) withLog(f *trace.Failure) *trace.Failure {
	f.QuotesLog = true
	for _, line := range m.log.Summary() {
		f.Notes = append(f.Notes, "printed: "+line)
	}
	return f
}

// reportStart matches the first line of what the Go runtime prints when it crashes. That need not start a line, because
// the client may have left one unfinished. The further lines of a panic's message start with a tab.
var reportStart = regexp.MustCompile(`(?m)^(?:[^\t\n].*?)??(panic: |fatal error: )`)

// cutReport splits the output of a step that ended with err into the client's log and the runtime's report, if any.
//
// The report is the last thing that a guest prints. The client may have logged something similar before, such as a
// panic that it has recovered from, and that must not change the ID of the failure.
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

// crashSite returns the innermost function outside the runtime and package guest in the first stack trace, or "".
func crashSite(report string) string {
	for _, match := range stackFrame.FindAllStringSubmatch(report, -1) {
		if !runtimeFunc.MatchString(match[1]) {
			return match[1]
		}
	}
	return ""
}

// lines returns the lines of text that are not empty.
func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// crashFailure describes a call into the guest that ended with err, and logs its output. The notes have both ends of
// the runtime's report, and then the last lines before it.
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
	m.log.Add(report)
	return f
}

// wasmFrame matches a function in the stack trace of an error of wazero.
var wasmFrame = regexp.MustCompile(`(?m)^\t\.(\S+\.\S+)\(`)

// hangFailure describes a call into the guest that was aborted with err because it did not end, and logs its output.
func (m *machine) hangFailure(err error, output string) *trace.Failure {
	notes := []string{"endless loop: the client keeps running without waiting for a timer or the network"}
	for _, match := range wasmFrame.FindAllStringSubmatch(err.Error(), linesMax) {
		notes = append(notes, "  at "+match[1])
	}
	m.log.Add(output)
	return m.withLog(&trace.Failure{Property: adapter.PropertyHang, Site: "endless loop", Notes: notes})
}
