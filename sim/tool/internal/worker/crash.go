package worker

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"ticketing/model/trace"
	"ticketing/sim"
	"ticketing/sim/adapter"
	"ticketing/sim/internal/stack"
	"ticketing/sim/property"
)

// A crash describes how a job caused its worker process to exit. Hangs count as crashes, because the watchdog
// terminates the process.
type crash struct {
	hang     bool          // the process exceeded a time or memory limit
	reason   string        // one-line description
	panicked string        // first line of the panic message, including the value; empty if not a panic
	frames   []stack.Frame // top frames of the printed stack trace; empty after a plain os.Exit

	simulatorTimeout bool   // the exceeded limit was simulatorCPU
	refusedBytes     uint64 // size of the allocation that the host refused; 0 if the report does not say
}

// exitFatal is the Go runtime's exit status after a fatal error or panic.
const exitFatal = 2

// crashHeadline matches the opening lines of a Go runtime crash report. For a fatal error, group 1 captures the
// message. For a panic, group 2 captures the word "panic". The pattern is unanchored because the report starts in the
// middle of a line if the preceding output did not end with a newline.
var crashHeadline = regexp.MustCompile(
	`(?:runtime: .*\n)*(?:fatal error: (?:runtime: )?(.{1,100})|(panic): ).*(?:\n\t.*)*`)

// threadRefused matches what the Go runtime prints before it aborts for lack of a thread.
var threadRefused = regexp.MustCompile(`runtime: failed to create new OS thread|runtime/cgo: pthread_create failed`)

// refusedSize captures the size of a failed allocation from a crash report.
var refusedSize = regexp.MustCompile(
	`(?:cannot allocate |VirtualAlloc of |runtime\.sysMapOS\(\w+\??, )(0x[[:xdigit:]]+|\d+)`)

// cutCrashReport splits the output of a dead process into two parts: what the program printed, and the crash report
// written by the Go runtime or the watchdog. It also returns a short reason for the crash, or "" if there is no report.
func cutCrashReport(status int, output string) (printed, report, reason string) {
	headlines := crashHeadline.FindAllStringSubmatchIndex(output, -1)
	hasReport := status == exitFatal || status == exitLimitExceeded || status == exitSimulatorTimeout
	if !hasReport || headlines == nil {
		return output, "", ""
	}

	last := headlines[len(headlines)-1] // Earlier matches may be ordinary output.
	return output[:last[0]], output[last[0]:], string(crashHeadline.ExpandString(nil, "$1$2", output, last))
}

// newCrash determines why a worker process died from its exit status and the tail of its output.
func newCrash(status int, output string) *crash {
	_, report, reason := cutCrashReport(status, output)
	c := &crash{frames: stack.Top(report), reason: reason}
	if m := refusedSize.FindStringSubmatch(report); m != nil {
		c.refusedBytes, _ = strconv.ParseUint(m[1], 0, 64)
	}
	switch {
	case report == "":
		// Without a crash report, even the watchdog's exit status is no sign of a hang, because a client can call
		// os.Exit with any status.
		c.reason = fmt.Sprint("exit status ", status)
	case reason == "panic":
		c.panicked, _, _ = strings.Cut(report, "\n")
	case status != exitFatal:
		c.hang = true
		c.simulatorTimeout = status == exitSimulatorTimeout
		// Do not name the limit, because an infinite loop may hit either one first, depending on the machine.
		c.reason = "the step does not return within its CPU and memory limits"
	}
	return c
}

// isMemoryRefused reports whether the Go runtime aborted because it could not allocate memory.
func (c *crash) isMemoryRefused() bool {
	return strings.Contains(c.reason, "out of memory") || strings.Contains(c.reason, "cannot allocate memory")
}

// isHostOutOfMemory reports whether the host refused an allocation that the watchdog could have allowed. A larger one,
// such as a buffer with a corrupt length, is a crash on any host.
func (c *crash) isHostOutOfMemory() bool { return c.isMemoryRefused() && c.refusedBytes <= heapMax }

// A blame holds the verdict and property IDs used to attribute a crash to either the client or the simulator.
type blame struct {
	verdict       sim.Verdict
	crashProperty string
	hangProperty  string
}

var (
	blameClient    = blame{sim.Violation, property.Crash, adapter.PropertyHang}
	blameSimulator = blame{sim.InternalError, property.SimulatorCrash, property.SimulatorHang}
)

// blame attributes c to the client or the simulator. inClient indicates whether client code was running at the time.
func (c *crash) blame(inClient bool) blame {
	switch {
	case inClient:
		return blameClient
	case c.frames == nil:
		// A missing stack trace means that something called os.Exit. The simulator never calls os.Exit, so the call
		// must have come from a goroutine that the client started.
		return blameClient
	}
	return blameSimulator
}

// result returns res with c as its failure, using the verdict and property from b.
func (c *crash) result(res sim.Result, b blame) *sim.Result {
	if c.hang {
		SetFailure(&res, b.verdict, b.hangProperty, c.reason)
	} else {
		SetFailure(&res, b.verdict, b.crashProperty, "the process died during this step: "+c.reason)
		res.Symptom = trace.Slug(c.reason) // Report stack overflows, os.Exit calls and so on as separate findings.
	}
	if c.panicked != "" {
		res.Evidence = append(res.Evidence, c.panicked)
	}
	res.Evidence = append(res.Evidence, stack.Lines(c.frames)...)
	return &res
}
