package wasm

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/tail"
)

// linesMax is how many lines of a guest's output a failure quotes.
const linesMax = 40

// errBusy aborts a step that does too much without blocking.
var errBusy = errors.New("too many actions in one step")

// An exitStatus aborts the step in which the guest exits.
type exitStatus uint32

func (s exitStatus) Error() string {
	return fmt.Sprintf("the program exited with status %d", uint32(s))
}

// Patterns in what the Go runtime prints.
var (
	reportStart = regexp.MustCompile(`(?m)^(panic: |fatal error: |goroutine \d+ \[)`)
	stackFrame  = regexp.MustCompile(`(?m)^(\S+)\(.*\)\n\t(\S+:\d+).*$`)
	runtimeFunc = regexp.MustCompile(`^(panic$|runtime\.|internal/|sync\.|` + regexp.QuoteMeta(guestPackage) + `\.)`)
)

// outputNotes returns the start of the runtime's report, if there is one, and then the last lines before it. It puts
// each stack frame on one line, and omits those of the runtime.
func outputNotes(o tail.Buffer) []string {
	log, report := string(o), ""
	if at := reportStart.FindIndex(o); at != nil {
		log, report = log[:at[0]], log[at[0]:]
	}

	notes := lines(stackFrame.ReplaceAllStringFunc(report, func(frame string) string {
		match := stackFrame.FindStringSubmatch(frame)
		if runtimeFunc.MatchString(match[1]) {
			return ""
		}
		return "  at " + match[1] + ", " + match[2]
	}))
	notes = notes[:min(len(notes), linesMax)]

	printed := lines(log)
	for _, line := range printed[max(0, len(printed)-linesMax/4):] {
		notes = append(notes, "printed: "+line)
	}
	return notes
}

// crashSite returns the innermost function outside the runtime and package guest in the first stack trace, or "".
func crashSite(o tail.Buffer) string {
	for _, match := range stackFrame.FindAllSubmatch(o, -1) {
		if !runtimeFunc.Match(match[1]) {
			return string(match[1])
		}
	}
	return ""
}

// lines returns the lines of text that are not empty.
func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// crashFailure describes a call into the guest that ended with err.
func crashFailure(err error, o tail.Buffer) *trace.Failure {
	f := &trace.Failure{Property: adapter.PropertyPanic, Site: crashSite(o), Notes: outputNotes(o)}
	if !reportStart.Match(o) {
		if status, ok := errors.AsType[exitStatus](err); ok {
			err = status
		}
		f.Notes = slices.Insert(f.Notes, 0, lines(err.Error())[0])
	}
	return f
}

// wasmFrame matches a function in the stack trace of an error of wazero.
var wasmFrame = regexp.MustCompile(`(?m)^\t\.(\S+\.\S+)\(`)

// hangFailure describes a call into the guest that was aborted with err because it did not end.
func hangFailure(err error, o tail.Buffer) *trace.Failure {
	notes := []string{"endless loop: the client keeps running without waiting for a timer or the network"}
	for _, match := range wasmFrame.FindAllStringSubmatch(err.Error(), linesMax) {
		notes = append(notes, "  at "+match[1])
	}
	return &trace.Failure{Property: adapter.PropertyHang, Site: "endless loop", Notes: append(notes, outputNotes(o)...)}
}
