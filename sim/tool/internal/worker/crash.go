package worker

import (
	"fmt"
	"regexp"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
)

// A crash is the end of a worker process that its job has caused. A hang is one kind of crash, because the watchdog
// ends the process.
type crash struct {
	hang     bool          // the process exceeded a limit of time or memory
	reason   string        // one line
	panicked string        // the first line of the report of a panic, which has its value; otherwise empty
	frames   []stack.Frame // the top of the stack that the process printed; empty after a plain os.Exit

	simulatorTimeout bool // the limit of the hang was simulatorCPU
}

// exitFatal is the status with which the Go runtime ends a process after a fatal error or a panic.
const exitFatal = 2

// crashHeadline matches the lines with which the Go runtime begins the report of a crash. Its first group is the text
// of a fatal error, and its second the word "panic". Only one of them matches. A print without a newline can come
// before it on the same line.
var crashHeadline = regexp.MustCompile(
	`(?:runtime: .*\n)*(?:fatal error: (?:runtime: )?(.{1,100})|(panic): ).*(?:\n\t.*)*`)

// cutCrashReport splits the output of a process that has exited with the given status into what it has printed by
// itself, and the report of the Go runtime or the watchdog. reason is the headline of the report, in a few words. It is
// empty if there is no report.
func cutCrashReport(status int, output string) (printed, report, reason string) {
	headlines := crashHeadline.FindAllStringSubmatchIndex(output, -1)
	hasReport := status == exitFatal || status == exitLimitExceeded || status == exitSimulatorTimeout
	if !hasReport || headlines == nil {
		return output, "", ""
	}

	last := headlines[len(headlines)-1] // A print can have the same words.
	return output[:last[0]], output[last[0]:], string(crashHeadline.ExpandString(nil, "$1$2", output, last))
}

// newCrash works out why a worker process has ended, from its exit status and the end of its output.
func newCrash(status int, output string) *crash {
	_, report, reason := cutCrashReport(status, output)
	c := &crash{frames: stack.Top(report), reason: reason}
	switch {
	case report == "": // A client can call os.Exit with any status, even with that of the watchdog.
		c.reason = fmt.Sprint("exit status ", status)
	case reason == "panic":
		c.panicked, _, _ = strings.Cut(report, "\n")
	case status != exitFatal:
		c.hang = true
		c.simulatorTimeout = status == exitSimulatorTimeout
		// Which limit an endless loop reaches first depends on the machine, so the reason does not name it.
		c.reason = "the step does not return within its limits of CPU time and memory"
	}
	return c
}

// isMemoryRefused reports whether the Go runtime has ended the process because it could not get more memory.
func (c *crash) isMemoryRefused() bool {
	return strings.Contains(c.reason, "out of memory") || strings.Contains(c.reason, "cannot allocate memory")
}

// A blame has the verdict and the properties under which a crash is reported. They depend on whose fault it is.
type blame struct {
	verdict       sim.Verdict
	crashProperty string
	hangProperty  string
}

var (
	blameClient    = blame{sim.Violation, property.Crash, adapter.PropertyHang}
	blameSimulator = blame{sim.InternalError, property.SimulatorCrash, property.SimulatorHang}
)

// blame decides whose fault c is, given whether the worker process was running code of the client at the time.
func (c *crash) blame(inClient bool) blame {
	switch {
	case inClient:
		return blameClient
	case c.frames == nil:
		// There is no stack, so something has called os.Exit. The simulator never does, but a goroutine that the client
		// has started can do so while the simulator is running.
		return blameClient
	}
	return blameSimulator
}

// setFailure makes c the failure of res, under the verdict and the property that b gives it.
func (c *crash) setFailure(res *sim.Result, b blame) {
	if c.hang {
		SetFailure(res, b.verdict, b.hangProperty, c.reason)
	} else {
		SetFailure(res, b.verdict, b.crashProperty, "the step ends the process: "+c.reason)
		res.Symptom = trace.Slug(c.reason) // A stack overflow and a call of os.Exit are different findings.
	}
	if c.panicked != "" {
		res.Evidence = append(res.Evidence, c.panicked)
	}
	res.Evidence = append(res.Evidence, stack.Lines(c.frames)...)
}
